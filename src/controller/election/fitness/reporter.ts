import { asking } from '../../../shared/base/advice.ts';
import { inSentences } from '../../../shared/base/explanation.ts';
import type { EventReporterDeps, PodNotice } from '../../../shared/kube/events/events-api.ts';
import { podOfHolder } from '../../../shared/kube/leader-lease.ts';
import { UNFIT_REASONS } from '../../../shared/wire/unfit.ts';
import type { FitnessReport } from './monitor.ts';

interface Outputs extends EventReporterDeps {
  /** This controller's pod. */
  readonly pod: PodNotice['pod'];
  readonly nodeName: string | undefined;
}

/** Shows this controller's fitness in the log. Stepping down also gets an Event on its pod. */
export function reportFitness(outputs: Outputs, report: FitnessReport): void {
  const { logger, write, pod, nodeName: node } = outputs;
  if (report.kind === 'fit') return logger.info({}, 'this controller is fit to lead again');
  const { reason, detail } = report.unfitness;
  const { cannot, advice, ask } = UNFIT_REASONS[reason];
  const remedy = advice(node);
  if (report.kind === 'unfit') {
    const message = `this controller is unfit to lead, because it cannot ${cannot}: ${detail}`;
    return logger.warn({ reason, node, remedy }, message);
  }
  const successor = podOfHolder(report.successor);
  const news = `stepped down for ${successor}, because it could not ${cannot}`;
  logger.warn({ reason, node, successor, remedy }, `this controller ${news}`);
  const where = node === undefined ? '' : ` on node ${node}`;
  const message = inSentences({
    message: `the leader ${pod.name}${where} ${news}`,
    remedy: asking(node === undefined ? 'platform' : ask, remedy),
  });
  write({ pod, reason: 'VaultLeaderReplaced', topic: reason, message, urgency: 'urgent' });
}

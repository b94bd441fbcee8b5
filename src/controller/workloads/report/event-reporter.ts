import { forPlatform, runnable } from '../../../shared/base/advice.ts';
import {
  type Explanation,
  inSentences,
  MAX_MESSAGE_LENGTH,
} from '../../../shared/base/explanation.ts';
import type { Ticket } from '../../../shared/base/fair-queue.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { type EventReporterDeps, leadersNotice } from '../../../shared/kube/events/events-api.ts';
import { REPORTS_PER_SECOND } from '../../../shared/kube/events/rates.ts';
import type { EventReason } from '../../../shared/kube/events/reasons.ts';
import { StandingProblems } from '../../../shared/kube/events/standing-problems.ts';
import { ownerKey } from '../../../shared/kube/owner.ts';
import type { Revision } from '../../../shared/wire/revision-record.ts';
import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';
import { differingVersions, hasFailedWith } from '../decide/revisions.ts';
import type { KnownWorkload } from '../known-workload.ts';
import type { VaultView } from '../observe/vault-view.ts';
import type { Change } from '../versions-annotation.ts';
import { describeChanges, problemsOf, type WorkloadProblem } from './problems.ts';
import { fixSecret } from './vault-commands.ts';

interface Subject extends Ticket {
  readonly workload: KnownWorkload;
}

/** Reports on rollouts in the log and in Kubernetes Events on the workloads. */
export class EventReporter {
  readonly #deps: EventReporterDeps;
  readonly #setup: KnownSetup | undefined;
  readonly #upToDate = new Set<KnownWorkload>();
  readonly #warnings = new StandingProblems<Subject, WorkloadProblem>({
    maxPerSecond: REPORTS_PER_SECOND.rollouts,
    keyOf: ({ state, reason, eventTopic }) => `${state} ${reason} ${eventTopic}`,
    needsAction: () => true,
    report: ({ workload }, { eventReason, state, reason, message, remedy }, isNew) => {
      if (isNew)
        this.#deps.logger.warn(
          { ...logFields(workload), state, reason, remedy: String(remedy) },
          message,
        );
      if (eventReason)
        this.#write(workload, eventReason, reason, eventText(workload, { message, remedy }));
    },
  });

  constructor(deps: EventReporterDeps, setup: KnownSetup | undefined) {
    this.#deps = deps;
    this.#setup = setup;
  }

  rolloutStarted(workload: KnownWorkload, changes: readonly Change[]): void {
    const cause = describeCause(workload, changes);
    this.#deps.logger.info(logFields(workload), `started a rollout, because ${cause}`);
    const topic = changes.map(({ id }) => id).join();
    const message = `Started a rollout, because ${cause}`;
    this.#write(workload, 'VaultRolloutStarted', topic, message);
  }

  rolloutCompleted(workload: KnownWorkload): void {
    this.#deps.logger.info(logFields(workload), 'the rollout is complete');
    const topic = workload.status.versionsAnnotation;
    const message = 'The rollout is complete: all pods are replaced and ready';
    this.#write(workload, 'VaultRolloutComplete', topic, message);
  }

  /** Someone who undoes a rollout expects the earlier value, and has to learn if the pods don't get it. */
  revisionChanged(workload: KnownWorkload, current: Revision, vault: VaultView): void {
    const [retired] = differingVersions(current.versions, current.pins);
    const kept = current.pins.find(({ path }) => path === retired?.path);
    if (retired === undefined || kept === undefined || !vault.has(kept.path)) return;
    const message = `the workload is back on an earlier revision, but keeps version ${kept.version} of ${kept.path}, because no pod has failed with it`;
    const remedy = fixSecret(retired, [kept], { pods: workload.pods, vault });
    this.#deps.logger.info({ ...logFields(workload), remedy: String(remedy) }, message);
    const text = inSentences({ message, remedy });
    this.#write(workload, 'VaultVersionKept', current.hash, text);
  }

  updateWarnings(workload: KnownWorkload, now: number): void {
    const warnings = problemsOf(workload, this.#setup).filter((one) => one.eventReason);
    this.#warnings.update(subjectOf(workload), warnings, now);
    this.#upToDate.add(workload);
  }

  /** Call this once a second. Only workloads that were updated since get a warning, and the rate limit may put it off. */
  writeWarnings(now: number): void {
    this.#warnings.reportDue(now, ({ workload }) => this.#upToDate.has(workload));
    this.#upToDate.clear();
  }

  forget(workload: KnownWorkload): void {
    this.#warnings.forget(subjectOf(workload).uid);
  }

  /**
   * Writes the Event on the workload, or on one of its pods if the workload has not been fetched.
   * @param topic a deduplication key: reports with the same object, reason and topic are counted in one Event
   */
  #write(
    { owner, facts: fetchedWorkload, pods: [firstPod] }: KnownWorkload,
    reason: EventReason,
    topic: string,
    message: string,
  ): void {
    const involvedObject = fetchedWorkload
      ? { ...owner, uid: fetchedWorkload.uid }
      : firstPod && { uid: firstPod.uid, namespace: owner.namespace, name: firstPod.name };
    if (involvedObject === undefined) return;
    this.#deps.write(leadersNotice(involvedObject, reason, topic, message));
  }
}

function subjectOf(workload: KnownWorkload): Subject {
  const { owner } = workload;
  return { namespace: owner.namespace, role: '', uid: ownerKey(owner), workload };
}

/** A command that is cut short could do harm, so a remedy that is too long for an Event is left to `status`. */
function eventText({ owner }: KnownWorkload, explanation: Explanation): string {
  const text = inSentences(explanation);
  if (text.length <= MAX_MESSAGE_LENGTH) return text;
  const status = runnable(`kubernetes-vault status --filter namespace:${owner.namespace}`);
  return inSentences({ ...explanation, remedy: forPlatform`to see what to do, run ${status}` });
}

function logFields({ owner: { namespace, kind, name } }: KnownWorkload) {
  return { workload: sanitize(`${namespace}/${name}`), kind: sanitize(kind) };
}

/**
 * A version that is held back starts no rollout, so it is named apart from the cause. It may also have been corrected
 * since the leader's last poll, in which case the new pods read the correction.
 */
function describeCause({ revisions }: KnownWorkload, changes: readonly Change[]): string {
  const failed = changes.filter((change) => revisions.some((one) => hasFailedWith(one, [change])));
  const causes = changes.filter((change) => !failed.includes(change));
  const { name, secret } = failed[0] ?? {};
  if (secret === undefined || causes.length === 0) return describeChanges(changes);
  return `${describeChanges(causes)}. The new pods also read the latest version of ${name}, which failed with version ${secret.version}`;
}

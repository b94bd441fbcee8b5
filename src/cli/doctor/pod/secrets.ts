import { askSidecar } from '../../../controller/freshness/ask-sidecar.ts';
import {
  problemsWithoutSidecar,
  problemsWithSidecar,
  type Replacement,
} from '../../../controller/freshness/problems.ts';
import { decodeRunningPod } from '../../../controller/pods/running-pod.ts';
import { asHolder } from '../../../controller/pods/token-claim.ts';
import { lifeOf } from '../../../controller/pods/verdict.ts';
import type { PodGroup } from '../../../controller/status/status.ts';
import { advise, runnable } from '../../../shared/base/advice.ts';
import { formatTime } from '../../../shared/base/duration.ts';
import type { RunningProblem } from '../../../shared/wire/problems/running-pods.ts';
import type { DoctorDeps } from '../deps.ts';
import { about, type Finding } from '../finding.ts';
import { remedyOf } from '../status/status-findings.ts';
import type { FoundPod } from './pod-steps.ts';

interface SecretsDeps extends Pick<DoctorDeps, 'eligibility' | 'inPod' | 'clock'> {
  readonly settings: {
    readonly tokens: { readonly keepAlive: boolean };
    readonly rollouts: { readonly enabled: boolean };
  };
}

const CHECK = 'pod.secrets';
/** The leader's view of the token is not known here. The check `pod.token` asks Vault instead. */
const KEPT_ALIVE = { outlook: () => undefined };
/** Only the leader knows whether it will replace a pod. */
const ASK_THE_LEADER: Replacement = {
  revokedPaths: [],
  noticedAt: 0,
  remedy: advise`keep the pod; its Event VaultSecretStale says when it will be replaced or what is in the way, and so does: ${runnable('kubernetes-vault status')}`,
};

/**
 * Checks that the secrets of a running pod are current. No finding while it has none.
 * @param reported what the leader knows. The pod is asked too, because no leader may be running or have asked it lately
 */
export async function examinePodSecrets(
  deps: SecretsDeps,
  found: Pick<FoundPod, 'pod' | 'json'>,
  reported: readonly PodGroup[] = [],
): Promise<Finding[]> {
  const own = await askPod(deps, found);
  if (reported.length === 0) return own;
  const isNew = ({ subject }: Finding) =>
    subject && !reported.some((one) => one.reason === subject);
  const findings = reported.map((group) => {
    const { failed, warning } = about(CHECK, group.reason);
    return (group.severity === 'problem' ? failed : warning)(group.message, remedyOf(group));
  });
  return [...findings, ...own.filter(isNew)];
}

async function askPod(
  { eligibility, settings, inPod, clock }: SecretsDeps,
  { pod: facts, json }: Pick<FoundPod, 'pod' | 'json'>,
): Promise<Finding[]> {
  const it = about(CHECK);
  const pod = decodeRunningPod(facts, json, eligibility);
  if (pod === undefined) return [];
  if (pod === 'unknown') {
    return [
      it.skipped(
        "its init image is too old to report the state of its secrets, or the controller isn't allowed to connect to it",
      ),
    ];
  }
  if (pod.kind === 'no-sidecar') {
    const tokens = settings.tokens.keepAlive ? KEPT_ALIVE : undefined;
    const replacement = settings.rollouts.enabled ? ASK_THE_LEADER : undefined;
    const problems = problemsWithoutSidecar(pod, tokens, clock.wallClock(), replacement);
    const life = lifeOf(asHolder(facts, settings.tokens.keepAlive));
    const outlook = life
      ? `the first of them expires at ${formatTime(life.endsAt)}, and is due for rotation at ${formatTime(life.rotateAt)}`
      : 'none of them is known to expire';
    return findingsOf(problems === 'unknown' ? [] : problems, outlook);
  }
  if (pod.target === undefined) return [];
  const answer = await askSidecar(pod.target, { clock });
  if (answer) return findingsOf(problemsWithSidecar(pod, answer), 'the sidecar keeps them current');
  if (pod.logsInByItself) {
    return [
      it.skipped('its sidecar does not answer here, which a pod with vault-role need not do'),
    ];
  }
  if (pod.target.connectsFrom) {
    return [
      it.skipped(
        advise`its sidecar does not answer here, but connects to the leader to report a problem; check with: ${runnable('kubernetes-vault status')}`,
      ),
    ];
  }
  if (!inPod) return [it.skipped('its sidecar does not answer here; run this without --config')];
  const remedy =
    'update its init image, and check network policies between the controller and the pod';
  return [it.warning('its sidecar does not answer, so a stale secret raises no alert', remedy)];
}

function findingsOf(problems: readonly RunningProblem[], ifNone: string): Finding[] {
  if (problems.length === 0) return [about(CHECK).ok(ifNone)];
  return problems.map(({ reason, impact, message, remedy }) => {
    const { failed, warning } = about(CHECK, reason);
    return (impact === 'broken' ? failed : warning)(message, remedy);
  });
}

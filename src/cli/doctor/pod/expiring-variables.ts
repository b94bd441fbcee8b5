/** Finds the running apps whose environment variables expire, or have expired. There is no finding if all is well. */

import { askSidecar } from '../../../controller/freshness/ask-sidecar.ts';
import {
  problemsWithoutSidecar,
  problemsWithSidecar,
} from '../../../controller/freshness/problems.ts';
import {
  decodeRunningPod,
  type PodWithSidecar,
  type RunningPod,
} from '../../../controller/freshness/running-pod.ts';
import type { PodWithTokenClaim } from '../../../controller/tokens/claim.ts';
import { advise, runnable } from '../../../shared/base/advice.ts';
import { variableOrigins } from '../../../shared/kube/kubelet-versions.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import type { Pod } from '../../../shared/wire/kubernetes.ts';
import type { RunningProblem, RunningReason } from '../../../shared/wire/problems/running-pods.ts';
import type { DoctorDeps } from '../deps.ts';
import { about, type Finding } from '../finding.ts';
import { KEPT_ALIVE, type SecretsDeps } from './secrets.ts';
import { MAX_REPORTED } from './waiting-pods.ts';

const CHECK = 'pods.variables';
/** These limit the doctor's time and memory. The leader follows all pods. */
const MAX_WORKLOADS = 500;
const AT_ONCE = 50;

/** The worst comes first. */
const REASONS: readonly RunningReason[] = [
  'variable-expired',
  'secret-not-renewed',
  'variable-expires',
  'secret-expires',
];

/** A pod that nothing replaces or restarts when one of its variables expires. */
export interface PodWithVariables {
  readonly pod: RunningPod;
  /** Pods of the same owner have the same annotations. */
  readonly owner: string;
}

export function podWithVariables(
  facts: PodWithTokenClaim,
  json: Pod,
  eligibility: DoctorDeps['eligibility'],
): PodWithVariables | undefined {
  const { annotations = {}, ownerReferences = [] } = json.metadata ?? {};
  if (ANNOTATION.onChange in annotations || variableOrigins(json.spec).size === 0) return undefined;
  const pod = decodeRunningPod(facts, json, eligibility);
  if (typeof pod !== 'object') return undefined;
  const isRelevant = pod.kind === 'sidecar' ? pod.target : pod.expiringVariables;
  return isRelevant && { pod, owner: ownerReferences[0]?.uid ?? pod.uid };
}

/** Keeps the oldest pod of each workload, because its values expire first. */
export class ExpiringVariables {
  readonly #byOwner = new Map<string, RunningPod>();
  #isComplete = true;

  add({ pod, owner }: PodWithVariables): void {
    const kept = this.#byOwner.get(owner);
    if (kept === undefined && this.#byOwner.size >= MAX_WORKLOADS) this.#isComplete = false;
    else if (kept === undefined || startOf(pod) < startOf(kept)) this.#byOwner.set(owner, pod);
  }

  /** Even an expired value is only a warning, because an app's own error must not fail `helm test`. */
  async findings(deps: SecretsDeps): Promise<Finding[]> {
    const { settings, inPod, clock } = deps;
    const pods = [...this.#byOwner.values()];
    const sidecars = pods.filter((pod) => pod.kind === 'sidecar');
    const answers = await problemsOfSidecars(inPod ? sidecars : [], deps);
    const tokens = settings.tokens.keepAlive ? KEPT_ALIVE : undefined;
    const warnings = pods.flatMap((pod) => {
      const problems =
        pod.kind === 'sidecar'
          ? answers.get(pod)
          : problemsWithoutSidecar(pod, tokens, clock.wallClock());
      const worst = Array.isArray(problems) ? worstOf(problems) : undefined;
      return worst ? { pod, ...worst } : [];
    });
    const reported = warnings
      .toSorted((a, b) => REASONS.indexOf(a.reason) - REASONS.indexOf(b.reason))
      .slice(0, MAX_REPORTED);
    const unanswered = sidecars.length - answers.size;
    const why = inPod ? 'did not answer' : "can be asked only from a controller's pod";
    const gaps = [
      warnings.length > reported.length &&
        `${warnings.length - reported.length} more workloads have variables that expire`,
      unanswered > 0 &&
        `the sidecars of ${unanswered} of ${pods.length} workloads with environment variables from Vault ${why}`,
      !this.#isComplete && `only the first ${MAX_WORKLOADS} workloads were checked`,
    ].filter(Boolean);
    const rest = advise`${gaps.join('; ')}; for all pods, run: ${runnable('kubernetes-vault status')}`;
    return [
      ...reported.map(({ pod, message, remedy }) =>
        about(CHECK, `${pod.namespace}/${pod.name}`).warning(message, remedy),
      ),
      ...(gaps.length > 0 ? [about(CHECK).skipped(rest)] : []),
    ];
  }
}

function startOf(pod: RunningPod): number {
  return pod.kind === 'sidecar' ? pod.appStartedAt : pod.held.deliveredAt;
}

function worstOf(problems: readonly RunningProblem[]): RunningProblem | undefined {
  return REASONS.flatMap((reason) => problems.filter((one) => one.reason === reason))[0];
}

/** Leaves out the sidecars that don't answer. */
async function problemsOfSidecars(
  pods: readonly PodWithSidecar[],
  { clock }: Pick<SecretsDeps, 'clock'>,
): Promise<Map<PodWithSidecar, RunningProblem[]>> {
  const problems = new Map<PodWithSidecar, RunningProblem[]>();
  const ask = async (pod: PodWithSidecar): Promise<void> => {
    const answer = pod.target && (await askSidecar(pod.target, { clock }));
    if (answer) problems.set(pod, problemsWithSidecar(pod, answer));
  };
  for (let from = 0; from < pods.length; from += AT_ONCE) {
    const before = problems.size;
    await Promise.all(pods.slice(from, from + AT_ONCE).map(ask));
    // The network probably blocks the others too, and each round would wait for the whole timeout.
    if (problems.size === before) break;
  }
  return problems;
}

/** What the leader reports about one pod, about its workload, and about the real Secrets that it uses. */
import { isOfLeader, type PodGroup, type Status } from '../../../controller/status/status.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { namedSecrets } from '../../../shared/kube/named-secrets.ts';
import type { Election } from '../cluster/election.ts';
import { sampleOf } from '../cluster/rollouts.ts';
import type { DoctorDeps } from '../deps.ts';
import { about, type Finding } from '../finding.ts';
import { askControllers } from '../status/ask-controllers.ts';
import { remedyOf } from '../status/status-findings.ts';
import type { FoundPod } from './pod-steps.ts';

export interface ReportedProblems {
  /** Why the pod has not started. */
  readonly waiting: PodGroup | undefined;
  /** The problems with the secrets of the running pod. */
  readonly running: readonly PodGroup[];
  /** About its workload and its real Secrets, and about what the leader could not be asked. */
  readonly others: readonly Finding[];
}

export async function askAboutPod(
  deps: DoctorDeps,
  client: KubeClient,
  election: Election,
  { pod, json }: FoundPod,
): Promise<ReportedProblems> {
  const { namespace, name } = pod;
  const owner = sampleOf(pod, json)?.owner;
  const workload = owner && `${owner.kind.toLowerCase()}/${owner.name}`;
  const secrets = namedSecrets(json.spec);
  // A status lists only so many causes and pods, so each subject gets a filter of its own.
  const ask = (word: string) =>
    askControllers(deps, client, election, `namespace:${namespace} ${word}`);
  const [{ status, gaps }, ofWorkload, ofNamespace] = await Promise.all([
    ask(`pod:${name}`),
    workload && deps.settings.rollouts.enabled ? ask(workload) : undefined,
    secrets.length > 0 ? ask('') : undefined,
  ]);
  const rollouts = (ofWorkload?.status?.rollouts?.groups ?? [])
    .filter(({ severity, pods }) => severity !== 'notice' && pods.some((p) => p.name === workload))
    .map((group) => reportedFinding('pod.rollout', group));
  const writers = ofNamespace?.status ? secretFindings(ofNamespace.status, namespace, secrets) : [];
  const own = status && isOfLeader(status) ? status : undefined;
  const isAboutPod = ({ pods }: PodGroup) => pods.some((one) => one.name === name);
  return {
    waiting: own?.waiting.groups.find(isAboutPod),
    running: own ? [...own.stale.groups, ...own.expiring.groups].filter(isAboutPod) : [],
    others: [...rollouts, ...writers, ...gaps],
  };
}

export function reportedFinding(check: string, group: PodGroup): Finding {
  return about(check, group.reason).problem({ ...group, remedy: remedyOf(group) });
}

/** A writer in the Secret's own namespace names it without that namespace. */
function secretFindings(
  { writers }: Status,
  namespace: string,
  secrets: readonly string[],
): Finding[] {
  return [...new Set(secrets)].flatMap((secret) =>
    writers.deployments.flatMap((writer) => {
      const names = [`${namespace}/${secret}`, ...(writer.namespace === namespace ? [secret] : [])];
      return writer.problems
        .filter(({ entries }) => entries.some((entry) => names.includes(entry)))
        .map((one) => about('pod.secrets', `Secret ${secret}`).warning(one.message, remedyOf(one)));
    }),
  );
}

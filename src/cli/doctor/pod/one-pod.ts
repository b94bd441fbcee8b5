import { decodeRolloutPod } from '../../../controller/pods/rollout-pod.ts';
import { decodePodWithTokenClaim } from '../../../controller/pods/token-claim.ts';
import { findObsolescence } from '../../../controller/workloads/observe/obsolete-pods.ts';
import { advise, runnable } from '../../../shared/base/advice.ts';
import { formatDuration } from '../../../shared/base/duration.ts';
import { MAX_MESSAGE_LENGTH } from '../../../shared/base/explanation.ts';
import { time } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { describeReason } from '../../../shared/kube/events/reasons.ts';
import { podScope } from '../../../shared/kube/follow-pods.ts';
import { hasSucceeded } from '../../../shared/kube/init-facts.ts';
import { kubeletVersions } from '../../../shared/kube/kubelet-versions.ts';
import { isServed, type PodFacts } from '../../../shared/kube/pod-facts.ts';
import { PolicyProbe } from '../../../shared/kube/policy-probe.ts';
import type { KubeEvent, Pod } from '../../../shared/wire/kubernetes.ts';
import { oldKubeletProblem } from '../../../shared/wire/old-kubelet.ts';
import { explain } from '../../../shared/wire/problems/starting-pods.ts';
import { parseRoleName } from '../../../shared/wire/role-name.ts';
import { hasFailed } from '../../common/findings/report.ts';
import { listFew } from '../cluster/api-server.ts';
import { checkElectionForPod, type Election, examineElection } from '../cluster/election.ts';
import { examineKubernetes } from '../cluster/kubernetes.ts';
import type { DoctorDeps } from '../deps.ts';
import { about, type Finding } from '../finding.ts';
import type { TlsProbe } from '../probe.ts';
import { examineNamespaceRoles } from '../vault/namespace-roles.ts';
import { examineVault } from '../vault/vault.ts';
import { examineAppRole } from '../vault/vault-policy.ts';
import { checkMesh } from './mesh.ts';
import { examineNetwork, type PortSeen } from './network/examine-network.ts';
import {
  checkRealSecretsUser,
  checkSteps,
  eligibilityIfRunning,
  examineUnserved,
  type FoundPod,
} from './pod-steps.ts';
import { examinePort } from './port.ts';
import { askAboutPod, type ReportedProblems, reportedFinding } from './reported-problems.ts';
import { examinePodSecrets } from './secrets.ts';
import { examineTokenAndLeases } from './tokens.ts';

type PodName = Pick<PodFacts, 'namespace' | 'name'>;

/** Checks every step between one pod and its credential, in order. Changes nothing. */
export async function examinePod(deps: DoctorDeps, name: PodName): Promise<Finding[]> {
  const { podSelector } = deps.settings.kubernetes;
  const { findings, clients } = await examineKubernetes(deps);
  if (clients === undefined) {
    return [...findings, about('pod.exists').skipped('cannot query the API server')];
  }
  const [exists, found] = await findPod(clients.controller, name, podSelector);
  if (found === undefined) return [...findings, exists];
  const election = await examineElection(clients.controller, deps.settings.kubernetes, deps.clock);
  const reported = await askAboutPod(deps, clients.controller, election, found);
  const steps = await examineSteps(deps, clients, found, { election, ...reported });
  // A step that fails says more than the leader does, and usually about the same cause.
  if (reported.waiting && reported.waiting.severity !== 'notice' && !hasFailed(steps))
    steps.push(reportedFinding('pod.waiting', reported.waiting));
  const isWell =
    isServed(found.pod) && steps.every(({ result }) => result === 'ok' || result === 'skipped');
  const lastEvent = await examineLastEvent(clients.own, found.pod, deps.clock.wallClock(), isWell);
  return [...findings, exists, ...steps, ...reported.others, lastEvent];
}

async function examineSteps(
  deps: DoctorDeps,
  { controller: client, own }: { readonly controller: KubeClient; readonly own: KubeClient },
  found: FoundPod,
  leader: ReportedProblems & { readonly election: Election },
): Promise<Finding[]> {
  const { pod } = found;
  const scope = podScope(deps.settings.kubernetes.watch);
  const policy = new PolicyProbe({ ...deps, client });
  if (pod.unserved) return await examineUnserved(found, pod.unserved, scope, policy);
  // The other checks would blame the network, or Vault.
  const obsolete = await findObsolescence(pod, policy, deps.clock.wallClock());
  if (obsolete) {
    const { message, remedy } = explain(obsolete);
    return [about('pod.init-container').failed(message, remedy)];
  }
  const { hasOnlyRealSecrets, realSecrets = [] } = decodeRolloutPod(pod, found.json, false) ?? {};
  if (hasOnlyRealSecrets && realSecrets.length > 0) return checkRealSecretsUser(found, scope);
  return [
    ...checkSteps(found, scope, deps.eligibility, deps.clock.wallClock()),
    ...(isServed(pod) ? [] : checkMesh(found.json)),
    ...(await examineKubelet(deps, client, pod)),
    ...(await examinePodSecrets(deps, found, leader.running)),
    ...(isServed(pod)
      ? await examineTokenAndLeases(deps, found)
      : await examineDelivery(deps, client, found, leader.election)),
    ...(await examineConnections(deps, own, found, leader)),
  ];
}

/** There is a finding only if the pod has variables from Vault, and its node's kubelet is known to be too old for them. */
async function examineKubelet(
  { clock }: DoctorDeps,
  client: KubeClient,
  { variables }: PodFacts,
): Promise<Finding[]> {
  if (variables === undefined) return [];
  const version = await kubeletVersions(client, clock)(variables.node);
  const problem = oldKubeletProblem(version, variables.origin);
  if (problem === undefined) return [];
  return [about('pod.kubelet').failed('its app cannot get the variables from Vault', problem)];
}

/** Lists the pod instead of getting it: the controller has no permission to get pods. */
export async function findPod(
  client: KubeClient,
  { namespace, name }: PodName,
  labelSelector: string | undefined,
): Promise<[exists: Finding, found?: FoundPod]> {
  const it = about('pod.exists');
  const remedy = 'check the findings about the API server and permissions';
  const unread = ({ message }: Error) => it.failed(`it cannot be read: ${message}`, remedy);
  const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods`;
  const list = (query: Record<string, string>) =>
    listFew<Pod>(client, path, { fieldSelector: `metadata.name=${name}`, ...query });
  const byName = await list({});
  if (isKubeError(byName)) return [unread(byName)];
  const json = byName[0] ?? {};
  const pod = decodePodWithTokenClaim(json);
  if (pod === undefined) {
    return [it.failed(`there is no pod ${name} in namespace ${namespace}`, 'correct its name')];
  }
  const selected = labelSelector === undefined ? byName : await list({ labelSelector });
  if (isKubeError(selected)) return [unread(selected)];
  const found = { pod, json, selected: selected.length > 0 };
  return [it.ok(`${namespace}/${name} exists, in phase ${sanitize(pod.phase)}`), found];
}

/**
 * Checks everything from Vault to the leader. Vault comes before the election, because a
 * controller without a Vault token is unfit to lead. A pod that logs in by itself needs none of this.
 */
async function examineDelivery(
  deps: DoctorDeps,
  client: KubeClient,
  found: FoundPod,
  election: Election,
): Promise<Finding[]> {
  const { settings, clock } = deps;
  const { approle = '', vaultRole, usesNamespaceRole } = found.pod;
  if (vaultRole !== undefined) return [];
  const vault = await examineVault(deps);
  const role = parseRoleName(approle);
  const roles = usesNamespaceRole ? settings.namespaceRoles : undefined;
  const mount = usesNamespaceRole ? roles?.mount : settings.vault.appRoleMount;
  const findings = [...vault.findings];
  if (usesNamespaceRole)
    findings.push(
      ...(await examineNamespaceRoles(vault.client, client, settings, { clock, only: role })),
    );
  if (role !== undefined && mount !== undefined) {
    findings.push(await examineAppRole(vault.client, mount, role, roles));
  }
  return [...findings, checkElectionForPod(election)];
}

/**
 * A sidecar needs the same connections as a waiting pod, for its refreshes and its next credential. The policies come
 * before the port, so that the report's first line names the cause of a silent port.
 */
async function examineConnections(
  deps: DoctorDeps,
  client: KubeClient,
  found: FoundPod,
  { waiting }: ReportedProblems,
): Promise<Finding[]> {
  const { pod } = found;
  if (hasSucceeded(pod.initState)) return [];
  const isWaiting = !isServed(pod);
  if (pod.vaultRole !== undefined) {
    return await examineNetwork(deps, client, found, { port: undefined, seen: 'unknown' });
  }
  // Only the leader sees whether a reverse connection arrives.
  const hasNotConnected = isWaiting && waiting?.reason === 'not-listening';
  const [finding, probe] = await examinePort(deps, found, hasNotConnected);
  const eligible = eligibilityIfRunning(pod, deps.eligibility);
  if (eligible.kind !== 'eligible') return isWaiting ? [finding] : [];
  const { port, connectsFrom } = eligible.pod;
  const reversePort = connectsFrom && deps.settings.namespaceRoles?.reversePort;
  const seen = deps.inPod ? portSeen(probe, isWaiting) : 'unknown';
  const push = { port, reversePort, seen, hasNotConnected };
  const network = await examineNetwork(deps, client, found, push);
  if (isWaiting) return [...network, finding];
  // A push has reached this pod, so only a certain obstacle to the next one is worth a line.
  return network.filter(({ subject, result }) => subject !== 'push' || result !== 'warning');
}

function portSeen(probe: TlsProbe | undefined, isWaiting: boolean): PortSeen {
  if (probe === undefined) return 'unknown';
  if (probe.kind !== 'no-connection') return 'answers';
  // A plugin such as kube-router rejects a forbidden connection. But in a waiting pod, mostly nothing listens yet.
  return probe.problem === 'refused' && isWaiting ? 'unknown' : 'silent';
}

/**
 * Shows the controller's last Event about the pod. Of several within one second, the last in the list.
 * @param now the wall clock, in milliseconds since the Unix epoch
 * @param isWell the pod has its credential, and no problem. The Event of a failed attempt can still be the last one
 */
export async function examineLastEvent(
  client: KubeClient,
  { namespace, name, uid }: PodFacts,
  now: number,
  isWell = false,
): Promise<Finding> {
  const it = about('pod.last-event');
  const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/events`;
  const list = await listFew<KubeEvent>(client, path, {
    fieldSelector: `involvedObject.uid=${uid}`,
  });
  if (isKubeError(list)) {
    const describe = runnable(`kubectl describe pod -n ${namespace} ${name}`);
    // The controllers, in whose pod the doctor usually runs, aren't meant to have this permission.
    const why = list.kind === 'forbidden' ? 'no permission to list Events' : list.message;
    return it.skipped(advise`${why}; check with: ${describe}`);
  }
  const event = list
    .filter(({ reason }) => describeReason(reason ?? '')?.isAboutDelivery)
    .toSorted((a, b) => (time(a.lastTimestamp) ?? 0) - (time(b.lastTimestamp) ?? 0))
    .at(-1);
  if (event === undefined) return it.ok('the controller has not recorded an Event for it yet');

  const at = time(event.lastTimestamp);
  const age = at === undefined ? '' : `${formatDuration(Math.max(0, now - at))} ago, `;
  const times = event.count ?? 1;
  const message = sanitize(event.message ?? '', [], MAX_MESSAGE_LENGTH);
  const reason = `${message} (${age}${times === 1 ? 'once' : `${times} times`})`;
  if (describeReason(event.reason ?? '')?.type === 'Normal') return it.ok(reason);
  return isWell
    ? it.ok(`the pod has recovered from this: ${reason}`)
    : it.warning(reason, 'follow this advice, unless a finding above says more');
}

import type { PushTarget } from '../../../controller/delivery/eligibility.ts';
import { decodeRolloutPod } from '../../../controller/rollouts/rollout-pod.ts';
import { decodePodWithTokenClaim } from '../../../controller/tokens/claim.ts';
import { advise, runnable } from '../../../shared/base/advice.ts';
import type { ConnectionProblem } from '../../../shared/base/connection-problem.ts';
import { formatDuration } from '../../../shared/base/duration.ts';
import { hostPort, unfitPodIp } from '../../../shared/base/ip.ts';
import { time } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { timeoutRemedy } from '../../../shared/base/timeouts.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { MAX_MESSAGE_LENGTH } from '../../../shared/kube/events/events-api.ts';
import { describeReason } from '../../../shared/kube/events/reasons.ts';
import { podScope } from '../../../shared/kube/follow-pods.ts';
import { isStartedSidecar } from '../../../shared/kube/init-facts.ts';
import { kubeletVersions } from '../../../shared/kube/kubelet-versions.ts';
import type { PodFacts } from '../../../shared/kube/pod-facts.ts';
import { PolicyProbe } from '../../../shared/kube/policy-probe.ts';
import type { KubeEvent, Pod } from '../../../shared/wire/kubernetes.ts';
import { oldKubeletProblem } from '../../../shared/wire/old-kubelet.ts';
import { saysPodHasNotConnected } from '../../../shared/wire/released-sentences.ts';
import { parseRoleName } from '../../../shared/wire/role-name.ts';
import { listFew } from '../cluster/api-server.ts';
import { checkElectionForPod, examineElection } from '../cluster/election.ts';
import { examineKubernetes } from '../cluster/kubernetes.ts';
import type { DoctorDeps } from '../deps.ts';
import { about, type Finding } from '../finding.ts';
import { httpProbe, type TlsProbe, tlsProbe } from '../probe.ts';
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
  ineligibleFinding,
  nativeSidecar,
} from './pod-steps.ts';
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
  const steps = await examineSteps(deps, clients, found);
  const isWell =
    isServed(found.pod) && steps.every(({ result }) => result === 'ok' || result === 'skipped');
  const lastEvent = await examineLastEvent(clients.own, found.pod, deps.clock.wallClock(), isWell);
  return [...findings, exists, ...steps, lastEvent];
}

async function examineSteps(
  deps: DoctorDeps,
  { controller: client, own }: { readonly controller: KubeClient; readonly own: KubeClient },
  found: FoundPod,
): Promise<Finding[]> {
  const { pod } = found;
  const scope = podScope(deps.settings.kubernetes.watch);
  if (pod.unserved) {
    return await examineUnserved(found, pod.unserved, scope, new PolicyProbe({ ...deps, client }));
  }
  const { hasOnlyRealSecrets, realSecrets = [] } = decodeRolloutPod(pod, found.json, false) ?? {};
  if (hasOnlyRealSecrets && realSecrets.length > 0) return checkRealSecretsUser(found, scope);
  return [
    ...checkSteps(found, scope, deps.eligibility, deps.clock.wallClock()),
    ...(isServed(pod) ? [] : checkMesh(found.json)),
    ...(await examineKubelet(deps, client, pod)),
    ...(await examinePodSecrets(deps, found)),
    ...(isServed(pod)
      ? await examineTokenAndLeases(deps, found)
      : [
          ...(await examineDelivery(deps, client, found)),
          ...(await examineConnections(deps, own, found)),
        ]),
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

function isServed({ initState }: PodFacts): boolean {
  if (initState.kind === 'ended') return initState.exitCode === 0;
  return initState.kind === 'running' && isStartedSidecar(initState);
}

/**
 * Checks everything from Vault to the leader. Vault comes before the election, because a
 * controller without a Vault token is unfit to lead. A pod that logs in by itself needs none of this.
 */
async function examineDelivery(
  deps: DoctorDeps,
  client: KubeClient,
  found: FoundPod,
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
  const election = await examineElection(client, settings.kubernetes, clock);
  return [...findings, checkElectionForPod(election)];
}

/** The policies come before the port, so that the report's first line names the cause of a silent port. */
async function examineConnections(
  deps: DoctorDeps,
  client: KubeClient,
  found: FoundPod,
): Promise<Finding[]> {
  const { pod } = found;
  if (pod.vaultRole !== undefined) {
    return await examineNetwork(deps, client, found, { port: undefined, seen: 'unknown' });
  }
  // Only the leader sees whether a reverse connection arrives.
  const lastEvent = pod.connectsToControllers
    ? await examineLastEvent(client, pod, deps.clock.wallClock())
    : undefined;
  const hasNotConnected = saysPodHasNotConnected(lastEvent?.reason ?? '');
  const [finding, probe] = await examinePort(deps, found, hasNotConnected);
  const eligible = eligibilityIfRunning(pod, deps.eligibility);
  if (eligible.kind !== 'eligible') return [finding];
  const { port, connectsFrom } = eligible.pod;
  const reversePort = connectsFrom && deps.settings.namespaceRoles?.reversePort;
  const seen = deps.inPod ? portSeen(probe) : 'unknown';
  const push = { port, reversePort, seen, hasNotConnected };
  return [...(await examineNetwork(deps, client, found, push)), finding];
}

function portSeen(probe: TlsProbe | undefined): PortSeen {
  if (probe === undefined) return 'unknown';
  if (probe.kind !== 'no-connection') return 'answers';
  // A refusal can come from a plugin that rejects connections, but mostly nothing listens yet.
  return probe.problem === 'refused' ? 'unknown' : 'silent';
}

async function examinePort(
  deps: DoctorDeps,
  { pod, json }: FoundPod,
  hasNotConnected: boolean,
): Promise<[Finding, TlsProbe?]> {
  const { eligibility, inPod, clock } = deps;
  const it = about('pod.port');
  const [ip] = pod.ips;
  if (pod.initState.kind !== 'running') return [it.skipped('its init container is not running')];
  if (ip === undefined || unfitPodIp(ip, eligibility.allowLoopback) !== undefined) {
    return [it.skipped('it has no usable IP')];
  }
  const eligible = eligibilityIfRunning(pod, eligibility);
  if (eligible.kind !== 'eligible') return [it.skipped('the controller would not connect to it')];
  // The eligibility was checked with a placeholder for the address.
  const target = { ...eligible.pod, ip };
  const probe = await tlsProbe(target, clock);
  const port = checkPort(target, probe, inPod, hasNotConnected);
  if (port.result !== 'ok' || nativeSidecar(json, pod.initContainer)) return [port, probe];
  // The spec does not show a KEEP_RENEWING from a ConfigMap, but only with it is there a /readyz.
  const ready = await httpProbe(new URL(`https://${hostPort(ip, target.port)}/readyz`), {}, clock);
  const keepsRenewing = ready.kind === 'answered' && ready.body === 'ok';
  return [
    keepsRenewing ? ineligibleFinding(it, 'sidecar-not-native', pod.initContainer) : port,
    probe,
  ];
}

const PORT_REMEDY: Readonly<Partial<Record<ConnectionProblem, string>>> = {
  'no-such-name': 'check the pod IP',
  'no-route': "check the pod network between this machine and the pod's node",
  refused:
    'check its log: it is not listening there (yet); LISTEN_PORT and the annotation must agree',
  'tcp-timeout':
    'check network policies between the controller and the pod (see pod.network), and the pod network',
  'tls-timeout': timeoutRemedy('tls-timeout', 'the controller', 'the pod'),
  reset: 'check service meshes, proxies and network policies in front of the pod',
  'not-tls':
    'point the annotations at the init container that runs kubernetes-vault-init, and its port',
  'not-http': 'check what is listening there',
};

const CONNECTION_WORDS: Partial<Record<ConnectionProblem, string>> = {
  refused: 'refuses connections',
  'tcp-timeout': 'does not answer at all',
  reset: 'closes connections',
  'no-route': 'is not routable',
};

/**
 * Checks the port that the secret_id is pushed to.
 * @param inPod whether this runs in the controller's pod; from elsewhere, pods may not be reachable
 * @param hasNotConnected whether the leader has reported that no reverse connection has come
 */
export function checkPort(
  { ip, port, connectsFrom }: PushTarget,
  probe: TlsProbe,
  inPod: boolean,
  hasNotConnected = false,
): Finding {
  const it = about('pod.port');
  const address = hostPort(ip, port);
  if (probe.kind === 'connected') {
    const { selfSigned, names, isFor } = probe.certificate;
    // Our init container has a self-signed certificate for the pod's addresses.
    if (selfSigned && isFor(ip)) return it.ok(`kubernetes-vault-init answers at ${address}`);
    const whose = selfSigned ? 'self-signed' : 'issued by a CA';
    const reason = `something else uses TLS at ${address}: its certificate is ${whose}, for ${names}`;
    return it.failed(reason, `${PORT_REMEDY['not-tls']}; also check service meshes`);
  }
  const { problem, detail } = probe;
  const remedy = PORT_REMEDY[problem] ?? 'check the network between this machine and the pod';
  const reason =
    probe.kind === 'no-connection'
      ? `${address} ${CONNECTION_WORDS[problem] ?? 'cannot be reached'} (${detail})`
      : problem === 'tls-timeout'
        ? `at ${address}, ${detail}`
        : `${address} accepts connections, but ${problem === 'reset' ? 'closes them' : 'the TLS handshake fails'} (${detail})`;
  if (connectsFrom && !hasNotConnected && probe.kind === 'no-connection') {
    return it.warning(
      reason,
      `if its last Event says that it has not connected to the controllers either, ${remedy}`,
    );
  }
  if (inPod) return it.failed(reason, remedy);
  const fromPod = 'if the controller cannot reach it either (run this in its pod)';
  return it.warning(`from here, ${reason}`, `${fromPod}: ${remedy}`);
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
    return it.skipped(advise`${list.message}; check with: ${describe}`);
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

/** Connects to the port of a pod's init container, as the controllers do. */

import type { PushTarget } from '../../../controller/delivery/eligibility.ts';
import type { ConnectionProblem } from '../../../shared/base/connection-problem.ts';
import { hostPort, unfitPodIp } from '../../../shared/base/ip.ts';
import { timeoutRemedy } from '../../../shared/base/timeouts.ts';
import type { DoctorDeps } from '../deps.ts';
import { about, type Finding } from '../finding.ts';
import { httpProbe, type TlsProbe, tlsProbe } from '../probe.ts';
import {
  eligibilityIfRunning,
  type FoundPod,
  ineligibleFinding,
  nativeSidecar,
} from './pod-steps.ts';

export async function examinePort(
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
    'check its log: if it is listening, a network policy may reject the connection (see pod.network), or its port differs from the annotation',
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
  const fromPod = 'if the controller cannot reach it either (run this without --config)';
  return it.warning(`from here, ${reason}`, `${fromPod}: ${remedy}`);
}

import type { ConnectionProblem } from '../../base/connection-problem.ts';
import { hostPort } from '../../base/ip.ts';
import { about, type Finding } from '../finding.ts';
import type { TlsProbe } from '../net/probe.ts';

interface PortFacts {
  readonly ip: string;
  readonly port: number;
  readonly probe: TlsProbe;
}

const REMEDY: Readonly<Partial<Record<ConnectionProblem, string>>> = {
  'no-such-name': 'check the pod IP',
  'no-route': "check the pod network between this machine and the pod's node",
  refused:
    'check its log: it is not listening there (yet); LISTEN_PORT and the annotation must agree',
  timeout: 'check network policies between the controller and the pod, and the pod network',
  reset: 'check service meshes, proxies and network policies in front of the pod',
  'not-tls':
    'point the annotations at the init container that runs kubernetes-vault-init, and its port',
  'not-http': 'check what is listening there',
};

/**
 * Checks the port that the secret_id is pushed to.
 * @param inPod whether this runs in the controller's pod; from elsewhere, pods may not be reachable
 */
export function checkPort({ ip, port, probe }: PortFacts, inPod: boolean): Finding {
  const it = about('pod.port');
  const address = hostPort(ip, port);
  if (probe.kind === 'connected') return checkPeer(address, ip, probe);
  const { problem, detail } = probe;
  const remedy = REMEDY[problem] ?? 'check the network between this machine and the pod';
  const reason =
    probe.kind === 'no-connection'
      ? `${address} ${CONNECTION_WORDS[problem] ?? 'cannot be reached'} (${detail})`
      : `${address} accepts connections, but ${problem === 'reset' ? 'closes them' : 'the TLS handshake fails'} (${detail})`;
  if (inPod) return it.failed(reason, remedy);
  const fromPod = 'if the controller cannot reach it either (run this in its pod)';
  return it.warning(`from here, ${reason}`, `${fromPod}: ${remedy}`);
}

const CONNECTION_WORDS: Partial<Record<ConnectionProblem, string>> = {
  refused: 'refuses connections',
  timeout: 'does not answer at all',
  reset: 'closes connections',
  'no-route': 'is not routable',
};

/** Our init container has a self-signed certificate for the pod's addresses. */
function checkPeer(
  address: string,
  ip: string,
  { certificate }: Extract<TlsProbe, { kind: 'connected' }>,
): Finding {
  const it = about('pod.port');
  if (certificate.selfSigned && certificate.isFor(ip)) {
    return it.ok(`kubernetes-vault-init answers at ${address}`);
  }
  const whose = certificate.selfSigned ? 'self-signed' : 'issued by a CA';
  const reason = `something else uses TLS at ${address}: its certificate is ${whose}, for ${certificate.names}`;
  const remedy = `${REMEDY['not-tls']}; also check service meshes`;
  return it.failed(reason, remedy);
}

import { isOwnCluster } from '../../e2e/support/own-cluster.ts';
import { logOf, type PodSeen } from '../../e2e/support/pods.ts';
import { DEFAULT_INIT_PORT } from '../../src/shared/wire/push.ts';
import { execute } from '../../test/support/execute.ts';

const TABLE = 'table ip bench_closed_port';

/**
 * Drops all traffic from pods to init containers, until it is disposed of. The kubelet's probes are not forwarded, so
 * they pass. The tests' enforcer of NetworkPolicies is of no use here, because it holds up each new pod.
 */
export async function closeInitPort(): Promise<AsyncDisposable> {
  if (!isOwnCluster()) throw new Error('this is not the test node');
  await nft(`${TABLE} {
    chain between_pods { type filter hook forward priority 10; tcp dport ${DEFAULT_INIT_PORT} drop; }
  }`);
  return { [Symbol.asyncDispose]: () => nft(`delete ${TABLE}`) };
}

async function nft(script: string): Promise<void> {
  await execute('nft', ['-f', '-'], { input: `${script}\n` });
}

/** @throws Error if the pod got its push directly, so that its time is that of an open pod */
export async function requireReverseConnection(pod: PodSeen): Promise<void> {
  const log = await logOf(pod, { container: 'kubernetes-vault' });
  if (!log.includes('uses a reverse connection')) {
    throw new Error(`the closed pod ${pod.metadata.name} has used no reverse connection:\n${log}`);
  }
}

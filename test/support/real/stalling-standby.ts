import type { Socket } from 'node:net';
import { relay } from '../servers/balancer.ts';
import { tcpPeer } from '../servers/tls-peer.ts';
import type { OpenBao } from './openbao.ts';

/**
 * Adds a standby to which the active node replicates through a proxy, until `stall` is called. The standby forwards
 * requests over a connection of its own. The cluster needs a third node to keep its quorum.
 */
export async function addStallingStandby(
  active: OpenBao,
  running: AsyncDisposableStack,
): Promise<{ node: OpenBao; stall: () => void }> {
  const replication = new Set<Socket>();
  let isStalled = false;
  const startProxy = async (clusterPort: number) => {
    const proxy = await tcpPeer((socket) => {
      if (isStalled) return void socket.destroy();
      replication.add(socket);
      relay(socket, new URL(`http://127.0.0.1:${clusterPort}`));
    });
    return running.use(proxy).port;
  };
  return {
    node: running.use(await active.addNode(startProxy)),
    stall() {
      isStalled = true;
      for (const socket of replication) socket.destroy();
    },
  };
}

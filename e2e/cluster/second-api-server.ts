/** A second kube-apiserver on the cluster's etcd, and a load balancer that leads to one of the two. */

import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { hostPort } from '../../src/shared/base/ip.ts';
import { AdminClient } from '../../test/support/real/admin-client.ts';
import { ServerProcess } from '../../test/support/real/process/server-process.ts';
import { ScratchFolder } from '../../test/support/real/scratch-folder.ts';
import { relay } from '../../test/support/servers/balancer.ts';
import { tcpPeer } from '../../test/support/servers/tls-peer.ts';
import { ADDRESSES, API_PORT, API_SERVER, files } from './layout.ts';
import { kubeApiServer } from './programs.ts';

const PORT = API_PORT + 1;
const SECOND_SERVER = `https://${hostPort(ADDRESSES.node, PORT)}`;
const ETCD = { host: '127.0.0.1', port: 2379 };

export class SecondApiServer implements AsyncDisposable {
  /** How late this server gets etcd's answers about pods. Those about all other objects are on time. */
  podsDelayMs = 0;
  /** Where the load balancer leads new connections. */
  balancesTo: 'first' | 'second' = 'second';
  /** On the node's address. */
  balancerPort = 0;
  readonly #running = new AsyncDisposableStack();
  readonly #folder = new ScratchFolder('second-api-server');
  #proxyPort = 0;
  #process: ServerProcess | undefined;

  async start(): Promise<void> {
    const balance = (client: Socket) =>
      relay(client, new URL(this.balancesTo === 'first' ? API_SERVER : SECOND_SERVER));
    this.balancerPort = this.#running.use(await tcpPeer(balance, ADDRESSES.node)).port;
    this.#proxyPort = this.#running.use(await tcpPeer((client) => this.#relayToEtcd(client))).port;
    await this.restart();
  }

  async restart(): Promise<void> {
    await this.#process?.kill();
    const { name, args } = kubeApiServer();
    const own = [
      `--secure-port=${PORT}`,
      // The Service `kubernetes` keeps leading to the first server.
      '--endpoint-reconciler-type=none',
      `--etcd-servers-overrides=/pods#http://127.0.0.1:${this.#proxyPort}`,
    ];
    const client = new AdminClient(SECOND_SERVER, {}, readFileSync(files.pki('ca.crt'), 'utf8'));
    const isReady = () => client.request('GET', '/readyz');
    this.#process = await ServerProcess.start(name, [...args, ...own], this.#folder, isReady);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process?.kill();
    await this.#running.disposeAsync();
    this.#folder.remove();
  }

  #relayToEtcd(client: Socket): void {
    const etcd = connect(ETCD);
    let sent: Promise<unknown> = Promise.resolve();
    client.pipe(etcd).on('data', (bytes) => {
      const delay = sleep(this.podsDelayMs, undefined, { ref: false });
      sent = Promise.all([sent, delay]).then(() => client.write(bytes));
    });
    etcd.on('error', () => client.destroy());
    client.once('close', () => etcd.destroy());
  }
}

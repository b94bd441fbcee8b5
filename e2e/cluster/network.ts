/**
 * The network between the nodes. Each worker has one link to the first node, which is the router. The link has the
 * worker's name there. All cuts drop packets silently, so connections hang as they do when a network breaks.
 */
import { writeFileSync } from 'node:fs';
import { execute } from '../../test/support/execute.ts';
import { ip } from '../../test/support/network/own-network.ts';
import { until } from '../../test/support/until.ts';
import { Failure } from '../../tools/servers/failure.ts';
import { ADDRESSES, API_PORT, FIRST_NODE, IS_IPV6, type Node } from './layout.ts';
import { networkOf } from './namespaces.ts';

/** A link of the first node that swallows packets. A missing route or a `blackhole` would fail a connection at once. */
const NOWHERE = 'nowhere';
/** A worker's end of its link. */
const UPLINK = 'eth0';

/** The rules of each cut, by the hook of the router's packet filter. */
const CUTS = {
  'api-server': ({ name }: Node) => ({ input: `iifname ${name} tcp dport ${API_PORT} drop` }),
  // Vault has a random port, so this cuts off every other server on the first node.
  vault: ({ name }: Node) => ({
    input: `iifname ${name} ct direction original tcp dport != ${API_PORT} drop`,
  }),
  // That includes the pods of the first node, and so the cluster's DNS.
  nodes: ({ name }: Node) => ({ forward: `iifname ${name} drop; oifname ${name} drop` }),
} as const;

/** What a worker and its pods can lose. */
export type Cut = keyof typeof CUTS;

/** Gives the current namespace a node's address and routes. A worker waits for `plugIn`. */
export async function configureNetwork(node: Node): Promise<void> {
  const forwarding = IS_IPV6 ? 'ipv6/conf/all/forwarding' : 'ipv4/ip_forward';
  writeFileSync(`/proc/sys/net/${forwarding}`, '1');
  // Otherwise, each new link is silent for a second or two while it looks for duplicates of its address.
  if (IS_IPV6) writeFileSync('/proc/sys/net/ipv6/conf/default/accept_dad', '0');
  await ip('link set lo up');
  await (node === FIRST_NODE ? configureRouter() : configureWorker(node));
}

async function configureRouter(): Promise<void> {
  await ip(`addr add ${FIRST_NODE.address} dev lo`);
  await ip(`link add ${NOWHERE} type veth peer name ${NOWHERE}-end`);
  await ip(`link set ${NOWHERE} arp off up`);
  await ip(`link set ${NOWHERE}-end up`);
  // Without a route, the node's own programs could not connect to a Service.
  await ip(`route add ${ADDRESSES.services} dev ${NOWHERE}`);
}

async function configureWorker(worker: Node): Promise<void> {
  await until('the link is plugged in', () => ip(`link set ${UPLINK} up`));
  await ip(`addr add ${worker.address} dev ${UPLINK}`);
  await ip(`route add ${FIRST_NODE.address} dev ${UPLINK}`);
  await ip(`route add default via ${FIRST_NODE.address}`);
  // Packets for a deleted pod would otherwise circle between the worker and the router.
  await ip(`route add unreachable ${worker.pods}`);
}

/** Links a worker that is booting to the router, and waits until it has become a machine of its own. */
export async function plugIn(worker: Node): Promise<void> {
  const { name, address, pods } = worker;
  const network = await until(`${name} has a network`, () => networkOf(worker));
  await ip(`link add ${name} type veth peer name ${UPLINK} netns ${network}`);
  await ip(`addr add ${FIRST_NODE.address} dev ${name}`);
  await ip(`link set ${name} up`);
  await ip(`route add ${address} dev ${name}`);
  await ip(`route add ${pods} via ${address}`);
  // These apply once the link is gone.
  for (const to of [address, pods]) await ip(`route replace ${to} dev ${NOWHERE} metric 2000`);
  await until(`${name} is connected`, async () =>
    (await ip(`link show ${name}`)).includes('LOWER_UP'),
  );
}

export async function unplug({ name }: Node): Promise<void> {
  await ip(`link delete ${name}`);
}

/** @throws Failure if there is no such cut */
export function cutNamed(name = ''): Cut {
  if (Object.hasOwn(CUTS, name)) return name as Cut;
  throw new Failure(`name what the worker loses: ${Object.keys(CUTS).join(', ')}`);
}

/** Cuts a worker and its pods off until `heal`, also on open connections. Several cuts add up. */
export async function cutOff(worker: Node, from: Cut): Promise<void> {
  const chains = Object.entries(CUTS[from](worker)).map(
    ([hook, rules]) => `chain on_${hook} { type filter hook ${hook} priority -10; ${rules}; }`,
  );
  await nft(`${tableOf(worker)} {\n${chains.join('\n')}\n}`);
}

/** Ends all cuts of a worker, if it has any. */
export async function heal(worker: Node): Promise<void> {
  await nft(`add ${tableOf(worker)}\ndelete ${tableOf(worker)}`);
}

/** Keeps the first node's kubelet from reaching a port of a pod, until the result is disposed of. */
export async function dropProbes(podIp: string, port: number): Promise<AsyncDisposable> {
  const table = `table inet probes-of-${podIp.replace(/\W/g, '-')}`;
  const rule = `${podIp.includes(':') ? 'ip6' : 'ip'} daddr ${podIp} tcp dport ${port} drop`;
  await nft(`${table} {\nchain on_output { type filter hook output priority -10; ${rule}; }\n}`);
  return { [Symbol.asyncDispose]: () => nft(`delete ${table}`) };
}

function tableOf({ name }: Node): string {
  return `table inet cuts-of-${name}`;
}

async function nft(script: string): Promise<void> {
  await execute('nft', ['-f', '-'], { input: `${script}\n` });
}

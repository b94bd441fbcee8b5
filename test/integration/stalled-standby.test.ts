/** Three nodes of OpenBao. One standby has stopped replicating, so every newer token and lease looks revoked there. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { vaultAccessors } from '../../src/controller/tokens/accessors.ts';
import { listLeases } from '../../src/controller/workloads/observe/lease-list.ts';
import { systemClock as clock } from '../../src/shared/base/clock.ts';
import { Secret } from '../../src/shared/base/secret.ts';
import { createVaultClient, type VaultClient } from '../../src/shared/vault/client/vault-client.ts';
import { isHealthy } from '../../src/shared/vault/health.ts';
import { upToDateClient } from '../../src/shared/vault/up-to-date.ts';
import { encodeToken } from '../../src/shared/wire/termination.ts';
import { leaseListPath } from '../../src/shared/wire/versions.ts';
import { TokenWorld } from '../support/keep-alive.ts';
import { type OpenBao, startOpenBaoPersistent } from '../support/real/openbao.ts';
import { addStallingStandby } from '../support/real/stalling-standby.ts';
import { balancer } from '../support/servers/balancer.ts';
import { until } from '../support/until.ts';

const running = new AsyncDisposableStack();
after(() => running.disposeAsync());

const active = running.use(await startOpenBaoPersistent({ isPatient: true }));
const healthy = running.use(await active.addNode());
const { node: stalled, stall } = await addStallingStandby(active, running);

// Each login has a lease, so each mount stands for the path of a dynamic secret.
const MOUNTS = ['approle', 'first', 'revoked'] as const;
for (const mount of MOUNTS) {
  await active.request('POST', `sys/auth/${mount}`, { type: 'approle' });
  const role = { role_id: 'web', bind_secret_id: false, token_bound_cidrs: '127.0.0.0/8' };
  await active.request('POST', `auth/${mount}/role/web`, { ...role, token_period: '1h' });
}
const policy = `
  path "auth/token/lookup-accessor" { capabilities = ["update"] }
  path "sys/leases/lookup/*" { capabilities = ["list", "sudo"] }`;
await active.request('PUT', 'sys/policies/acl/controller', { policy });
/** The weakest token that a controller can have: it cannot be renewed, and it lacks the policy `default`. */
const weakest = { type: 'batch', policies: ['controller'], no_default_policy: true, ttl: '1h' };
const { client_token: ownToken } = await create('auth/token/create', weakest);

const older = await logIn('approle');
for (const node of [healthy, stalled]) {
  await until('the standby has caught up', () => knows(clientOf(node), older));
}
stall();
const [newer, revoked] = [await logIn('approle'), await logIn('revoked')];
await logIn('first');
await active.request('POST', 'auth/token/revoke-accessor', { accessor: revoked });

const TRUTH = { older: true, newer: true, revoked: false, leases: [2, 1, 0] };
/** `BAO` can name Vault Community, whose standbys forward every request. */
const skip = (await knows(clientOf(stalled), newer)) && 'the standbys answer nothing themselves';
const LAGS = { retryable: true, message: /seems to lag behind the active node/ };

test('the stalled standby passes its health check, and lacks the new tokens and leases', {
  skip,
}, async () => {
  await stalled.request('GET', 'sys/health?standbyok=true');
  assert.deepEqual(await seenBy(clientOf(stalled)), { ...TRUTH, newer: false, leases: [1, 0, 0] });
});

test("the controllers' health check accepts the active node and a standby", async () => {
  for (const node of [active, healthy]) assert.equal(await isHealthy(clientOf(node)), true);
});

test('the stalled standby confirms nothing', { skip }, async () => {
  await assert.rejects(upToDateClient(clientOf(stalled), clock), LAGS);
});

test('nor does it if a load balancer has sent the first requests to another node', {
  skip,
}, async () => {
  let node = clientOf(active);
  const balanced: VaultClient = { send: (...call) => node.send(...call), close() {} };
  const vault = await upToDateClient(balanced, clock);
  // This client remembers no index, so the proof can't depend on one that lapses.
  node = clientOf(stalled);
  await assert.rejects(knows(vault, newer), LAGS);
  for (const mount of MOUNTS) await assert.rejects(leasesOf(vault, mount), LAGS);
});

test('behind a load balancer, a client gets past the stalled standby, and is never misled', async () => {
  const front = running.use(await balancer([stalled.addr, healthy.addr, active.addr]));
  const client = clientOf({ addr: front.origin });
  const vault = await upToDateClient(client, clock);
  for (let round = 0; round < 10; round += 1) {
    const lookups = Array.from({ length: 8 }, () => knows(vault, newer).catch(() => 'refused'));
    assert.ok(!(await Promise.all(lookups)).includes(false));
  }
});

for (const [name, node] of Object.entries({
  'a healthy standby': healthy,
  'the active node': active,
})) {
  test(`${name} confirms a revocation, and only that`, async () => {
    assert.deepEqual(await seenBy(await upToDateClient(clientOf(node), clock)), TRUTH);
  });
}

test('the leader calls a token gone only when a node that has caught up says so', {
  skip,
}, async () => {
  let node = clientOf(stalled);
  const client: VaultClient = { send: (...call) => node.send(...call), close() {} };
  const accessorsOf = (vault: VaultClient) => vaultAccessors(vault, 'approle');
  const world = new TokenWorld(clock);
  const pods = [newer, revoked].map((accessor, at) =>
    world.pod(`web-${at}`).withInitEnded(0, encodeToken({ accessor, ttlSeconds: 1 })),
  );
  const leader = world.controller(pods, {
    vault: accessorsOf(client),
    upToDateVault: () => upToDateClient(client, clock).then(accessorsOf),
  });
  using tokens = leader.tokens;
  const risks = () => pods.map((pod) => tokens.outlook(pod.build().metadata.uid)?.risk);
  leader.lead();
  await until('both tokens have a verdict', () => risks().every(Boolean));
  assert.deepEqual(risks(), ['failing', 'failing']);
  assert.doesNotMatch(leader.lines.join(), /recreate/);

  node = clientOf(healthy);
  await until('the requests work again', () => !risks().includes('failing'));
  // Vault knows the first token, which only lacks the tag of a pod.
  assert.deepEqual(risks(), ['unconfirmed', 'gone']);
});

function clientOf({ addr }: Pick<OpenBao, 'addr'>): VaultClient {
  const client = createVaultClient({ address: addr, token: () => new Secret(ownToken) }, clock);
  return running.adopt(client, () => client.close());
}

async function seenBy(vault: VaultClient) {
  return {
    older: await knows(vault, older),
    newer: await knows(vault, newer),
    revoked: await knows(vault, revoked),
    leases: await Promise.all(MOUNTS.map((mount) => leasesOf(vault, mount))),
  };
}

async function knows(vault: VaultClient, accessor: string): Promise<boolean> {
  return (await vaultAccessors(vault, 'approle').timeLeft(accessor)) !== undefined;
}

async function leasesOf(vault: VaultClient, mount: string): Promise<number> {
  return (await listLeases(vault, leaseListPath(`auth/${mount}/login`))).size;
}

/** Returns the accessor. */
async function logIn(mount: string): Promise<string> {
  return (await create(`auth/${mount}/login`, { role_id: 'web' })).accessor;
}

async function create(path: string, body: object) {
  type Created = { auth: { accessor: string; client_token: string } };
  return (await active.request<Created>('POST', path, body)).auth;
}

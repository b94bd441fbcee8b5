import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { vaultCredentialSource } from '../../src/controller/delivery/credential-source.ts';
import { podRef } from '../../src/controller/delivery/delivery.ts';
import { decodePodWithTokenClaim } from '../../src/controller/pods/token-claim.ts';
import { vaultAccessors } from '../../src/controller/tokens/accessors.ts';
import { type Clock, systemClock } from '../../src/shared/base/clock.ts';
import { Secret } from '../../src/shared/base/secret.ts';
import { createVaultClient } from '../../src/shared/vault/client/vault-client.ts';
import { unwrapSecretId } from '../../src/shared/vault/secret-id.ts';
import type { RoleName } from '../../src/shared/wire/role-name.ts';
import { forEachAtOnce } from '../../test/support/for-each-at-once.ts';
import { DAY, TokenWorld } from '../../test/support/keep-alive.ts';
import { aPod } from '../../test/support/kube/pods.ts';
import {
  type OpenBao,
  startOpenBao,
  startOpenBaoPersistent,
} from '../../test/support/real/openbao.ts';
import { virtualClock } from '../../test/support/virtual-clock.ts';
import { monotonicMs } from '../rig/monotonic.ts';
import { usageOf } from '../rig/process-usage.ts';
import type { Scenario } from './scenario.ts';

const PODS = 50_000;
const RENEWALS = 1_000;
const LOGINS = 1_000;
const TURNS = 5;
const LOGINS_AT_ONCE = 16;
const ROLE = 'web' as RoleName;
const MINTING = {
  appRoleMount: 'approle',
  wrappingTtlSeconds: 60,
  metadata: [],
  bindToPodIp: 'off',
} as const;

/** What `tokens.keepAlive` costs the controllers and Vault. */
export const keepAlive: Scenario = {
  name: 'keep-alive',
  title: 'Renewing tokens in the controllers',
  method:
    `This is the cost of \`tokens.keepAlive\` with ${PODS.toLocaleString('en')} simulated pods whose tokens have a ` +
    'period of one day. The requests are counted on virtual time. The CPU time is extrapolated from ' +
    `${RENEWALS.toLocaleString('en')} renewals, each with its lookup, against an in-memory OpenBao without TLS. ` +
    '10 ms/s is 1% of a core. With this setting, the secret_id of a pod without a sidecar is tagged with the ' +
    `pod’s UID. To show what that costs Vault, ${LOGINS.toLocaleString('en')} logins of each kind go to one role ` +
    `on a single node with Raft storage, ${LOGINS_AT_ONCE} at a time. The kinds take ${TURNS} turns.`,
  figures: [
    { id: 'heap', label: 'additional heap of a controller', unit: 'MB' },
    { id: 'firstHour', label: 'requests to Vault, in a leader’s first hour', unit: 'a second' },
    { id: 'afterwards', label: 'requests to Vault, afterwards', unit: 'a second' },
    { id: 'leaderCpu', label: 'CPU of the leader at that rate', unit: 'ms/s' },
    { id: 'vaultCpu', label: 'CPU of Vault at that rate', unit: 'ms/s' },
    { id: 'plain', label: 'logins that Vault can serve, without the setting', unit: 'a second' },
    { id: 'sidecars', label: 'with the setting, if all pods have a sidecar', unit: 'a second' },
    { id: 'mixed', label: 'with the setting, if nine in ten have one', unit: 'a second' },
    { id: 'tagged', label: 'with the setting, if none has one', unit: 'a second' },
  ],
  withoutFloor: true,
  runs: 1,
  runSeconds: 50,
  prepare: async () => ({
    async measure() {
      const heap = heapMb();
      const { firstHour, afterwards } = await requestsPerSecond();
      const { leaderMs, vaultMs } = await cpuPerRequest();
      return {
        heap,
        firstHour,
        afterwards,
        leaderCpu: leaderMs * afterwards,
        vaultCpu: vaultMs * afterwards,
        ...(await loginsPerSecond()),
      };
    },
    [Symbol.asyncDispose]: async () => {},
  }),
};

function leaderOfAll(clock: Clock) {
  const world = new TokenWorld(clock);
  const { see, lead, tokens } = world.controller([]);
  for (let at = 0; at < PODS; at++) see(world.pod(`storefront-7c9d8f6b5-${at}`));
  lead();
  return { world, tokens };
}

/** The heap that is freed when the controller forgets all tokens. */
function heapMb(): number {
  setFlagsFromString('--expose-gc');
  const collectGarbage: () => void = runInNewContext('gc');
  const used = () => {
    collectGarbage();
    return process.memoryUsage().heapUsed / 1e6;
  };
  const { tokens } = leaderOfAll(systemClock);
  const full = used();
  tokens[Symbol.dispose]();
  return full - used();
}

async function requestsPerSecond() {
  const clock = virtualClock();
  const { world } = leaderOfAll(clock);
  const nextHour = async () => {
    await clock.advanceAsync(DAY / 24);
    return world.requests.splice(0).length / 3_600;
  };
  return { firstHour: await nextHour(), afterwards: await nextHour() };
}

async function cpuPerRequest() {
  await using bao = await startOpenBao();
  await createRole(bao);
  const accessor = await logIn(bao, await createSecretId(bao));
  const claim = { accessor, uid: '', namespace: '', name: '', role: ROLE, ttlMs: DAY };
  const token = () => new Secret(bao.rootToken);
  const client = createVaultClient({ address: bao.addr, token }, systemClock);
  const vault = vaultAccessors(client, 'approle');
  const [leader, server] = [usageOf(process.pid), usageOf(bao.pid)];
  for (let at = 0; at < RENEWALS; at++) {
    await vault.lookUp(claim);
    await vault.renew(claim);
  }
  client.close();
  return {
    leaderMs: (usageOf(process.pid).cpuMs - leader.cpuMs) / (2 * RENEWALS),
    vaultMs: (usageOf(bao.pid).cpuMs - server.cpuMs) / (2 * RENEWALS),
  };
}

/** Whether the setting is on, and which pods have a sidecar. */
const KINDS = {
  plain: { keepAlive: false, hasSidecar: () => false },
  sidecars: { keepAlive: true, hasSidecar: () => true },
  mixed: { keepAlive: true, hasSidecar: (at: number) => at % 10 !== 0 },
  tagged: { keepAlive: true, hasSidecar: () => false },
};

/** The secret_ids are minted as the controller does it. Only the logins are timed. */
async function loginsPerSecond(): Promise<Record<string, number>> {
  await using bao = await startOpenBaoPersistent();
  await createRole(bao);
  // The first secret_ids of a new mount conflict in OpenBao's Raft storage, if they are requested at once.
  await logIn(bao, await createSecretId(bao));
  const token = () => new Secret(bao.rootToken);
  const client = createVaultClient({ address: bao.addr, token }, systemClock);
  const spentMs = new Map<string, number>();
  const kinds = Object.entries(KINDS);
  for (let turn = 0; turn < TURNS; turn++) {
    for (const [id, { keepAlive, hasSidecar }] of turn % 2 ? kinds.toReversed() : kinds) {
      const source = vaultCredentialSource(client, { ...MINTING, keepAlive }, systemClock);
      const pods = Array.from({ length: LOGINS / TURNS }, (_, at) => newPod(hasSidecar(at)));
      const secretIds: string[] = [];
      await forEachAtOnce(pods, LOGINS_AT_ONCE, async (pod) => {
        const unwrapped = await unwrapSecretId(
          client,
          (await source.mint({ kind: 'named', name: ROLE }, pod)).secret,
        );
        secretIds.push(unwrapped?.secretId.reveal() ?? '');
      });
      const start = monotonicMs();
      await forEachAtOnce(secretIds, LOGINS_AT_ONCE, async (secretId) => {
        await logIn(bao, secretId);
      });
      spentMs.set(id, (spentMs.get(id) ?? 0) + monotonicMs() - start);
    }
  }
  client.close();
  return Object.fromEntries([...spentMs].map(([id, ms]) => [id, LOGINS / (ms / 1_000)]));
}

function newPod(hasSidecar: boolean) {
  const pod = aPod({ name: randomUUID() }).annotated(ROLE);
  const json = (hasSidecar ? pod.nativeSidecar() : pod).build();
  return podRef(decodePodWithTokenClaim(json) ?? assert.fail('the pod cannot be decoded'));
}

async function createRole(bao: OpenBao): Promise<void> {
  const role = { role_id: ROLE, token_period: '24h', secret_id_num_uses: 1 };
  await bao.request('POST', 'sys/auth/approle', { type: 'approle' });
  await bao.request('POST', `auth/approle/role/${ROLE}`, role);
}

async function createSecretId(bao: OpenBao): Promise<string> {
  type Created = { data: { secret_id: string } };
  const path = `auth/approle/role/${ROLE}/secret-id`;
  return (await bao.request<Created>('POST', path, {})).data.secret_id;
}

/** Resolves with the token's accessor. */
async function logIn(bao: OpenBao, secretId: string): Promise<string> {
  type Login = { auth: { accessor: string } };
  const login = { role_id: ROLE, secret_id: secretId };
  return (await bao.request<Login>('POST', 'auth/approle/login', login)).auth.accessor;
}

// The cost of tokens.keepAlive in docs/guide/token-life.md: `tools/node --expose-gc bench/keep-alive.ts`.
import { type Clock, systemClock } from '../src/base/clock.ts';
import { Secret } from '../src/base/secret.ts';
import { vaultAccessors } from '../src/tokens/accessors.ts';
import { createVaultClient } from '../src/vault/client/vault-client.ts';
import type { RoleName } from '../src/wire/role-name.ts';
import { DAY, TokenWorld } from '../test/support/keep-alive.ts';
import { startOpenBao } from '../test/support/real/openbao.ts';
import { virtualClock } from '../test/support/virtual-clock.ts';
import { usageOf } from './rig/process-usage.ts';

const PODS = 50_000;
const RENEWALS = 1_000;

function leaderOfAll(clock: Clock) {
  const world = new TokenWorld(clock);
  const { see, lead, tokens } = world.controller([]);
  for (let at = 0; at < PODS; at++) see(world.pod(`storefront-7c9d8f6b5-${at}`));
  lead();
  return { world, tokens };
}

function heapMb(): number {
  globalThis.gc?.();
  return process.memoryUsage().heapUsed / 1e6;
}

function measureMemory(): void {
  const { tokens } = leaderOfAll(systemClock);
  const full = heapMb();
  tokens[Symbol.dispose]();
  console.log(`heap: ${(full - heapMb()).toFixed(0)} MB`);
}

async function measureRequests(): Promise<void> {
  const clock = virtualClock();
  const { world } = leaderOfAll(clock);
  for (const hour of [1, 2]) {
    await clock.advanceAsync(DAY / 24);
    const rate = world.requests.splice(0).length / 3_600;
    console.log(`hour ${hour} of a leader: ${rate.toFixed(1)} requests a second`);
  }
}

async function measureCpu(): Promise<void> {
  await using bao = await startOpenBao();
  const role = {
    role_id: 'web',
    token_period: '24h',
    bind_secret_id: false,
    token_bound_cidrs: '127.0.0.0/8',
  };
  await bao.request('POST', 'sys/auth/approle', { type: 'approle' });
  await bao.request('POST', 'auth/approle/role/web', role);
  type Login = { auth: { accessor: string } };
  const { auth } = await bao.request<Login>('POST', 'auth/approle/login', { role_id: 'web' });
  const token = () => new Secret(bao.rootToken);
  const client = createVaultClient({ address: bao.addr, token }, systemClock);
  const vault = vaultAccessors(client, 'approle');
  const claim = { ...auth, uid: '', namespace: '', name: '', role: 'web' as RoleName, ttlMs: DAY };
  const start = Object.entries({ leader: process.pid, OpenBao: bao.pid }).map(([name, pid]) => ({
    name,
    pid,
    ...usageOf(pid),
  }));
  for (let at = 0; at < RENEWALS; at++) {
    await vault.lookUp(claim);
    await vault.renew(claim);
  }
  for (const { name, pid, cpuMs } of start) {
    console.log(
      `${name}: ${((usageOf(pid).cpuMs - cpuMs) / RENEWALS).toFixed(1)} ms of CPU for a renewal`,
    );
  }
  client.close();
}

measureMemory();
await measureRequests();
await measureCpu();

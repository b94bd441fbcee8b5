/** Changes secrets in Vault, and measures what each tool takes to copy them. */
import { randomInt } from 'node:crypto';
import { createReadStream, statSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { linesOf, type VaultLine } from '../../test/faults/rig/read-audit.ts';
import { createAll } from '../../test/support/real/kube-objects.ts';
import { machineCpuMs } from '../node/costs.ts';
import type { Values } from '../report/figure.ts';
import { median } from '../report/statistics.ts';
import { privateMbOf } from '../rig/memory-maps.ts';
import { usageOf } from '../rig/process-usage.ts';
import type { Program } from '../rig/program.ts';
import type { Copies } from './copies.ts';
import {
  type Change,
  type Groups,
  type Installed,
  type Stage,
  secretsOf,
  TOOLS,
  type Tool,
  writeSecret,
} from './stage.ts';
import { THEIR_MOUNT } from './theirs.ts';

const MEMORY_SAMPLES = 24;
export const NEW_OBJECTS = 20;
/** Lets a tool finish the status and the Event of one object before the next is timed. */
const BETWEEN_OBJECTS_MS = 200;

export async function measureTools(
  stage: Stage,
  copies: Copies,
  groups: Groups,
  { changeCount, seconds }: { readonly changeCount: number; readonly seconds: number },
): Promise<Values> {
  const [changes, requests, ...usages] = await Promise.all([
    changeSecrets(stage, changeCount),
    requestRates(stage, seconds),
    machineUsage(seconds),
    ...Object.entries(groups).map(([group, programs]) => usageOver(group, programs, seconds)),
  ]);
  const values: Record<string, number> = Object.assign({}, requests, ...usages);
  for (const tool of TOOLS) {
    const delays = await copies.delaysOf(tool, changes);
    values[`${tool}-median`] = median(delays);
    values[`${tool}-slowest`] = Math.max(...delays);
  }
  return values;
}

/** Creates one object at a time, in random namespaces that are already served. The tools take turns. */
export async function measureNewObjects(
  { plane, vault, namespaces }: Stage,
  copies: Copies,
  tools: ReadonlyMap<Tool, Installed>,
): Promise<Values> {
  const delaysMs: Record<Tool, number[]> = { ours: [], theirs: [] };
  for (let index = 0; index < NEW_OBJECTS; index += 1) {
    const namespace = namespaces[randomInt(namespaces.length)] ?? '';
    const secret = await writeSecret(vault, { namespace, name: `new-${index}` });
    for (const [tool, { objectFor }] of tools) {
      await sleep(BETWEEN_OBJECTS_MS);
      const at = performance.now();
      await createAll(plane, [objectFor(secret)]);
      const seconds = await copies.delaysOf(tool, [{ ...secret, at }]);
      delaysMs[tool].push(...seconds.map((one) => one * 1_000));
    }
  }
  return Object.fromEntries(
    TOOLS.flatMap((tool) => [
      [`${tool}-new-median`, median(delaysMs[tool])],
      [`${tool}-new-slowest`, Math.max(...delaysMs[tool])],
    ]),
  );
}

/** Random secrets at even times over an interval, so that the writes favor neither tool's order or phase. */
async function changeSecrets(stage: Stage, count: number): Promise<Change[]> {
  const unchanged = secretsOf(stage);
  const chosen = Array.from({ length: count }).flatMap(() =>
    unchanged.splice(randomInt(unchanged.length), 1),
  );
  const changes = chosen.map(async (secret, index) => {
    await sleep((index / count) * stage.intervalSeconds * 1_000);
    return await writeSecret(stage.vault, secret);
  });
  return await Promise.all(changes);
}

async function usageOver(
  group: string,
  programs: readonly Program[],
  seconds: number,
): Promise<Values> {
  const total = (read: (pid: number) => number) =>
    programs.reduce((sum, { pid }) => sum + read(pid), 0);
  const cpuMs = () => total((pid) => usageOf(pid).cpuMs);
  const [startedAt, cpuBefore] = [performance.now(), cpuMs()];
  const memory: number[] = [];
  for (let sample = 1; sample <= MEMORY_SAMPLES; sample += 1) {
    const dueAt = startedAt + (sample / MEMORY_SAMPLES) * seconds * 1_000;
    await sleep(Math.max(0, dueAt - performance.now()));
    memory.push(total(privateMbOf));
  }
  return { [`${group}-cpu`]: (cpuMs() - cpuBefore) / seconds, [`${group}-memory`]: median(memory) };
}

async function machineUsage(seconds: number): Promise<Values> {
  const before = machineCpuMs();
  await sleep(seconds * 1_000);
  return { 'machine-cpu': (machineCpuMs() - before) / seconds };
}

async function requestRates({ vault }: Stage, seconds: number): Promise<Values> {
  const start = statSync(vault.auditFile).size;
  await sleep(seconds * 1_000);
  const end = statSync(vault.auditFile).size;
  const lines = linesOf<VaultLine>(await text(createReadStream(vault.auditFile, { start, end })));
  const senders = lines.filter(({ type }) => type === 'request').map(senderOf);
  const rateOf = (tool: Tool) => senders.filter((sender) => sender === tool).length / seconds;
  return Object.fromEntries(TOOLS.map((tool) => [`${tool}-requests`, rateOf(tool)]));
}

/** A token's display name begins with the auth method that has issued it. A login has no token yet. */
function senderOf({ auth, request }: VaultLine): Tool | 'benchmark' {
  const method = auth?.display_name ?? request.path.replace('auth/', '');
  if (method === 'token') return 'benchmark';
  return method.startsWith(THEIR_MOUNT) ? 'theirs' : 'ours';
}

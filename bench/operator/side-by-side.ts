/** Both tools copy the same secrets into real Secrets, at the same time. */
import { setTimeout as sleep } from 'node:timers/promises';
import { forEachAtOnce } from '../../test/support/for-each-at-once.ts';
import { startControlPlane } from '../../test/support/real/control-plane.ts';
import { createAll } from '../../test/support/real/kube-objects.ts';
import { startOpenBao } from '../../test/support/real/openbao.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { kvOn } from '../../test/support/setup.ts';
import type { Lab } from '../rig/lab.ts';
import { versionsOf } from '../rig/rig.ts';
import type { Scenario, Trial } from '../scenarios/scenario.ts';
import { watchCopies } from './copies.ts';
import { measureNewObjects, measureTools, NEW_OBJECTS } from './measure.ts';
import { installOurs } from './ours.ts';
import {
  type Change,
  createNamespace,
  type Groups,
  type Installed,
  REQUESTS_AT_ONCE,
  type Stage,
  secretsOf,
  type Tool,
  writeSecret,
} from './stage.ts';
import { installTheirs } from './theirs.ts';

export interface Size {
  readonly namespaces: number;
  readonly secretsEach: number;
  readonly intervalSeconds: number;
  /** For how many intervals the tools are measured. */
  readonly intervals: number;
}

/** The first copies of one tool can saturate a small machine, so the tools take turns. The first has the machine to itself. */
const INSTALLERS = [
  ['theirs', installTheirs],
  ['ours', installOurs],
] as const;

const CHANGED_SHARE = 0.2;

export function sideBySide(size: Size): Omit<Scenario, 'name' | 'title' | 'method' | 'figures'> {
  return {
    runs: 1,
    withoutFloor: true,
    runSeconds: windowOf(size).seconds + NEW_OBJECTS,
    prepareSeconds: Math.round(
      40 + size.namespaces * size.secretsEach * 0.08 + size.intervalSeconds,
    ),
    require() {
      findBinary('external-secrets');
      findBinary('helm');
    },
    prepare: (lab) => prepare(lab, size),
  };
}

function windowOf({ namespaces, secretsEach, intervalSeconds, intervals }: Size): {
  changeCount: number;
  seconds: number;
} {
  return {
    changeCount: Math.ceil(namespaces * secretsEach * CHANGED_SHARE),
    seconds: intervals * intervalSeconds,
  };
}

async function prepare(lab: Lab, size: Size): Promise<Trial> {
  await using undo = new AsyncDisposableStack();
  const plane = undo.use(await startControlPlane());
  const vault = undo.use(await startOpenBao({ tls: true, audit: true }));
  lab.noteVersions(await versionsOf(plane, vault));
  const namespaces = Array.from({ length: size.namespaces }, (_, index) => `team-${index}`);
  const names = Array.from({ length: size.secretsEach }, (_, index) => `secret-${index}`);
  const { intervalSeconds } = size;
  const stage: Stage = { lab, plane, vault, namespaces, names, intervalSeconds, undo };

  await kvOn(vault);
  for (const name of namespaces) await createNamespace(stage, name);
  const first: Change[] = [];
  await forEachAtOnce(secretsOf(stage), REQUESTS_AT_ONCE, async (secret) => {
    first.push(await writeSecret(vault, secret));
  });

  const copies = watchCopies(stage);
  const groups: Groups = {};
  const tools = new Map<Tool, Installed>();
  const starts: Record<string, number> = {};
  const deaths = () =>
    Object.values(groups)
      .flat()
      .map(({ died }) => died);
  for (const [tool, install] of INSTALLERS) {
    const installed = await install(stage);
    tools.set(tool, installed);
    await forEachAtOnce(first, REQUESTS_AT_ONCE, (secret) =>
      createAll(plane, [installed.objectFor(secret)]),
    );
    console.log(`  ${tool}: installed`);
    const at = performance.now();
    Object.assign(groups, await installed.start());
    const sinceStart = first.map((change) => ({ ...change, at }));
    const delays = await Promise.race([copies.delaysOf(tool, sinceStart), ...deaths()]);
    starts[`${tool}-start`] = Math.max(...delays);
    console.log(`  ${tool}: all Secrets exist`);
  }
  // The Events and the garbage of the first copies don't count.
  await sleep(intervalSeconds * 1_000);

  const measure = async () => ({
    ...starts,
    ...(await measureTools(stage, copies, groups, windowOf(size))),
    ...(await measureNewObjects(stage, copies, tools)),
  });
  const kept = undo.move();
  return {
    measure: () => Promise.race([measure(), ...deaths()]),
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

/** The last paragraph of a scenario's method. */
export function measuringMethod(size: Size): string {
  const { changeCount, seconds } = windowOf(size);
  return (
    'Each tool starts when all of its objects exist. External Secrets goes first, and its stores and Vault roles are ready. Our ' +
    'writer starts while External Secrets runs, and has to create the Vault role of each namespace.\n\n' +
    `The rest of the measurement begins one interval after all Secrets exist, and lasts ${seconds} s. During its first interval, ${changeCount} ` +
    'random secrets change, evenly spaced. Time is measured from the request that writes a secret until a watch shows the value in ' +
    'the Secret. Requests are those in the audit log. Memory is the median of the private memory, without a container’s limit. ' +
    'CPU time and memory exclude what the tools cost Vault, the API server and the nodes. If the last row comes close to ' +
    '1000 ms/s for each core, the times show the machine’s limit, not a tool’s. ' +
    `Finally, each tool gets ${NEW_OBJECTS} new objects, one at a time, in namespaces that it already serves. Time is measured from the ` +
    'request that creates the object.'
  );
}

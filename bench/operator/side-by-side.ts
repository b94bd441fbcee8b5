/** Both tools copy the same secrets into real Secrets, at the same time. */
import { setTimeout as sleep } from 'node:timers/promises';
import { forEachAtOnce } from '../../test/support/for-each-at-once.ts';
import { startControlPlane } from '../../test/support/real/control-plane.ts';
import { startOpenBao } from '../../test/support/real/openbao.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { kvOn } from '../../test/support/setup.ts';
import type { Lab } from '../rig/lab.ts';
import { versionsOf } from '../rig/rig.ts';
import type { Scenario, Trial } from '../scenarios/scenario.ts';
import { watchCopies } from './copies.ts';
import { type Groups, measureTools } from './measure.ts';
import {
  type Change,
  createNamespace,
  REQUESTS_AT_ONCE,
  type Stage,
  secretsOf,
  TOOLS,
  type Tool,
  writeSecret,
} from './stage.ts';

export interface Size {
  readonly namespaces: number;
  readonly secretsEach: number;
  readonly intervalSeconds: number;
  /** For how many intervals the tools are measured. */
  readonly intervals: number;
}

type Installers = Readonly<Record<Tool, (stage: Stage) => Promise<Groups>>>;

const CHANGED_SHARE = 0.2;

export function sideBySide(
  size: Size,
  installers: Installers,
): Omit<Scenario, 'name' | 'title' | 'method' | 'figures'> {
  return {
    runs: 1,
    withoutFloor: true,
    runSeconds: windowOf(size).seconds,
    prepareSeconds: Math.round(
      40 + size.namespaces * size.secretsEach * 0.08 + size.intervalSeconds,
    ),
    require() {
      findBinary('external-secrets');
      findBinary('helm');
    },
    prepare: (lab) => prepare(lab, size, installers),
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

async function prepare(lab: Lab, size: Size, installers: Installers): Promise<Trial> {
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
  const deaths = () =>
    Object.values(groups)
      .flat()
      .map(({ died }) => died);
  // The tools take turns, because the first copies of one are enough to saturate a small machine.
  for (const tool of TOOLS) {
    Object.assign(groups, await installers[tool](stage));
    console.log(`  ${tool}: installed`);
    await Promise.race([copies.delaysOf(tool, first), ...deaths()]);
    console.log(`  ${tool}: all Secrets exist`);
  }
  // The Events and the garbage of the first copies don't count.
  await sleep(intervalSeconds * 1_000);

  const kept = undo.move();
  return {
    measure: () => Promise.race([measureTools(stage, copies, groups, windowOf(size)), ...deaths()]),
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

/** The last paragraph of a scenario's method. */
export function measuringMethod(size: Size): string {
  const { changeCount, seconds } = windowOf(size);
  return (
    `The measurement begins one interval after all Secrets exist, and lasts ${seconds} s. During its first interval, ${changeCount} ` +
    'random secrets change, evenly spaced. Time is measured from the request that writes a secret until a watch shows the value in ' +
    'the Secret. Requests are those in the audit log. Memory is the median of the private memory, without a container’s limit. ' +
    'CPU time and memory exclude what the tools cost Vault, the API server and the nodes. If the last row comes close to ' +
    '1000 ms/s for each core, the times show the machine’s limit, not a tool’s.'
  );
}

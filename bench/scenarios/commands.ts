import assert from 'node:assert/strict';
import { POOL_SIZE } from '../../src/cli/common/caller/pool.ts';
import { messageOf } from '../../src/shared/base/errors.ts';
import { type ControlPlane, startControlPlane } from '../../test/support/real/control-plane.ts';
import { CASES, type Case } from '../commands/cases.ts';
import { SIZES, type Size } from '../commands/inputs.ts';
import { type Cost, costOf } from '../commands/job.ts';
import { fillCluster, type Stage, stageFor } from '../commands/stage.ts';
import { COLUMNS } from '../report/command-line.ts';
import type { Figure, Values } from '../report/figure.ts';
import type { Subject } from '../subjects/subject.ts';
import { type Scenario, trialOn } from './scenario.ts';

const FAR_MS = 50;
const UNITS = { time: 's', cpu: 's', trips: 'trips' } as const;
type Quantity = keyof typeof UNITS;

interface Row extends Case {
  readonly label: string;
  readonly size: Size;
  readonly count: number;
  readonly delayMs: number;
}

const ROWS = CASES.flatMap((one) =>
  (typeof one.input === 'string' ? [SIZES.large] : Object.values(SIZES)).flatMap((size) =>
    delaysOf(one).map((delayMs): Row => {
      const { count, input } = inputOf(one, size);
      const distance = one.usesVault ? `, ${delayMs === 0 ? 'near' : 'far'}` : '';
      const label = `${one.command}, ${input}${distance} (${one.baseline})`;
      return { ...one, label, size, count, delayMs };
    }),
  ),
);

export const commands: Scenario = {
  name: 'commands',
  title: 'The commands and the init container',
  method:
    'Each is a plain process, timed from its start to its exit, and a wrong result fails the scenario. OpenBao has no ' +
    `TLS, and is behind a proxy that adds nothing (near) or ${FAR_MS} ms (far) to each request. The API server is always ` +
    'near. Round trips are the longest chain of requests to Vault in which each began after the previous one was ' +
    'answered. The baseline, named in parentheses, runs right after each case:\n\n' +
    '- **Agent** is OpenBao’s agent with `exit_after_auth`, which writes the same secrets to files. Beside a command, ' +
    'it has a token. Beside the init container, it authenticates with a service account.\n' +
    '- **Node** is a Node process that only prints a line.\n' +
    '- **Parsing** is a Node process that only parses the same YAML, with the same library.\n' +
    `- **Requests** is a Node process that reads one secret as often as the command has called Vault, ${POOL_SIZE} at a ` +
    'time. It can’t show that a command sends needless requests. For `uses` it lists the Deployments, and for ' +
    '`status` it gets the status.\n' +
    '- **Copying** is a Node process that reads each VaultSecret’s secret and creates a Secret, 32 at a time. It has ' +
    'an administrator’s tokens, and writes no status and no Event.\n\n' +
    'The init container uses its namespace’s role, and gets its push as soon as it listens. The template’s secrets are ' +
    'inside an `if`, whose condition reads one more. `convert` gets five ExternalSecrets for each namespace. ' +
    '`status` asks a stand-in for the leader, and the doctor runs with `--pre`. The script of `setup` finds Vault ' +
    'configured already. `apply` adds groups to that configuration, and leaves out Helm and the doctor. The writer starts on ' +
    'servers of its own, with five VaultSecrets in each namespace. It creates each namespace’s role, and is killed when all ' +
    'Secrets exist. This Vault sends no ' +
    '`X-Vault-Index`, so `cleanup` [follows each request with another](../src/cli/cleanup/README.md#duration).',
  figures: ROWS.flatMap(figuresOf),
  withoutFloor: true,
  runSeconds: 220,
  prepareSeconds: 20,
  async prepare() {
    const plane = await startControlPlane();
    return trialOn(
      plane,
      () => fillCluster(plane),
      (subject) => measure(plane, subject),
    );
  },
};

function delaysOf({ usesVault, isSlow }: Case): number[] {
  if (!usesVault) return [0];
  return isSlow ? [FAR_MS] : [0, FAR_MS];
}

function inputOf({ input }: Case, size: Size): { count: number; input: string } {
  if (typeof input === 'string') return { count: 1, input };
  const [count, noun] = [size[input[0]], input[1]];
  return { count, input: `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}` };
}

/** Without a delay, the order of requests is a matter of chance, so their round trips aren't counted. */
function quantitiesOf({ delayMs }: Row): Quantity[] {
  return delayMs === 0 ? ['time', 'cpu'] : ['time', 'cpu', 'trips'];
}

function idOf({ label }: Row, column: string): string {
  return `${label}: ${column}`;
}

function figuresOf(row: Row): Figure[] {
  const isHardest = row.size === SIZES.large && (row.delayMs > 0 || !row.usesVault);
  const figure = (column: string, unit: Figure['unit']): Figure => ({
    id: idOf(row, column),
    label: row.label,
    program: column,
    unit,
    ...(isHardest &&
      row.target?.[0] === column && { target: { kind: 'absolute', atMost: row.target[1] } }),
  });
  return quantitiesOf(row).flatMap((quantity): Figure[] => {
    const [ours, baseline, ratio] = COLUMNS[quantity];
    return [
      figure(ours, UNITS[quantity]),
      figure(baseline, UNITS[quantity]),
      {
        ...figure(ratio, 'times'),
        derive: (read) => read(idOf(row, ours)) / read(idOf(row, baseline)),
      },
    ];
  });
}

async function measure(plane: ControlPlane, { name, role, dist }: Subject): Promise<Values> {
  assert.ok(dist, `${name} has no commands`);
  const values: Record<string, number> = {};
  for (const [size, rows] of Map.groupBy(ROWS, (row) => row.size)) {
    await using undo = new AsyncDisposableStack();
    const stage = await stageFor({ size, dist, plane, undo });
    for (const row of rows) {
      const costs = await costsOf(stage, row).catch((cause: unknown): Cost[] => {
        const message = `${row.label}: ${messageOf(cause)}`;
        if (role === 'ours') throw new Error(message, { cause });
        // Another version may lack a command or a flag.
        console.log(`  ${name} has no figures for ${message.slice(0, 1_000)}`);
        return [];
      });
      for (const quantity of quantitiesOf(row)) {
        const [ours, baseline] = COLUMNS[quantity];
        values[idOf(row, ours)] = costs[0]?.[quantity] ?? Number.NaN;
        values[idOf(row, baseline)] = costs[1]?.[quantity] ?? Number.NaN;
      }
    }
  }
  return values;
}

async function costsOf(stage: Stage, { prepare, count, delayMs }: Row): Promise<Cost[]> {
  const [job, baseline] = await prepare(stage, count);
  const ours = await costOf(stage, job, delayMs);
  return [ours, await costOf(stage, baseline(ours), delayMs)];
}

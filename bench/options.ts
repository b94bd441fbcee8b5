import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { DEFAULT_INIT_PORT } from '../src/shared/wire/push.ts';
import { FULL_REPORT, LAST_RUN, README, SUMMARY } from './report/report-file.ts';

export interface Options {
  /** Names of the scenarios to run; empty means all. */
  readonly only: readonly string[];
  /** Of each scenario; undefined leaves it to them. */
  readonly runs: number | undefined;
  /** One short run of everything, to see that it works: its figures mean little. */
  readonly quick: boolean;
  /** Measures one of the two programs alone. */
  readonly subject: 'floor' | 'ours' | undefined;
  /** A built checkout of another version, which takes the place of the floor. */
  readonly beside: string | undefined;
  /** The port that pushes go to; another than the default reaches the pods as their annotation. */
  readonly initPort: number;
  /** The file that takes the report. */
  readonly out: string;
  /** The scenarios are measured in the way that the published pages describe. */
  readonly isFullLength: boolean;
}

export const USAGE = `Measures the controller and the init container on real servers, beside a floor.
Usage: tools/node bench/main.ts [OPTION ...]
A run on a clean commit also replaces its sections of ${FULL_REPORT} and ${SUMMARY},
and the figures in ${README}. With --runs, --quick, --subject or --beside, it does not.
  --only NAME,...   only these scenarios (peers, recovery, real-secrets, rotation, burst1000, closed1000, idle,
                    mix2000, mix20000, mix75000, mix150000, external-secrets-wide, external-secrets-deep,
                    admission, keep-alive, failover, failover-raft, init-cpu, grants, commands, quota)
  --runs N          runs of each scenario and program (default 3, or 1 of those that watch a steady state)
  --quick           one short run of each, to see that everything works
  --subject NAME    one program alone: floor or ours
  --beside FOLDER   compare with the version that is built in this checkout, instead of the floor
                    (init-cpu, commands, burst1000, quota, idle, admission and the mixes).
                    With --subject floor, only that version runs
  --init-port PORT  the port that pushes go to (default ${DEFAULT_INIT_PORT})
  --out FILE        the file for the report (default ${LAST_RUN})
  --help            this text`;

/** Why a command line cannot be understood. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/**
 * Reads the command line; undefined means that it asks for help.
 * @throws UsageError
 */
export function parseOptions(args: readonly string[]): Options | undefined {
  const values = readArguments(args);
  if (values.help === true) return undefined;
  const { quick = false, beside } = values;
  const subject = subjectOf(values.subject);
  const only = (values.only ?? []).flatMap((names) => names.split(',')).filter(Boolean);
  const runs = runsOf(values.runs, quick);
  return {
    only,
    runs,
    quick,
    subject,
    beside,
    initPort: wholeNumber(
      '--init-port',
      values['init-port'] ?? String(DEFAULT_INIT_PORT),
      1024,
      65_535,
    ),
    out: outOf(values.out),
    isFullLength: [runs, subject, beside].every((one) => one === undefined),
  };
}

function readArguments(args: readonly string[]) {
  try {
    const { values } = parseArgs({
      args: [...args],
      options: {
        only: { type: 'string', multiple: true },
        runs: { type: 'string' },
        quick: { type: 'boolean' },
        subject: { type: 'string' },
        beside: { type: 'string' },
        'init-port': { type: 'string' },
        out: { type: 'string' },
        help: { type: 'boolean' },
      },
    });
    return values;
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error), { cause: error });
  }
}

function runsOf(text: string | undefined, quick: boolean): number | undefined {
  if (text !== undefined) return wholeNumber('--runs', text, 1, 99);
  return quick ? 1 : undefined;
}

function outOf(file = LAST_RUN): string {
  if ([FULL_REPORT, SUMMARY, README].every((page) => resolve(page) !== resolve(file))) return file;
  throw new UsageError(
    `--out cannot name ${file}: only a full-length run on a clean commit writes that page`,
  );
}

function subjectOf(text: string | undefined): Options['subject'] {
  if (text === undefined || text === 'floor' || text === 'ours') return text;
  throw new UsageError(`--subject takes floor or ours, not ${text}`);
}

function wholeNumber(option: string, text: string, least: number, most: number): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= least && value <= most) return value;
  throw new UsageError(`${option} takes a whole number from ${least} to ${most}, not ${text}`);
}

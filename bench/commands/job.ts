import { execute } from '../../test/support/execute.ts';
import type { DistantVault, Traffic } from './distant-vault.ts';
import type { Stage } from './stage.ts';

/** A process that is timed from its start to its exit, which must be with 0. */
export interface Job {
  readonly command: readonly string[];
  /** Besides those of an administrator. */
  readonly variables?: NodeJS.ProcessEnv;
  /** If it uses another Vault than the stage's. */
  readonly proxy?: DistantVault;
  /** Runs while the process does. The signal says that it has ended. */
  readonly meanwhile?: (signal: AbortSignal) => Promise<void>;
  /** Throws unless the process has done all of its work. */
  readonly verify: (stdout: string) => void;
}

/** Our job, and the baseline's, which can depend on what ours has sent to Vault. */
export type Pair = readonly [ours: Job, baseline: (traffic: Traffic) => Job];

export interface Cost extends Traffic {
  /** Both in seconds. CPU time includes that of child processes. */
  readonly time: number;
  readonly cpu: number;
}

/** Node can't tell the CPU time of a process that has ended. */
const TIMED = ['-c', 'TIMEFORMAT="\n%3R %3U %3S"; time "$@"', 'bash'];

/** @throws Error if the process fails, or its result is wrong */
export async function costOf(stage: Stage, job: Job, delayMs: number): Promise<Cost> {
  const { administrator } = stage;
  const proxy = job.proxy ?? stage.proxy;
  const env = { ...administrator.environment, ...job.variables };
  const ended = new AbortController();
  proxy.moveTo(delayMs);
  const [{ stdout, stderr }] = await Promise.all([
    execute('bash', [...TIMED, ...job.command], { env, cwd: administrator.folder.path }).finally(
      () => ended.abort(),
    ),
    job.meanwhile?.(ended.signal),
  ]);
  const [, time, user, system] = /(\S+) (\S+) (\S+)\n$/.exec(stderr) ?? [];
  try {
    job.verify(stdout);
  } catch (cause) {
    throw new Error(`the result after ${time} s is wrong: ${String(cause)}`, { cause });
  }
  return { time: Number(time), cpu: Number(user) + Number(system), ...proxy.traffic() };
}

import { readFileSync } from 'node:fs';

/**
 * The private memory of a process, in units of 10^6 bytes. It leaves out the pages of files, which processes share.
 * @throws when there is no such process
 */
export function privateMbOf(pid: number): number {
  const text = readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8');
  const kibibytes = /^Anonymous:\s+(\d+) kB$/m.exec(text)?.[1];
  if (kibibytes === undefined) throw new Error('/proc/PID/smaps_rollup has no Anonymous');
  return (Number(kibibytes) * 1024) / 1e6;
}

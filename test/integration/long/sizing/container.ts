import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { every, systemClock } from '../../../../src/shared/base/clock.ts';
import { atEnd } from '../../../support/real/process/at-end.ts';
import { dyingWithUs } from '../../../support/real/process/dying-with-us.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

export const MIB = 2 ** 20;
const SAMPLE_EVERY_MS = 50;
/** A stall reads hundreds of MiB again each second. */
const MAX_REFAULTED_MIB = 50;
const TOP = '/sys/fs/cgroup';
const PAGE_BYTES = Number(execFileSync('getconf', ['PAGESIZE']));

/** The names in cgroup version 2, or else in version 1. */
const NAMES = existsSync(join(TOP, 'cgroup.controllers'))
  ? {
      root: TOP,
      limit: 'memory.max',
      swap: 'memory.swap.max',
      anonymous: 'anon',
      mapped: 'file_mapped',
    }
  : {
      root: join(TOP, 'memory'),
      limit: 'memory.limit_in_bytes',
      swap: 'memory.swappiness',
      anonymous: 'rss',
      mapped: 'mapped_file',
    };

/** In MiB. */
interface MemoryFigures {
  /** The peak of the memory that the kernel can't reclaim. */
  readonly anonymous: number;
  /** The peak of the mapped files, which are mostly Node's binary. */
  readonly mapped: number;
  /** What the kernel has evicted and then had to read again. A shortage of CPU doesn't raise this figure. */
  readonly refaulted: number;
}

/**
 * A cgroup with a memory limit and without swap. Creating one requires root.
 *
 * The kernel charges a file's page to the cgroup that reads it first. So the container has its own copy of Node, which
 * isn't in the page cache yet, as on a node that has just started.
 */
export class Container implements Disposable {
  readonly #scratch = new ScratchFolder('sizing');
  readonly #cgroup = join(NAMES.root, basename(this.#scratch.path));
  readonly #node = this.#scratch.file('node');
  readonly #peaks = { anonymous: 0, mapped: 0 };
  readonly #sampling: Disposable;

  constructor(limitMib: number) {
    const copy = [`if=${process.execPath}`, `of=${this.#node}`, 'bs=1M', 'conv=fsync'];
    writeFileSync(this.#node, '', { mode: 0o755 });
    execFileSync('dd', [...copy, 'status=none']);
    execFileSync('dd', [`if=${this.#node}`, 'iflag=nocache', 'count=0', 'status=none']);
    mkdirSync(this.#cgroup);
    atEnd(() => this[Symbol.dispose]());
    writeFileSync(this.#file(NAMES.limit), String(limitMib * MIB));
    if (existsSync(this.#file(NAMES.swap))) writeFileSync(this.#file(NAMES.swap), '0');
    this.#sampling = every(systemClock, SAMPLE_EVERY_MS, () => this.#sample());
  }

  /** The command that runs the container's Node inside it. */
  node(args: readonly string[]): { command: string; args: string[] } {
    const enter = ['-c', 'echo $$ > "$0" && exec "$@"', this.#file('cgroup.procs')];
    return { command: '/bin/sh', args: [...enter, ...dyingWithUs(), this.#node, ...args] };
  }

  figures(): MemoryFigures {
    const { anonymous, mapped } = this.#peaks;
    assert.ok(
      mapped > 10 * MIB,
      "Node's binary isn't charged: set TMPDIR to a directory on a disk",
    );
    return {
      anonymous: Math.round(anonymous / MIB),
      mapped: Math.round(mapped / MIB),
      refaulted: this.#refaultedMib(),
    };
  }

  /** Kills what still runs in it. */
  [Symbol.dispose](): void {
    this.#sampling[Symbol.dispose]();
    // A cgroup stays busy until its processes have exited.
    const remove =
      'while [ -d "$0" ] && ! rmdir "$0"; do xargs -r kill -9 < "$0/cgroup.procs"; done';
    spawnSync('sh', ['-c', remove, this.#cgroup], { timeout: 10_000 });
    this.#scratch.remove();
  }

  /** Fails the test as soon as the container stalls, because a stall can last until the test times out. */
  #sample(): void {
    for (const kind of ['anonymous', 'mapped'] as const)
      this.#peaks[kind] = Math.max(this.#peaks[kind], this.#counter(NAMES[kind]));
    if (this.#refaultedMib() <= MAX_REFAULTED_MIB) return;
    const figures = JSON.stringify(this.figures());
    this[Symbol.dispose]();
    assert.fail(`the kernel keeps evicting Node's binary: ${figures}`);
  }

  #refaultedMib(): number {
    return Math.round((this.#counter('workingset_refault_file') * PAGE_BYTES) / MIB);
  }

  #counter(name: string): number {
    const counters = readFileSync(this.#file('memory.stat'), 'utf8');
    return Number(new RegExp(`^${name} (\\d+)`, 'm').exec(counters)?.[1]);
  }

  #file(name: string): string {
    return join(this.#cgroup, name);
  }
}

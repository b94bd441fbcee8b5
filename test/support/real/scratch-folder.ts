import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { atEnd } from './process/at-end.ts';

const folders = new Set<ScratchFolder>();

atEnd(() => {
  for (const folder of folders) folder.remove();
});

/** A temporary folder that is removed when the process ends, unless it is kept. */
export class ScratchFolder {
  readonly path: string;

  constructor(name: string) {
    this.path = mkdtempSync(join(tmpdir(), `kubernetes-vault-${name}-`));
    folders.add(this);
  }

  /** The path of a file in it. */
  file(name: string): string {
    return join(this.path, name);
  }

  /** Writes a file in it, and returns the file's path. */
  write(name: string, text: string): string {
    return replaceFile(this.file(name), text);
  }

  /** Keeps it, so that a person can look at it. */
  keep(): void {
    folders.delete(this);
  }

  remove(): void {
    folders.delete(this);
    // A server that was just killed may still be writing.
    rmSync(this.path, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** Writes a file in one step, like a kubelet, so that no program reads half of it. Returns its path. */
export function replaceFile(path: string, text: string): string {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.next`, text, { mode: 0o600 });
  renameSync(`${path}.next`, path);
  return path;
}

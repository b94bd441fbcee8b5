/**
 * Keeps containers from starting with a secret that no longer works. The kubelet restarts an app without asking the
 * sidecar, but it can't create a container whose file of variables is missing. A running app doesn't need that file.
 */
import { rmSync } from 'node:fs';
import type { Cancel } from '../../../shared/base/clock.ts';
import { rewriteOrWarn } from '../../credential/credential-files.ts';
import { modifyFile } from './file-operations.ts';
import type { RenderedFile } from './render.ts';
import { envFilePaths, type VolumeDeps, writeFiles } from './write-files.ts';

export class AppGate {
  readonly #deps: VolumeDeps;
  #isClosed = false;
  /** The files that this process has written last. */
  #files: readonly RenderedFile[] | undefined;
  #cancelTimer: Cancel | undefined;

  constructor(deps: VolumeDeps) {
    this.#deps = deps;
  }

  get hasWritten(): boolean {
    return this.#files !== undefined;
  }

  /**
   * Brings the pod's files up to date without opening the gate, and returns whether existing files were replaced.
   * @throws InitError
   */
  write(files: readonly RenderedFile[]): boolean {
    const hasReplaced = writeFiles(this.#deps, files, this.#isClosed);
    this.#files = files;
    return hasReplaced;
  }

  /** @param time when the first of the secrets in the files stops working */
  keepOpenUntil(time: number): void {
    const { clock, log } = this.#deps;
    this.#cancelTimer?.();
    if (time <= clock.now()) return this.#close();
    if (time < Infinity) this.#cancelTimer = clock.callAt(time, () => this.#close());
    const files = this.#files;
    if (!this.#isClosed || files === undefined) return;
    rewriteOrWarn(log, "could not restore the app's variables, so it cannot restart", () => {
      writeFiles(this.#deps, files);
      this.#isClosed = false;
    });
  }

  #close(): void {
    const { log } = this.#deps;
    this.#isClosed = true;
    rewriteOrWarn(log, 'could not keep the app from restarting with an expired secret', () => {
      for (const path of envFilePaths(this.#deps))
        modifyFile(path, () => rmSync(path, { force: true }));
    });
  }
}

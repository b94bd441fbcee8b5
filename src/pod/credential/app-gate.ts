/**
 * Keeps the apps from starting with a token or a secret that no longer works. The kubelet restarts an app without asking
 * the sidecar, but it can't create a container whose subPath is a dangling link. A running app is not affected.
 *
 * So each app mounts `gate/token` from STATE_PATH, which is a link to `gate/secrets`, which is a link to an empty folder.
 * Either link can be broken without regard to the other.
 */
import { join } from 'node:path';
import type { Cancel, Clock } from '../../shared/base/clock.ts';
import { messageOf } from '../../shared/base/errors.ts';
import type { StateFileDeps } from './state-file.ts';

const TARGETS = { token: 'secrets', secrets: 'empty' } as const;
const BROKEN = 'not-valid/at-present';

type Link = keyof typeof TARGETS;

/** One of the two links. Without STATE_PATH, it does nothing. */
export class AppGate {
  /** When this process broke the link, or Infinity if the link may be whole. */
  closedSince = Infinity;
  readonly #deps: StateFileDeps & { readonly clock: Clock };
  readonly #link: Link;
  /** Undefined until this process has set the link. */
  #isOpen: boolean | undefined;
  #cancelTimer: Cancel | undefined;

  constructor(deps: StateFileDeps & { readonly clock: Clock }, link: Link) {
    this.#deps = deps;
    this.#link = link;
  }

  /** In a new pod, closes the gate until the token's link is opened. It leaves the links of an earlier run alone. */
  create(): void {
    const { files } = this.#deps;
    this.#inFolder('could not prepare STATE_PATH for blocking the start of the app', (folder) => {
      const existing = files.list(folder);
      if (!existing.includes('token')) this.#point(folder, 'token', BROKEN);
      if (!existing.includes('secrets')) this.#point(folder, 'secrets', TARGETS.secrets);
    });
  }

  /** @param time when the token, or the first of the secrets, stops working */
  keepOpenUntil(time: number): void {
    const { clock } = this.#deps;
    const isOpen = time > clock.now();
    this.#cancelTimer?.();
    if (isOpen && time < Infinity) this.#cancelTimer = clock.callAt(time, () => this.#set(false));
    this.#set(isOpen);
  }

  #set(isOpen: boolean): void {
    if (isOpen === this.#isOpen) return;
    const warning = isOpen
      ? 'could not write to STATE_PATH, so the app cannot start'
      : 'could not write to STATE_PATH, so the app may restart with an expired secret';
    this.#inFolder(warning, (folder) => {
      this.#point(folder, this.#link, isOpen ? TARGETS[this.#link] : BROKEN);
      this.#isOpen = isOpen;
      this.closedSince = isOpen ? Infinity : this.#deps.clock.now();
    });
  }

  #point(folder: string, link: Link, target: string): void {
    const { files } = this.#deps;
    const path = join(folder, link);
    files.makeFolder(join(folder, TARGETS.secrets));
    files.remove(`${path}.new`);
    files.symlink(target, `${path}.new`);
    files.rename(`${path}.new`, path);
  }

  #inFolder(warning: string, action: (folder: string) => void): void {
    const { settings, log } = this.#deps;
    try {
      if (settings.statePath !== undefined) action(join(settings.statePath, 'gate'));
    } catch (error) {
      log.warn({ reason: messageOf(error) }, warning);
    }
  }
}

/** What the doctor writes to standard error before its report. */
import { type Clock, every } from '../../shared/base/clock.ts';
import type { VaultPace } from './vault/pace.ts';

const ERASE_LINE = '\r\u001b[K';
const REDRAW_MS = 1_000;

interface ProgressOutput {
  readonly complain: (text: string) => void;
  /** Whether standard error is a terminal on which a line can be redrawn. */
  readonly showsProgress: boolean;
}

export interface Progress extends Disposable {
  /** Writes a line that stays, with or without a terminal. */
  readonly note: (line: string) => void;
}

/** On a terminal, one line shows what the doctor is waiting for, until the result is disposed of. */
export function startProgress(
  vault: Pick<VaultPace, 'isWaiting' | 'responses'> | undefined,
  clock: Clock,
  { complain, showsProgress }: ProgressOutput,
): Progress {
  const startedAt = clock.now();
  let isDrawn = false;
  const erase = () => {
    if (isDrawn) complain(ERASE_LINE);
    isDrawn = false;
  };
  const draw = () => {
    const seconds = Math.round((clock.now() - startedAt) / 1_000);
    const waiting = vault?.isWaiting
      ? `, waiting for Vault (responses so far: ${vault.responses})`
      : '';
    complain(`${ERASE_LINE}Checking for ${seconds}s${waiting}`);
    isDrawn = true;
  };
  const timer = showsProgress ? every(clock, REDRAW_MS, draw) : undefined;
  return {
    note(line) {
      erase();
      complain(`kubernetes-vault: ${line}\n`);
    },
    [Symbol.dispose]() {
      timer?.[Symbol.dispose]();
      erase();
    },
  };
}

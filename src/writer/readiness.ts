/** When the writer's pod is ready, which ends `helm --wait` and stops the old writer. Each rule returns why it isn't. */
import type { EntryKeeper } from './entry-keeper.ts';

const MAX_NAMES = 10;
/** Enough for the longest list, and well within Helm's timeout. Entries that take longer are in a namespace that hangs. */
const FIRST_ROUND_MS = 120_000;

/** By default, each Secret must have been made from its entry. */
export function whyUnready(keepers: readonly EntryKeeper[]): string | undefined {
  const names = keepers.flatMap((keeper) => keeper.unwritten());
  if (names.length === 0) return undefined;
  const more = names.length > MAX_NAMES ? ` and ${names.length - MAX_NAMES} more` : '';
  return `not written yet: ${names.slice(0, MAX_NAMES).join(', ')}${more}`;
}

/** A shared writer must have tried each entry, and shown that it can both read Vault and write a Secret. */
export function whySharedUnready(
  keepers: readonly EntryKeeper[],
  runningMs: number,
): string | undefined {
  const all = keepers.map(({ progress }) => progress);
  const untried = all.filter(({ isTried }) => !isTried).length;
  if (untried > 0 && runningMs < FIRST_ROUND_MS)
    return `not tried yet: ${untried} of ${all.length} entries`;
  const written = all.filter(({ hasWritten }) => hasWritten);
  // Constants and certificates that are not due are written without Vault, so they say nothing about the token.
  const canRead =
    written.some(({ vault }) => vault === 'read') || !all.some(({ vault }) => vault === 'failed');
  if (all.length === 0 || (written.length > 0 && canRead)) return undefined;
  return "no Secret has been written from Vault yet: see the writer's log";
}

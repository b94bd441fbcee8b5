/** Checks the administrator's token first, so that a missing permission doesn't leave a change half made. */
import { elements } from '../../../shared/base/json.ts';
import { vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { allows, capabilityBatches } from '../../../shared/vault/token.ts';
import type { AdminSession } from './admin-session.ts';

export type Permission = readonly [path: string, ...capabilities: string[]];

const LOOKUP = 'sys/capabilities-self';

/** Returns an indented rule for each path on which the token lacks a capability. */
export async function missingPermissions(
  vault: AdminSession,
  required: readonly Permission[],
): Promise<string[]> {
  const held = new Map<string, unknown>();
  try {
    await vault.forEach('checking permissions', capabilityBatches(required), async (batch) => {
      const answer = await vault.write(LOOKUP, { paths: batch.map(([path]) => path) });
      for (const [path] of batch) held.set(path, answer[path]);
    });
  } catch (error) {
    if (vaultFailure(error).kind !== 'denied') throw error;
    return [ruleFor([LOOKUP, 'update'])];
  }
  return required
    .filter(
      ([path, ...all]) => !all.every((one) => allows(elements(held.get(path)).map(String), one)),
    )
    .map(ruleFor);
}

function ruleFor([path, ...capabilities]: Permission): string {
  return `  path "${path}" { capabilities = ["${capabilities.join('", "')}"] }`;
}

/** Every change to Vault or to a file is made here. A run that is interrupted leaves a state that the next run completes. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../../shared/base/errors.ts';
import { vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import type { namesInVault } from '../access/plan.ts';
import type { AdminSession } from '../caller/admin-session.ts';
import type { Change, PolicyChange, Step } from './change.ts';
import { discoverKeys } from './discovery.ts';
import { withAccessors } from './policies.ts';
import { Stop } from './refusal.ts';
import { type AuthMounts, policyPath, policyTextIn, readAuthMounts } from './vault-state.ts';

interface Target {
  readonly session: AdminSession;
  readonly names: ReturnType<typeof namesInVault>;
  readonly directory: string;
  readonly progress: (line: string) => void;
}

/** @throws Stop */
export async function makeChanges(steps: readonly Step[], target: Target): Promise<void> {
  const { session } = target;
  for (const step of steps) {
    const hasPolicies = step.some(({ kind }) => kind === 'change-policy');
    if (hasPolicies) await session.catchUp();
    const mounts = hasPolicies ? await readAccessors(target) : new Map();
    await session.forEach('changing Vault', step, async (change) => {
      try {
        await make(change, mounts, target);
      } catch (error) {
        if (error instanceof Stop) throw error;
        throw new Stop(
          `Failed to ${change.summary}`,
          `  ${messageOf(error)}`,
          'The earlier changes were made. Remove the cause, and run the same command again.',
        );
      }
    });
  }
}

/** A policy with a placeholder in place of an accessor would lock every pod out. */
async function readAccessors({ session, names }: Target): Promise<AuthMounts> {
  const mounts = await readAuthMounts(session);
  if (mounts.has(names.accounts) && mounts.has(names.pods)) return mounts;
  throw new Stop(
    `Vault doesn't list auth/${names.accounts} and auth/${names.pods} yet. Run the same command again.`,
  );
}

async function make(change: Change, mounts: AuthMounts, target: Target): Promise<unknown> {
  const { session, directory } = target;
  switch (change.kind) {
    case 'enable':
      return await session.write(`sys/auth/${change.mount}`, change.body);
    case 'disable':
      return await disableMount(change.mount, target);
    case 'write':
      return await session.write(change.path, change.body);
    case 'delete':
      return await session.delete(change.path);
    case 'change-policy':
      return await changePolicy(change, mounts, target);
    case 'discover-keys':
      return await discoverKeys(change, session, target.progress);
    case 'write-file':
      return writeFileSync(join(directory, change.file), change.text);
    case 'delete-file':
      return rmSync(join(directory, change.file));
  }
}

/** OpenBao resets these settings of a policy unless a write repeats them. */
const POLICY_SETTINGS = [
  'cas_required',
  'expiration',
  'allow_wildcards_in_identity_templates',
  'allow_slashes_in_identity_templates',
];

async function changePolicy(
  { name, before, after }: PolicyChange,
  mounts: AuthMounts,
  { session, names }: Target,
): Promise<unknown> {
  const path = policyPath(name);
  const stored = await session.read(path);
  if (policyTextIn(stored) !== before) {
    throw new Stop(
      `Someone has changed the policy ${name} during this run, so the run has left that policy alone.`,
      'The earlier changes were made. Run the same command again.',
    );
  }
  if (after === undefined) return await session.delete(path);
  return await session.write(path, {
    ...Object.fromEntries(POLICY_SETTINGS.map((setting) => [setting, stored?.[setting]])),
    // Only OpenBao has versions of policies. With them, not even a change since the read above is lost.
    cas: stored?.['version'],
    policy: withAccessors(after, mounts, names),
  });
}

const DISABLE_MS = 3_600_000;
const DISABLE_ATTEMPTS = 10;

/**
 * Vault deletes the roles one by one, and thousands can take minutes. If the server's own time limit ends the request,
 * the next attempt continues with the rest.
 */
async function disableMount(mount: string, { session, progress }: Target): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await session.delete(`sys/auth/${mount}`, { deadlineMs: DISABLE_MS });
    } catch (error) {
      const isUnfinished = /context (?:deadline exceeded|canceled)/.test(
        vaultFailure(error).detail,
      );
      if (!isUnfinished || attempt === DISABLE_ATTEMPTS) throw error;
      progress(`Vault has not finished deleting auth/${mount} yet`);
    }
  }
}

/** Every change to Vault or to a file is made here. A run that is interrupted leaves a state that the next run completes. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../../shared/base/errors.ts';
import type { Fields } from '../../../shared/base/json.ts';
import { isVaultError, vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import type { namesInVault } from '../access/plan.ts';
import type { AdminSession } from '../caller/admin-session.ts';
import type { Change, Discovery, Step } from './change.ts';
import { withAccessors } from './policies.ts';
import { Refusal, Stop } from './refusal.ts';
import { type AuthMounts, ignoreDenial, policyPath, readAuthMounts } from './vault-state.ts';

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
    const hasPolicies = step.some(({ kind }) => kind === 'write-policy');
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
  const { session, names, directory } = target;
  switch (change.kind) {
    case 'enable':
      return await session.write(`sys/auth/${change.mount}`, change.body);
    case 'disable':
      return await disableMount(change.mount, target);
    case 'write':
      return await session.write(change.path, change.body);
    case 'delete':
      return await session.delete(change.path);
    case 'write-policy':
      return await session.write(policyPath(change.name), {
        policy: withAccessors(change.text, mounts, names),
      });
    case 'discover-keys':
      return await discoverKeys(change, target);
    case 'write-file':
      return writeFileSync(join(directory, change.file), change.text);
    case 'delete-file':
      return rmSync(join(directory, change.file));
  }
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

/** Vault waits for an issuer behind a firewall until its own request times out. */
const DISCOVERY = { deadlineMs: 20_000 };
/** A token without claims, and with a signature that no key has made. */
const EMPTY_TOKEN = 'eyJhbGciOiJSUzI1NiJ9.e30.AAAA';

async function discoverKeys(discovery: Discovery, target: Target): Promise<void> {
  const { session, names, progress } = target;
  const { issuer, body, fallback, previous } = discovery;
  const config = `auth/${names.accounts}/config`;
  progress(`checking that Vault can fetch the cluster's keys from ${issuer}`);
  const written = await session.write(config, body, DISCOVERY).catch(vaultFailure);
  if (!isVaultError(written) && (await hasFetchedKeys(target))) return;
  if (fallback) {
    await session.write(config, fallback);
    progress(
      `warning: Vault cannot fetch the keys from ${issuer}, so it keeps a copy. No pod can start after the cluster rotates them`,
    );
    return;
  }
  const lines = [
    `Vault cannot fetch the cluster's signing keys from ${issuer}. Vault's log has the cause.`,
    'Let Vault reach that address. With a copy of the keys instead, no pod can start after the cluster rotates them, as EKS and GKE do by themselves.',
    'If you do mean to use a copy, write this in the access file: copy-keys: true',
  ];
  if (await undoDiscovery(previous, target)) throw new Refusal(...lines);
  throw new Stop(
    ...lines,
    `Only the mount auth/${names.accounts} has changed. The next run uses it.`,
  );
}

/** Vault fetches the keys only at a login. If it finds the signature of the empty token wrong, it has got them. */
async function hasFetchedKeys({ session, names }: Target): Promise<boolean> {
  const login = { role: 'role-id', jwt: EMPTY_TOKEN };
  const answer = await session
    .write(`auth/${names.accounts}/login`, login, DISCOVERY)
    .catch(vaultFailure);
  return isVaultError(answer) && answer.reason === 'wrong-signature';
}

/** Returns false if the token may not remove the mount that this run has enabled. */
async function undoDiscovery(
  previous: Fields | undefined,
  { session, names }: Target,
): Promise<boolean> {
  if (previous === undefined)
    return (
      (await session.delete(`sys/auth/${names.accounts}`).then(() => true, ignoreDenial)) ?? false
    );
  // Vault rejects an empty configuration, and a discovery that it can't check.
  const restored = await session
    .write(`auth/${names.accounts}/config`, previous, DISCOVERY)
    .catch(vaultFailure);
  return !isVaultError(restored);
}

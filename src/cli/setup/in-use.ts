/**
 * Whether controllers or pods still use the mounts that a removal would delete. The script knows the cluster only as it
 * was when the script was printed, so Vault's tokens have to show what has happened since.
 */
import { time } from '../../shared/base/json.ts';
import { vaultFailure } from '../../shared/vault/client/vault-error.ts';
import { namesInVault, type SetupPlan } from '../common/access/plan.ts';
import type { AdminSession } from '../common/caller/admin-session.ts';
import { namesRisk, Refusal } from '../common/configure/refusal.ts';
import type { Run } from '../common/configure/situation.ts';
import { ignoreDenial } from '../common/configure/vault-state.ts';

/** The path that lists the leases of a mount's tokens. */
export function tokensOf(mount: string): string {
  return `sys/leases/lookup/auth/${mount}/login`;
}

export async function findUse(
  session: AdminSession,
  plan: SetupPlan,
  run: Run,
): Promise<{ refusal: Refusal | undefined; warnings: string[] }> {
  const { accounts, pods } = namesInVault(plan.cluster.name);
  const ofPods = (await session.list(tokensOf(pods))).keys.length;
  const ofControllers = await countLiveTokens(session, accounts, plan.uninstalledAt).catch(
    ignoreDenial,
  );
  const refusal =
    stillInstalled(plan, run) ??
    (ofPods > 0 ? tokensRemain(pods, ofPods, run) : undefined) ??
    (ofControllers ? controllersRemain(accounts, ofControllers, run) : undefined);
  const warnings = [
    "Warning: your token cannot see the controllers' tokens, so controllers that were installed after this script was printed go unnoticed. It needs the policy default, and:",
    `  path "${tokensOf(accounts)}/*" { capabilities = ["list", "sudo"] }`,
  ];
  return { refusal, warnings: ofControllers === undefined ? warnings : [] };
}

/**
 * The token of a controller that has ended lasts for up to an hour. So only a token counts that was issued or renewed
 * after the cluster was seen without controllers. If that was never seen, each one counts.
 */
async function countLiveTokens(
  session: AdminSession,
  mount: string,
  uninstalledAt = 0,
): Promise<number> {
  const { keys } = await session.list(tokensOf(mount));
  let count = 0;
  await session.forEach("looking up the controllers' tokens", keys, async (key) => {
    const lease = await session
      .write('sys/leases/lookup', { lease_id: `auth/${mount}/login/${key}` })
      .catch(ignoreEndedLease);
    const usedAt = time(lease?.['last_renewal']) ?? time(lease?.['issue_time']) ?? 0;
    if (usedAt > uninstalledAt) count += 1;
  });
  return count;
}

function ignoreEndedLease(error: unknown): undefined {
  if (vaultFailure(error).status !== 400) throw error;
  return undefined;
}

function stillInstalled({ installed, cluster }: SetupPlan, run: Run): Refusal | undefined {
  const usesOtherVault = namesRisk(run.asGiven, 'vault');
  if (installed?.cluster !== cluster.name || usesOtherVault) return undefined;
  return new Refusal(
    `When this script was printed, the controllers were still installed in the namespace ${installed.namespace}. Without these mounts, no new pod would get its secrets.`,
    'Uninstall the chart (docs/how-to/upgrading.md#uninstall), and then print the script again.',
    `If those controllers use another Vault, run: ${run.thisRun} --as-given=vault`,
  );
}

function controllersRemain(accounts: string, count: number, { vaultCli }: Run): Refusal {
  return new Refusal(
    `Some controllers, or pods with a role of yours, still have tokens of auth/${accounts}: ${count}.`,
    'Uninstall the chart (docs/how-to/upgrading.md#uninstall), and then print the script again.',
    'If the cluster is gone or uses another Vault, wait an hour until the tokens have expired. To end all of them now:',
    `  ${vaultCli} lease revoke -prefix -sync auth/${accounts}/login`,
  );
}

function tokensRemain(pods: string, count: number, { vaultCli }: Run): Refusal {
  return new Refusal(
    `Some pods still have tokens of auth/${pods}: ${count}.`,
    'Removing the mount would end them, together with their database users and other leases. Stop those pods first.',
    'Vault revokes a token even if it fails to drop its users (docs/how-to/leaked-secret.md#if-a-revocation-fails).',
    'The token of a pod or writer that is gone expires within a day. To end all of them now:',
    `  ${vaultCli} lease revoke -prefix -sync auth/${pods}/login`,
  );
}

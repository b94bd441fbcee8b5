/** Finds the paths of the access file's `secrets` at which nothing is stored. It never reads a value. */
import { basename, dirname } from 'node:path/posix';
import { fields, time } from '../../../shared/base/json.ts';
import { splitKvPath } from '../access/grant-policies.ts';
import { requiredPaths } from '../access/secret-sources.ts';
import { shortPath } from '../access/writer-policy.ts';
import type { AdminSession } from '../caller/admin-session.ts';
import { engineOf, kvPath } from './engines.ts';
import { pathOf, rulesIn } from './policy-text.ts';
import { listed, Refusal } from './refusal.ts';
import type { Situation } from './situation.ts';
import { ignoreDenial } from './vault-state.ts';

/**
 * Refuses only a path that is new, so that a deleted secret never keeps anyone from revoking a grant.
 * @returns the lines of a message about the other paths, if there are any
 * @throws Refusal
 */
export async function requireStored(
  situation: Situation,
  session: AdminSession,
): Promise<string[]> {
  const { plan, names, vault, run } = situation;
  const all = Object.entries(plan.secrets ?? {}).flatMap(([key, secret]) =>
    requiredPaths(key, secret)
      .filter((path) => !splitKvPath(plan, path)?.name.match(/^(?:metadata|subkeys)\//))
      .map((path) => ({ key, path: shortPath({ ...plan, engines: versionsIn(situation) }, path) })),
  );
  const absent = new Set<string>();
  const paths = [...new Set(all.map(({ path }) => path))];
  await session.forEach('looking for the secrets', paths, async (path) => {
    if (await isAbsent(situation, session, path).catch(ignoreDenial)) absent.add(path);
  });
  const message = (some: typeof all) => [
    'Vault has no secret at these paths of "secrets" in the access file:',
    ...listed(some.map(({ key, path }) => `${key}: ${path}`)),
    `Correct the path, or store the secret: ${run.vaultCli} kv put ${some[0]?.path} FIELD=VALUE`,
  ];
  const known = rulesIn(vault.policies.get(names.writer)).map((rule) =>
    kvPath(vault.engines, pathOf(rule)),
  );
  const missing = all.filter(({ path }) => absent.has(path));
  const added = missing.filter(({ path }) => !known.includes(path));
  if (added.length > 0) throw new Refusal(...message(added));
  return missing.length > 0 ? message(missing) : [];
}

/** The plan doesn't have the version of the engine `kv`. */
function versionsIn({ vault }: Situation): Record<string, 1 | 2> {
  const engines = [...vault.engines.values()];
  return Object.fromEntries(
    engines.flatMap(({ mount, kvVersion }) => (kvVersion ? [[mount, kvVersion]] : [])),
  );
}

/** Only a KV engine can tell. */
async function isAbsent(
  { plan, vault }: Situation,
  session: AdminSession,
  path: string,
): Promise<boolean> {
  const { mount = '', kvVersion } = engineOf(vault.engines, path) ?? {};
  if (kvVersion === undefined) return false;
  if (kvVersion === 1) return !(await session.list(dirname(path))).keys.includes(basename(path));
  const metadata = await session.read(`${mount}/metadata${path.slice(mount.length)}`);
  const current = fields(metadata?.['versions'])[String(metadata?.['current_version'])];
  if (current === undefined) return true;
  const { destroyed, deletion_time: deletedAt } = fields(current);
  // The deletion may only be scheduled.
  return destroyed === true || (time(deletedAt) ?? Infinity) <= (time(plan.madeAt) ?? 0);
}

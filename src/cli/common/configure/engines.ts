/** The secrets engines must be what the policies assume. They are never changed. */
import { type Fields, fields } from '../../../shared/base/json.ts';
import { splitKvPath } from '../access/grant-policies.ts';
import { pathFlaw, withShortPaths } from '../access/options/rules.ts';
import type { SetupPlan } from '../access/plan.ts';
import { pathsOfSecrets } from '../access/secret-sources.ts';
import { Refusal } from './refusal.ts';

interface Engine {
  readonly mount: string;
  /** Undefined for another kind of engine. */
  readonly kvVersion: 1 | 2 | undefined;
}

/** By their mounts, without the final slash. */
export type Engines = ReadonlyMap<string, Engine>;

/** @param mounts the data of sys/mounts */
export function enginesIn(mounts: Fields): Engines {
  return new Map(
    Object.entries(mounts).map(([path, value]) => {
      const { type, options } = fields(value);
      const version = fields(options)['version'] === '2' ? 2 : 1;
      const mount = path.slice(0, -1);
      return [
        mount,
        { mount, kvVersion: type === 'kv' || type === 'generic' ? version : undefined },
      ];
    }),
  );
}

/** Vault has no mount inside another, so at most one holds a path. */
export function engineOf(engines: Engines, path: string): Engine | undefined {
  const parts = path.split('/');
  return parts.map((_, at) => engines.get(parts.slice(0, at + 1).join('/'))).find(Boolean);
}

/** A policy's path as `vault kv get` writes it, or undefined unless it leads to the secrets of a KV engine. */
export function kvPath(engines: Engines, path: string): string | undefined {
  const engine = engineOf(engines, path);
  if (engine?.kvVersion === 1) return path;
  const data = `${engine?.mount}/data/`;
  if (engine?.kvVersion === 2 && path.startsWith(data))
    return `${engine.mount}/${path.slice(data.length)}`;
  return undefined;
}

/** Whether the engine with the namespaces' folders has version 2. */
export function hasVersions(engines: Engines, { kv }: SetupPlan): boolean {
  return engines.get(kv)?.kvVersion === 2;
}

/**
 * Returns the plan as if the access file had listed every KV engine of its grants and `secrets` under `engines`.
 * @throws Refusal with every path that doesn't fit Vault's engines
 */
export function withEngines(plan: SetupPlan, engines: Engines, vaultCli: string): SetupPlan {
  requireKv(plan, engines, vaultCli);
  const unknown = [...(plan.grants ?? []), ...(plan.groups ?? [])].flatMap((grant) =>
    (['read', 'write'] as const).flatMap((access) =>
      grant[access]
        .filter((path) => splitKvPath(plan, path) === undefined)
        .map((path) => ({ path, access, engine: engineOf(engines, path) })),
    ),
  );
  const ofSecrets = pathsOfSecrets(plan.secrets).filter((path) => !splitKvPath(plan, path));
  const used = [...unknown, ...ofSecrets.map((path) => ({ engine: engineOf(engines, path) }))];
  const found = Object.fromEntries(
    used.flatMap(({ engine }) => (engine?.kvVersion ? [[engine.mount, engine.kvVersion]] : [])),
  );
  const complete = { ...plan, engines: { ...plan.engines, ...found } };
  const problems = [
    ...Object.entries(plan.engines ?? {}).flatMap((listed) => wrongEntry(engines, ...listed) ?? []),
    ...unknown.flatMap(({ path, access, engine }) => {
      if (engine === undefined)
        return `A grant names ${path}, and Vault has no secrets engine there. Correct the path, or enable the engine first.`;
      const flaw = pathFlaw(complete, path, access);
      return flaw ? `The granted path ${path} ${flaw.message}: ${flaw.remedy}.` : [];
    }),
    ...ofSecrets
      .filter((path) => engineOf(engines, path) === undefined)
      .map(
        (path) =>
          `"secrets" names ${path}, and Vault has no secrets engine there. Correct the path, or enable the engine first.`,
      ),
    ...(plan.databaseRoles ?? [])
      .filter((mount) => !engines.has(mount) || engines.get(mount)?.kvVersion)
      .map(
        (mount) =>
          `database-roles lists ${mount}, and Vault has no database secrets engine there. Correct the mount, or enable the engine first.`,
      ),
  ];
  if (problems.length > 0) throw new Refusal(...new Set(problems));
  // The paths in the other engines are short already, and must not lose a second `data/`.
  const { grants, groups } = withShortPaths({ ...plan, kv: '', engines: found });
  return { ...complete, grants, groups };
}

function requireKv({ kv, folder }: SetupPlan, engines: Engines, vaultCli: string): void {
  const engine = engineOf(engines, kv);
  if (!engine?.kvVersion) {
    throw new Refusal(
      `Found no KV engine at ${kv}/. Name yours with "kv" in the access file, or create one: ${vaultCli} secrets enable -path=${kv} kv-v2`,
    );
  }
  if (engine.mount === kv) return;
  throw new Refusal(
    `${kv}/ is not an engine, but a folder in the engine ${engine.mount}/. In the access file, write:`,
    `  kv: ${engine.mount}`,
    `  folder: '${kv.slice(engine.mount.length + 1)}/${folder}'`,
  );
}

function wrongEntry(engines: Engines, mount: string, version: number): string | undefined {
  const remedy = 'Remove it from "engines", which only Terraform requires.';
  const actual = engines.get(mount)?.kvVersion;
  if (actual === undefined) return `Found no KV engine at ${mount}/. ${remedy}`;
  return actual === version
    ? undefined
    : `${mount}/ is a KV engine of version ${actual}. ${remedy}`;
}

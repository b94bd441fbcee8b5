/** Finds the secrets and database roles at a namespace's own paths. It only lists, and never reads a value. */
import { type Fields, fields } from '../../shared/base/json.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { engineOf, enginesIn } from '../common/configure/engines.ts';
import { fixedStart, type OwnPaths } from './own-paths.ts';
import type { Survey } from './survey.ts';

export interface Stored {
  readonly kind: 'secret' | 'database-role';
  /** As Vault's command line writes it. */
  readonly name: string;
  /** A DELETE request to this path removes it, with all its versions. */
  readonly path: string;
  /** Where a pod reads it. */
  readonly valuePath: string;
  /** The path that revokes the database users of a dynamic role. */
  readonly revocation?: string;
}

const ROLES_BY_ENDPOINT = new Map([
  ['creds', 'roles'],
  ['static-creds', 'static-roles'],
]);

/** @param mounts the data of sys/mounts */
export async function findStored(survey: Survey, mounts: Fields, own: OwnPaths): Promise<Stored[]> {
  const engines = enginesIn(mounts);
  const found: Stored[][] = [];
  for (const pattern of own.patterns) {
    const { mount = '', kvVersion } = engineOf(engines, pattern) ?? {};
    const [endpoint = ''] = pattern.slice(mount.length + 1).split('/');
    if (kvVersion) found.push(await secrets(survey, own, pattern, mount, kvVersion));
    else if (fields(mounts[`${mount}/`])['type'] === 'database' && ROLES_BY_ENDPOINT.has(endpoint))
      found.push(await databaseRoles(survey, own, mount, endpoint));
    else
      survey.gaps.add(
        `A rule of yours opens ${sanitize(own.filledIn(pattern).join(', '))}, but cleanup can search only KV and database engines. Check that path yourself.`,
      );
  }
  const byPath = new Map(found.flat().map((one) => [one.path, one]));
  return [...byPath.values()].sort((a, b) => a.name.localeCompare(b.name));
}

async function secrets(
  survey: Survey,
  own: OwnPaths,
  pattern: string,
  mount: string,
  version: 1 | 2,
): Promise<Stored[]> {
  const [values, index] = version === 2 ? [`${mount}/data`, `${mount}/metadata`] : [mount, mount];
  const found: Stored[] = [];
  for (let folders = [fixedStart(pattern)]; folders.length > 0;) {
    const below: string[] = [];
    await survey.vault.forEach('listing secrets', folders, async (folder) => {
      const inEngine = folder.slice(values.length);
      for (const key of await survey.list(index + inEngine)) {
        const valuePath = `${folder}/${key.replace(/\/$/, '')}`;
        const [name, path] = [`${mount}${inEngine}/${key}`, `${index}${inEngine}/${key}`];
        if (!key.endsWith('/')) {
          if (own.includes(valuePath)) found.push({ kind: 'secret', name, path, valuePath });
        } else if (own.leadsThrough(pattern, valuePath)) {
          // Vault redirects a path with two slashes to the parent folder, so the search would never end.
          if (key === '/')
            survey.gaps.add(
              `${sanitize(name)} can't be listed, because it has two slashes in a row.`,
            );
          else below.push(valuePath);
        }
      }
    });
    folders = below;
  }
  return found;
}

async function databaseRoles(
  survey: Survey,
  own: OwnPaths,
  mount: string,
  endpoint: string,
): Promise<Stored[]> {
  const folder = `${mount}/${ROLES_BY_ENDPOINT.get(endpoint)}`;
  return (await survey.list(folder))
    .map((role): Stored => {
      const [path, valuePath] = [`${folder}/${role}`, `${mount}/${endpoint}/${role}`];
      // Vault adds a slash to the prefix, so `shop.web` doesn't cover `shop.web2`.
      const revocation = `sys/leases/revoke-prefix/${valuePath}`;
      return {
        kind: 'database-role',
        name: path,
        path,
        valuePath,
        ...(endpoint === 'creds' && { revocation }),
      };
    })
    .filter(({ valuePath }) => own.includes(valuePath));
}

/** Finds the roles and entities through which workloads get policies, at every auth mount and for every cluster. */
import { elements, type Fields, fields, text } from '../../shared/base/json.ts';
import { NAMESPACE_CLAIM } from '../common/access/roles.ts';
import type { Survey } from './survey.ts';

export interface LoginRole {
  /** Such as `auth/prod-pods/role/shop`. */
  readonly path: string;
  readonly mount: string;
  readonly name: string;
  readonly policies: readonly string[];
  /** The names and patterns of the Kubernetes namespaces to which it is limited. */
  readonly namespaces: readonly string[];
}

export interface Entity {
  readonly path: string;
  /** Including those of its groups. */
  readonly policies: readonly string[];
}

/** People log in with these methods. A leaving team's developers have a policy for its folder, and are no reason to keep it. */
const FOR_PEOPLE = ['github', 'ldap', 'oidc', 'okta', 'radius', 'saml', 'userpass'];
/** No client logs in at these mounts. */
const TOKEN_STORES = ['token', 'ns_token'];

/** @param mounts the data of sys/auth */
function workloadMounts(mounts: Fields) {
  return Object.entries(mounts)
    .map(([path, value]) => {
      const { type, accessor } = fields(value);
      return { mount: path.slice(0, -1), type: String(type), accessor };
    })
    .filter(({ type }) => !FOR_PEOPLE.includes(type) && !TOKEN_STORES.includes(type));
}

export async function readLoginRoles(survey: Survey, mounts: Fields): Promise<LoginRole[]> {
  const roles: LoginRole[] = [];
  for (const { mount, type } of workloadMounts(mounts)) {
    const folder = `auth/${mount}/${type === 'cert' ? 'certs' : 'role'}`;
    await survey.vault.forEach(`reading ${folder}`, await survey.list(folder), async (name) => {
      const path = `${folder}/${name}`;
      const settings = await survey.read(path);
      if (settings === undefined || settings['role_type'] === 'oidc') return;
      const policies = [
        ...policiesIn(settings['token_policies']),
        ...policiesIn(settings['policies']),
      ];
      roles.push({ path, mount, name, policies, namespaces: boundNamespaces(settings) });
    });
  }
  return roles.sort((a, b) => a.path.localeCompare(b.path));
}

/** Vault ignores the case of a policy's name. */
function policiesIn(list: unknown): string[] {
  return elements(list).map((name) => String(name).toLowerCase());
}

function boundNamespaces(settings: Fields): string[] {
  const claims = fields(settings['bound_claims']);
  const ofSubjects = [settings['bound_subject'], claims['sub']]
    .flat()
    .map((subject) => /^system:serviceaccount:([^:]+)/.exec(text(subject) ?? '')?.[1]);
  return [settings['bound_service_account_namespaces'], claims[NAMESPACE_CLAIM], ofSubjects]
    .flat()
    .filter((name) => typeof name === 'string');
}

/** @param ownAliases the IDs of the leaving namespaces' aliases, which don't count */
export async function readEntities(
  survey: Survey,
  mounts: Fields,
  ownAliases: ReadonlySet<string>,
): Promise<Entity[]> {
  const accessors = new Set(workloadMounts(mounts).map(({ accessor }) => accessor));
  const { keyInfo } = await survey.vault.list('identity/entity-alias/id');
  const ids = Object.entries(keyInfo)
    .filter(([id, info]) => !ownAliases.has(id) && accessors.has(fields(info)['mount_accessor']))
    .map(([, info]) => String(fields(info)['canonical_id']));
  const groups = new Map<string, Promise<Fields | undefined>>();
  const readGroup = (id: string) => survey.read(`identity/group/id/${id}`);
  const entities: Entity[] = [];
  await survey.vault.forEach("reading entities' policies", [...new Set(ids)], async (id) => {
    const path = `identity/entity/id/${id}`;
    const entity = (await survey.read(path)) ?? {};
    const policies = policiesIn(entity['policies']);
    for (const group of elements(entity['group_ids']).map(String))
      policies.push(
        ...policiesIn((await groups.getOrInsertComputed(group, readGroup))?.['policies']),
      );
    entities.push({ path, policies });
  });
  return entities;
}

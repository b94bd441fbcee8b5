/** Finds the roles, tokens and entity aliases of namespaces. Each is found without the others, so a run can resume anywhere. */

import { NAMESPACE_ROLE_LIMITS } from '../../controller/delivery/namespace-roles.ts';
import { elements, type Fields, fields, text } from '../../shared/base/json.ts';
import { vaultFailure } from '../../shared/vault/client/vault-error.ts';
import { isAssignedRole, ownerOfRole, TRIAL_ROLE } from '../../shared/wire/role-name.ts';
import type { AdminSession } from '../common/caller/admin-session.ts';
import type { Installation } from './installation.ts';

export interface Owned {
  /** The role that it belongs to, such as `shop` or `shop.ledger`. That role may have been deleted. */
  readonly role: string;
  /** Set if it is a leftover only because `apply` has deleted its role, which was a group's or a service account's. */
  readonly isOrphan?: boolean;
}

export interface Role extends Owned {
  /** Why the controllers couldn't create this role again. Undefined if they could. */
  readonly whyCustom: string | undefined;
}

interface StoredRole extends Role {
  /** Whether `setup` has given it the policy for its namespace's grants. The role keeps that name after its last grant. */
  readonly hasGrant: boolean;
}

interface Token extends Owned {
  readonly accessor: string;
}

/** Its name is left out, because an AppRole's alias is named after the role_id, which is a secret. */
export interface Alias extends Owned {
  readonly id: string;
  readonly entity: string;
  /** How many aliases its entity has, at any mount. */
  readonly aliasesOfEntity: number;
}

export interface Contents {
  readonly roles: readonly StoredRole[];
  readonly tokens: readonly Token[];
  readonly aliases: readonly Alias[];
}

type IsWanted = (role: string) => boolean;

/** For `.catch()`: a token can expire at any time. */
export function ignoreMissingToken(error: unknown): Fields {
  if (vaultFailure(error).reason === 'token-gone') return {};
  throw error;
}

export class Inventory {
  readonly #vault: AdminSession;
  readonly #installation: Installation;
  /** With these, a second search reads only what is new. The role is undefined for what belongs to another login. */
  readonly #roleByAccessor = new Map<string, string | undefined>();
  readonly #roleByAlias = new Map<string, string | undefined>();

  constructor(vault: AdminSession, installation: Installation) {
    this.#vault = vault;
    this.#installation = installation;
  }

  async contents(isWanted: IsWanted): Promise<Contents> {
    return {
      roles: await this.#roles(isWanted),
      tokens: await this.tokens(isWanted),
      aliases: await this.aliases(isWanted),
    };
  }

  /** The controllers never create the role of a group or a service account, so no pod can renew these tokens. */
  async orphans(isWanted: IsWanted): Promise<Pick<Contents, 'tokens' | 'aliases'>> {
    const isCandidate = (role: string) => isAssignedRole(role) && isWanted(role);
    const tokens = await this.tokens(isCandidate);
    const aliases = await this.aliases(isCandidate);
    if (tokens.length + aliases.length === 0) return { tokens, aliases };
    // The roles are listed last, so that the first token of a new role isn't taken for a leftover.
    const existing = new Set(await this.roleNames());
    const orphaned = <T extends Owned>(all: readonly T[]) =>
      all.filter(({ role }) => !existing.has(role)).map((one) => ({ ...one, isOrphan: true }));
    return { tokens: orphaned(tokens), aliases: orphaned(aliases) };
  }

  async roleNames(): Promise<string[]> {
    return (await this.#vault.list(`auth/${this.#installation.pods}/role`)).keys;
  }

  async #roles(isWanted: IsWanted): Promise<StoredRole[]> {
    const { pods, ownFolder, grantsPrefix } = this.#installation;
    const path = `auth/${pods}/role`;
    const names = (await this.roleNames()).filter((role) => role !== TRIAL_ROLE && isWanted(role));
    const roles: StoredRole[] = [];
    await this.#vault.forEach('reading roles', names, async (role) => {
      const settings = await this.#vault.read(`${path}/${role}`);
      if (settings === undefined) return;
      const hasGrant = elements(settings['token_policies']).includes(grantsPrefix + role);
      const why = hasGrant ? 'set up for a grant' : whyCustom(role, settings, ownFolder);
      roles.push({ role, hasGrant, whyCustom: why });
    });
    return roles;
  }

  /** Vault can't list the tokens of a role, so this looks up all tokens. */
  async tokens(isWanted: IsWanted): Promise<Token[]> {
    const { keys: accessors } = await this.#vault.list('auth/token/accessors');
    const unknown = accessors.filter((accessor) => !this.#roleByAccessor.has(accessor));
    await this.#vault.forEach('looking up tokens', unknown, async (accessor) => {
      const { path, meta } = await this.#vault
        .write('auth/token/lookup-accessor', { accessor })
        .catch(ignoreMissingToken);
      const isOurs = path === `auth/${this.#installation.pods}/login`;
      this.#roleByAccessor.set(accessor, isOurs ? text(fields(meta)['role_name']) : undefined);
    });
    return accessors.flatMap((accessor) => {
      const role = this.#roleByAccessor.get(accessor);
      return role !== undefined && isWanted(role) ? [{ role, accessor }] : [];
    });
  }

  /** Vault lists a token until its revocation has finished, so the next search has to look up these tokens again. */
  forget(tokens: readonly Token[]): void {
    for (const { accessor } of tokens) this.#roleByAccessor.delete(accessor);
  }

  async aliases(isWanted: IsWanted): Promise<Alias[]> {
    const { keyInfo } = await this.#vault.list('identity/entity-alias/id');
    const all = Object.entries(keyInfo).map(([id, value]) => {
      const info = fields(value);
      return { id, info, entity: String(info['canonical_id']) };
    });
    const unknown = all.filter(({ id }) => !this.#roleByAlias.has(id));
    await this.#vault.forEach('reading entities', unknown, async ({ id, info }) => {
      this.#roleByAlias.set(id, await this.#roleOfAlias(id, info));
    });
    const byEntity = Map.groupBy(all, ({ entity }) => entity);
    return [...byEntity].flatMap(([entity, aliases]) =>
      aliases.flatMap(({ id }) => {
        const role = this.#roleByAlias.get(id);
        if (role === undefined || !isWanted(role)) return [];
        return [{ role, id, entity, aliasesOfEntity: aliases.length }];
      }),
    );
  }

  /** A role is also custom if a person has changed one of its entities, because the next login would create a blank one. */
  async customRoles(roles: readonly Role[], aliases: readonly Alias[]): Promise<Role[]> {
    const custom = new Map(roles.filter((one) => one.whyCustom).map((one) => [one.role, one]));
    await this.#vault.forEach('checking entities', aliases, async ({ role, entity }) => {
      const settings = await this.#vault.read(`identity/entity/id/${entity}`);
      const changes = Object.entries(ENTITY_CHANGES).filter(([name]) => !isEmpty(settings?.[name]));
      if (changes.length === 0) return;
      const reasons = [custom.get(role)?.whyCustom ?? [], changes.map(([, reason]) => reason)];
      custom.set(role, { role, whyCustom: reasons.flat().join(', ') });
    });
    return [...custom.values()];
  }

  async #roleOfAlias(id: string, info: Fields): Promise<string | undefined> {
    const { accountsAccessor, podsAccessor } = this.#installation;
    const mount = info['mount_accessor'];
    if (mount !== accountsAccessor && mount !== podsAccessor) return undefined;
    // Only some versions of Vault include the metadata in the list.
    const alias =
      'metadata' in info ? info : await this.#vault.read(`identity/entity-alias/id/${id}`);
    const metadata = fields(alias?.['metadata']);
    if (mount === podsAccessor) return text(metadata['role_name']);
    // The alias names the role of its latest login. A service account shares its namespace's alias, and the mount's other
    // roles are other logins, such as the controllers' or a group's.
    const [role = '', name] = [text(metadata['role']), text(info['name'])];
    const isOfServiceAccount = isAssignedRole(role) && ownerOfRole(role).namespace === name;
    return role === 'role-id' || isOfServiceAccount ? name : undefined;
  }
}

function isEmpty(value: unknown): boolean {
  return !value || (typeof value === 'object' && Object.keys(value).length === 0);
}

const ENTITY_CHANGES = {
  disabled: 'a disabled entity blocks its logins',
  policies: 'its entity has policies',
  direct_group_ids: 'its entity is in a group',
  metadata: 'its entity has metadata',
};

/** Every other setting of a role that the controllers have created is empty, false or zero. */
const USUAL_SETTINGS: Fields = {
  ...NAMESPACE_ROLE_LIMITS,
  bind_secret_id: true,
  token_type: 'default',
};

/** Vault doesn't record who has created a role, but the controllers can create only one shape. */
function whyCustom(
  role: string,
  { token_policies: policies, ...settings }: Fields,
  ownFolder: string,
): string | undefined {
  if (ownerOfRole(role).kind === 'app') return 'a role for one app';
  if (String(policies) !== ownFolder) return 'has its own token_policies';
  const changed = Object.entries(settings).find(([name, value]) =>
    name in USUAL_SETTINGS ? value !== USUAL_SETTINGS[name] : !isEmpty(value),
  );
  return changed && `has its own ${changed[0]}`;
}

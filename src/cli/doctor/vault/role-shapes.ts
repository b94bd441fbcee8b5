/** Whether a role at the mount of the namespaces lacks a limit that the controllers always set. */

import { advise, type Remedy } from '../../../shared/base/advice.ts';
import type { Clock } from '../../../shared/base/clock.ts';
import { elements } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import { vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import {
  listRoles,
  type RoleSetting,
  readRoleSetting,
} from '../../../shared/vault/role-settings.ts';
import type { RoleName } from '../../../shared/wire/role-name.ts';
import { setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import { mapInPool } from '../../common/caller/pool.ts';
import { about, type Finding } from '../finding.ts';
import { GAVE_UP, GaveUpError } from './pace.ts';
import { firstOf, type NamespaceRoleSettings, ROLES_AT_ONCE } from './vault-settings.ts';

export interface RolesToExamine {
  readonly clock: Clock;
  /** Without it, all roles of the mount. */
  readonly only?: RoleName | undefined;
  /** The roles that pods use. They are checked first, because the time may not suffice for all. */
  readonly inUse?: ReadonlySet<string> | undefined;
}

/** Someone with the controllers' token can create any number of roles, and each one takes four requests. */
const TIME_LIMIT_MS = 20_000;
const GUIDE = 'docs/how-to/leaked-secret.md#remove-a-role';

const it = about('namespace-roles.shape');

export interface ExaminedRoles {
  readonly finding: Finding;
  /** The policies of the roles that exist and that there was time for, for other checks. */
  readonly policiesByRole: ReadonlyMap<string, readonly string[]>;
}

export async function examineRoleShapes(
  vault: VaultClient,
  settings: NamespaceRoleSettings,
  { clock, only, inUse = new Set() }: RolesToExamine,
): Promise<ExaminedRoles> {
  const { mount } = settings;
  const end = clock.now() + TIME_LIMIT_MS;
  // Both maps fill in the order of Vault's answers, and keep what was found before a failure.
  const policiesOf = new Map<string, readonly string[]>();
  const faultsByRole = new Map<string, readonly string[]>();
  let roles: string[] = [];
  let whyIncomplete: Remedy | undefined;
  try {
    roles = only === undefined ? await listRoles(vault, mount) : [only];
    roles.sort((a, b) => Number(inUse.has(b)) - Number(inUse.has(a)));
    let checked = 0;
    const examine = async (role: string) => {
      if (clock.now() >= end) return;
      checked += 1;
      const policies = await readRoleSetting(vault, mount, role, 'token_policies');
      if (policies === undefined) return;
      policiesOf.set(role, elements(policies).map(String));
      faultsByRole.set(role, await faultsOf(vault, mount, role, elements(policies).length > 0));
    };
    await mapInPool(roles, examine, ROLES_AT_ONCE);
    if (checked < roles.length)
      whyIncomplete = `there was time for only ${checked} of ${roles.length} roles, starting with those in use. To remove those of deleted namespaces, run kubernetes-vault cleanup. To check all: ${GUIDE}`;
  } catch (error) {
    whyIncomplete = whyUnread(error, settings);
  }
  const policiesByRole = new Map(
    roles.filter((role) => policiesOf.has(role)).map((role) => [role, policiesOf.get(role) ?? []]),
  );
  const wrong = roles.flatMap((role) => {
    const faults = faultsByRole.get(role) ?? [];
    return faults.length > 0 ? `${sanitize(role)} (${faults.join(', ')})` : [];
  });
  if (wrong.length > 0) return { finding: warnOf(mount, wrong, whyIncomplete), policiesByRole };
  if (whyIncomplete !== undefined) return { finding: it.skipped(whyIncomplete), policiesByRole };
  const which = only === undefined ? `at auth/${mount}` : `named ${only}`;
  return { finding: it.ok(`no role ${which} is missing a policy or a limit`), policiesByRole };
}

function whyUnread(error: unknown, settings: NamespaceRoleSettings): Remedy {
  if (error instanceof GaveUpError) return GAVE_UP;
  const { kind, detail } = vaultFailure(error);
  return kind === 'denied'
    ? advise`the token has no permission to read the settings of the roles at auth/${settings.mount}. To allow that, ${setUpAgain(settings)}`
    : `cannot read the roles at auth/${settings.mount}: ${detail}`;
}

/** An administrator may choose other policies and other limits, so only their absence counts. */
async function faultsOf(
  vault: VaultClient,
  mount: string,
  role: string,
  hasPolicy: boolean,
): Promise<string[]> {
  const isUnset = async (setting: RoleSetting) => {
    const value = await readRoleSetting(vault, mount, role, setting);
    return value === 0 || value === null;
  };
  const faults: string[] = [];
  if (await isUnset('secret_id_ttl')) faults.push('its secret_ids never expire');
  if (await isUnset('secret_id_num_uses')) faults.push('its secret_ids can be reused');
  if (!hasPolicy) faults.push('it has no policy');
  if ((await isUnset('token_period')) && (await isUnset('token_ttl'))) {
    faults.push('its tokens have no period or TTL');
  }
  return faults;
}

function warnOf(
  mount: string,
  wrong: readonly string[],
  whyIncomplete: Remedy | undefined,
): Finding {
  const caveat =
    whyIncomplete === undefined ? '' : `. There may be others: ${String(whyIncomplete)}`;
  return it.warning(
    `auth/${mount} has roles of a shape that the controllers never create: ${firstOf(wrong)}${caveat}`,
    `unless an administrator meant this, someone else has used the controllers' token. Delete each role, because a change would leave its secret_ids valid, and revoke its tokens: ${GUIDE}`,
  );
}

/** Whether a role at the mount of the namespaces lacks a limit that the controllers always set. */
import type { Clock } from '../base/clock.ts';
import { sanitize } from '../base/sanitize.ts';
import type { VaultClient } from '../vault/client/vault-client.ts';
import { vaultFailure } from '../vault/client/vault-error.ts';
import { listRoles, type RoleSetting, readRoleSetting } from '../vault/role-settings.ts';
import type { RoleName } from '../wire/role-name.ts';
import { about, type Finding } from './finding.ts';
import { SET_UP_AGAIN } from './vault-settings.ts';

export interface RolesToExamine {
  readonly clock: Clock;
  /** Without it, all roles of the mount. */
  readonly only?: RoleName | undefined;
}

/** Someone with the controllers' token can create any number of roles, and each one takes four requests. */
const TIME_LIMIT_MS = 20_000;
const MOST_NAMED = 10;
const GUIDE = 'docs/guide/upgrading.md#find-and-remove-roles-of-the-wrong-shape';

const it = about('namespace-roles.shape');

export async function examineRoleShapes(
  vault: VaultClient,
  mount: string,
  { clock, only }: RolesToExamine,
): Promise<Finding> {
  const end = clock.now() + TIME_LIMIT_MS;
  const wrong: string[] = [];
  let whyIncomplete: string | undefined;
  try {
    const roles = only === undefined ? await listRoles(vault, mount) : [only];
    for (const [checked, role] of roles.entries()) {
      if (clock.now() >= end) {
        whyIncomplete = `there was time for only ${checked} of ${roles.length} roles. To check all: ${GUIDE}`;
        break;
      }
      const faults = await faultsOf(vault, mount, role);
      if (faults.length > 0) wrong.push(`${sanitize(role)} (${faults.join(', ')})`);
    }
  } catch (error) {
    const { kind, detail } = vaultFailure(error);
    whyIncomplete =
      kind === 'denied'
        ? `the token may not read the settings of the roles at auth/${mount}. To allow that, ${SET_UP_AGAIN}`
        : `cannot read the roles at auth/${mount}: ${detail}`;
  }
  if (wrong.length > 0) return warnOf(mount, wrong, whyIncomplete);
  if (whyIncomplete !== undefined) return it.skipped(whyIncomplete);
  return it.ok(
    `no role ${only === undefined ? `at auth/${mount}` : `named ${only}`} lacks a policy or a limit`,
  );
}

/** An administrator may choose other policies and other limits, so only their absence counts. */
async function faultsOf(vault: VaultClient, mount: string, role: string): Promise<string[]> {
  const isUnset = async (setting: RoleSetting) => {
    const value = await readRoleSetting(vault, mount, role, setting);
    return value === 0 || value === null || (Array.isArray(value) && value.length === 0);
  };
  const faults: string[] = [];
  if (await isUnset('secret_id_ttl')) faults.push('its secret_ids never expire');
  if (await isUnset('secret_id_num_uses')) faults.push('its secret_ids can be reused');
  if (await isUnset('token_policies')) faults.push('it has no policy');
  if ((await isUnset('token_period')) && (await isUnset('token_ttl'))) {
    faults.push('its tokens have no period or TTL');
  }
  return faults;
}

function warnOf(
  mount: string,
  wrong: readonly string[],
  whyIncomplete: string | undefined,
): Finding {
  const more = wrong.length > MOST_NAMED ? `, and ${wrong.length - MOST_NAMED} more` : '';
  const caveat = whyIncomplete === undefined ? '' : `. There may be others: ${whyIncomplete}`;
  return it.warning(
    `auth/${mount} has roles of a shape that the controllers never create: ${wrong.slice(0, MOST_NAMED).join(', ')}${more}${caveat}`,
    `unless an administrator meant this, someone else has used the controllers' token. Delete each role, because a change would leave its secret_ids valid, and revoke its tokens: ${GUIDE}`,
  );
}

import { fields, text } from '../../shared/base/json.ts';
import type { StrictFields } from '../../shared/base/strict-fields.ts';
import { ask, type VaultClient } from '../../shared/vault/client/vault-client.ts';
import { FinalVaultError } from '../../shared/vault/client/vault-error.ts';
import type { TokenRisk } from '../../shared/wire/problems/running-pods.ts';
import type { TokenClaim } from '../pods/token-claim.ts';

const VERBS = ['lookup', 'renew', 'revoke'] as const;
const pathOf = (verb: string) => `auth/token/${verb}-accessor`;

/** The controller's policy needs `update` on these. */
export const ACCESSOR_PATHS = VERBS.map(pathOf);
export const LOOKUP_PATH = pathOf('lookup');

export type AccessorLookup =
  | { readonly isOwn: false; readonly risk: TokenRisk }
  | {
      readonly isOwn: true;
      readonly risk: TokenRisk | undefined;
      /** What a renewal grants, and how much of that is left. */
      readonly ttlMs: number;
      readonly leftMs: number;
    };

/** The tokens of pods in Vault. The methods throw VaultError. */
export interface Accessors {
  lookUp(claim: TokenClaim): Promise<AccessorLookup>;
  /** In ms, also for the token of another pod. Undefined if Vault does not know the token. */
  timeLeft(accessor: string): Promise<number | undefined>;
  /** Resolves with the new TTL, in ms. */
  renew(claim: TokenClaim): Promise<number>;
  revoke(claim: TokenClaim): Promise<unknown>;
}

export function vaultAccessors(
  client: VaultClient,
  appRoleMount: string,
  namespaceRolesMount?: string,
): Accessors {
  const request = (verb: (typeof VERBS)[number], { accessor }: Pick<TokenClaim, 'accessor'>) =>
    ({ name: pathOf(verb), method: 'POST', path: pathOf(verb), body: { accessor } }) as const;
  const find = (accessor: string) =>
    ask(client, request('lookup', { accessor })).catch((error: unknown) => {
      if (!(error instanceof FinalVaultError && error.reason === 'token-gone')) throw error;
    });
  return {
    async lookUp(claim) {
      if (claim.accessor === undefined) return { isOwn: false, risk: 'no-accessor' };
      if (claim.accessor === '') return { isOwn: false, risk: 'batch' };
      const found = await find(claim.accessor);
      if (!found) return { isOwn: false, risk: 'gone' };
      return judge(found, claim, claim.usesNamespaceRole ? namespaceRolesMount : appRoleMount);
    },
    async timeLeft(accessor) {
      const found = await find(accessor);
      return found ? found.object('data').number('ttl') * 1_000 : undefined;
    },
    async renew(claim) {
      const auth = (await ask(client, request('renew', claim))).object('auth');
      return auth.number('lease_duration') * 1_000;
    },
    revoke: (claim) => client.send(request('revoke', claim)),
  };
}

/** The login path matters because anyone who may create tokens can choose their metadata. */
function judge(
  answer: StrictFields,
  { uid, role }: TokenClaim,
  mount: string | undefined,
): AccessorLookup {
  const data = answer.object('data');
  const meta = fields(data.values['meta']);
  const isOwn =
    mount !== undefined &&
    meta['kv_uid'] === uid &&
    text(meta['role_name'])?.toLowerCase() === role &&
    data.optionalText('path') === `auth/${mount}/login`;
  if (!isOwn) return { isOwn, risk: 'unconfirmed' };
  const has = (field: string) => data.number(field, 0) > 0;
  const limit = has('explicit_max_ttl') || has('num_uses') ? 'limited' : undefined;
  return {
    isOwn,
    risk: has('period') ? limit : 'no-period',
    ttlMs: data.number('creation_ttl') * 1_000,
    leftMs: data.number('ttl') * 1_000,
  };
}

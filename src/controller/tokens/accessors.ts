import { advise, runnable } from '../../shared/base/advice.ts';
import { fields, text } from '../../shared/base/json.ts';
import type { StrictFields } from '../../shared/base/strict-fields.ts';
import { ask, type VaultClient } from '../../shared/vault/client/vault-client.ts';
import { FinalVaultError } from '../../shared/vault/client/vault-error.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import type { TokenClaim } from './claim.ts';

const VERBS = ['lookup', 'renew', 'revoke'] as const;
const pathOf = (verb: string) => `auth/token/${verb}-accessor`;

/** The controller's policy needs `update` on these. */
export const ACCESSOR_PATHS = VERBS.map(pathOf);
export const LOOKUP_PATH = pathOf('lookup');

/** Why a token will not last as long as its pod, and what to do. The keys are the values of a metric's label. */
export const RISKS = {
  'no-accessor': [
    "the controllers cannot renew the pod's token, because the init container has not reported its accessor",
    `update that container's image and remove its terminationMessagePath, or set the annotation ${ANNOTATION.keepAlive} to "false"`,
  ],
  batch: [
    'the pod has a batch token, which cannot be renewed or revoked',
    'set token_type=service on the AppRole, and recreate the pod',
  ],
  'no-period': [
    "the pod's token has no period, so it expires at its maximum TTL",
    'set token_period on the AppRole, and recreate the pod',
  ],
  limited: [
    "the pod's token has a limit that renewals do not extend",
    'remove token_explicit_max_ttl and token_num_uses from the AppRole, and recreate the pod',
  ],
  unconfirmed: [
    'Vault does not confirm that the token belongs to this pod and role, so the controllers do not renew it',
    'recreate the pod if it started before tokens.keepAlive was set, or while it opted out',
  ],
  gone: [
    "the pod's token has expired, was revoked, or was lost in a restore of Vault",
    `if the app has lost its access, check that a new pod gets its secrets, and only then recreate this one; if the app revokes its token on purpose, set the annotation ${ANNOTATION.keepAlive} to "false"`,
  ],
  failing: [
    "the controllers' requests to Vault about the pod's token are failing",
    advise`check that the AppRole still exists, and run ${runnable('kubernetes-vault doctor')}`,
  ],
} as const;

export type TokenRisk = keyof typeof RISKS;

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

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type CredentialOptions,
  vaultCredentialSource,
} from '../../../../src/controller/delivery/credential-source.ts';
import {
  encodeBody,
  type VaultClient,
  type VaultRequest,
} from '../../../../src/shared/vault/client/vault-client.ts';
import {
  FinalVaultError,
  RetryableVaultError,
} from '../../../../src/shared/vault/client/vault-error.ts';
import { aPod } from '../../../support/delivery/pods.ts';
import { TOKEN } from '../../../support/delivery/pushing.ts';
import { namedRole, namespaceRole } from '../../../support/delivery/roles.ts';
import { LOOKED_UP } from '../../../support/vault/vault-answers.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const WEB = namedRole('web');
const POD = aPod().at('10.0.0.1', 'fd00::1').facts();
const CIDRS = ['10.0.0.1/32', 'fd00::1/128'];
const OPTIONS: CredentialOptions = {
  appRoleMount: 'team/approle',
  wrappingTtlSeconds: 60,
  metadata: [],
  bindToPodIp: 'off',
};

const GONE = new FinalVaultError(
  'rejected',
  'look up',
  'wrapping token is not valid or does not exist',
  { reason: 'wrapping-token-gone' },
);
const DENIED = new FinalVaultError('denied', 'mint', 'permission denied');
const AWAY = new RetryableVaultError('unreachable', 'look up', 'ECONNREFUSED');
const SEALED = new RetryableVaultError('unavailable', 'look up', 'Vault is sealed');

/** A source whose Vault gives these answers in turn, and then repeats the last one. */
function sourceWith(answers: readonly (object | Error)[], change: Partial<CredentialOptions> = {}) {
  const clock = virtualClock(1_000);
  const requests: VaultRequest[] = [];
  const client: VaultClient = {
    async send(request) {
      requests.push({ ...request, body: JSON.parse(encodeBody(request.body ?? {})) });
      const answer = answers[Math.min(requests.length, answers.length) - 1];
      if (answer instanceof Error) throw answer;
      return JSON.stringify(answer);
    },
    close: () => {},
  };
  const source = vaultCredentialSource(client, { ...OPTIONS, ...change }, clock);
  const paths = () => requests.map(({ path }) => path);
  return { clock, requests, paths, source };
}

const MINTED = {
  wrap_info: {
    token: 'hvs.minted',
    accessor: 'of-the-wrapping-token',
    wrapped_accessor: 'of-the-secret-id',
    ttl: 45,
    creation_time: '2026-01-01T00:00:00.123456789Z',
    creation_path: 'auth/team/approle/role/web/secret-id',
  },
};

test('S11 a mint returns the token, the accessor of its secret_id, and the time of the request', async () => {
  const { source, requests } = sourceWith([MINTED]);
  const { secret, ...token } = await source.mint(WEB, POD);
  assert.equal(secret.reveal(), 'hvs.minted');
  assert.deepEqual(token, {
    role: WEB,
    roleAsWritten: 'web',
    accessor: 'of-the-secret-id',
    creationTime: MINTED.wrap_info.creation_time,
    ttlMs: 45_000,
    requestedAt: 1_000,
  });
  assert.equal(requests[0]?.path, 'auth/team/approle/role/web/secret-id');
  assert.equal(requests[0]?.wrappingTtlSeconds, 60);
  assert.deepEqual(requests[0]?.body, {});
});

test('S18 the pod is named in Vault’s audit log only as configured', async () => {
  const { source, requests } = sourceWith([MINTED], { metadata: ['namespace', 'pod'] });
  await source.mint(WEB, POD);
  assert.deepEqual(requests[0]?.body, {
    metadata: JSON.stringify({ kv_namespace: 'shop', kv_pod: 'web-1' }),
  });
});

const BINDINGS: readonly [bindToPodIp: CredentialOptions['bindToPodIp'], body: object][] = [
  ['off', {}],
  ['secret-id', { cidr_list: CIDRS }],
  ['token', { cidr_list: CIDRS, token_bound_cidrs: CIDRS }],
];

for (const [bindToPodIp, body] of BINDINGS) {
  test(`S6 bindToPodIP ${bindToPodIp} restricts the addresses that can use the credential`, async () => {
    const { source, requests } = sourceWith([MINTED], { bindToPodIp });
    await source.mint(WEB, POD);
    assert.deepEqual(requests[0]?.body, body);
  });
}

/** Vault's answer to a mint whose CIDR blocks are outside of the role's. */
const NOT_WITHIN = new FinalVaultError(
  'rejected',
  'mint',
  'HTTP 500: failed to verify subset relationship between CIDR blocks on the role ["10.0.0.0/8"] and CIDR blocks on the secret ID ["10.0.0.1/32" "fd00::1/128"]',
  { reason: 'cidr-mismatch' },
);
const lists = (requests: readonly VaultRequest[]) =>
  requests.map(({ body }) => body?.['cidr_list']);

test('S6 for a role that is bound to IPv4 ranges, a dual-stack pod is bound to its IPv4 address', async () => {
  const { source, requests } = sourceWith([NOT_WITHIN, MINTED], { bindToPodIp: 'secret-id' });
  await source.mint(WEB, POD);
  assert.deepEqual(lists(requests), [CIDRS, ['10.0.0.1/32']]);
});

test('S6 a pod whose addresses are all outside of the ranges of its role is refused, as Vault says', async () => {
  const { source, requests } = sourceWith([NOT_WITHIN], { bindToPodIp: 'secret-id' });
  await assert.rejects(source.mint(WEB, POD), NOT_WITHIN);
  assert.deepEqual(lists(requests).at(-1), ['fd00::1/128']);
  await assert.rejects(source.mint(WEB, { ...POD, ips: ['10.0.0.1'] }), NOT_WITHIN);
  assert.equal(requests.length, 4, 'one address is asked for once');
});

const path = (role: string, end = '') => `auth/team/approle/role/${role}/secret-id${end}`;
const mayDo = (...capabilities: string[]) => ({ data: { [path('web')]: capabilities } });

test('S14 the role is named as in the annotation, since old roles have case-sensitive names', async () => {
  const { source, paths } = sourceWith([MINTED, {}]);
  const token = await source.mint(WEB, { ...POD, approle: 'Web' });
  await source.destroy(token);
  assert.equal(token.role.name, 'web');
  assert.deepEqual(paths(), [path('Web'), path('Web', '-accessor/destroy')]);
});

test('S14 a policy can allow only the role’s name in lower case', async () => {
  const { source, paths } = sourceWith([DENIED, MINTED, {}]);
  await source.destroy(await source.mint(WEB, { ...POD, approle: 'Web' }));
  assert.deepEqual(paths(), [path('Web'), path('web'), path('web', '-accessor/destroy')]);
});

test('S14 a mint that is denied though the policy allows the path names the wrapping TTL', async () => {
  const { source } = sourceWith([DENIED, mayDo('update')]);
  await assert.rejects(source.mint(WEB, POD), (error: unknown) => {
    assert.ok(error instanceof FinalVaultError && error.kind === 'rejected');
    assert.match(error.detail, /compare vault\.wrappingTTL \(60 s\) with its min_wrapping_ttl/);
    assert.doesNotMatch(error.detail, /allowed_parameters/);
    return true;
  });
  const named = sourceWith([DENIED, mayDo('update')], { metadata: ['pod'] });
  await assert.rejects(named.source.mint(WEB, POD), /vault\.secretIdMetadata.* allowed_parameters/);
});

for (const [what, answer] of [
  ['does not allow the path', mayDo('deny')],
  ['cannot be read', DENIED],
] as const) {
  test(`S14 a mint that is denied stays so if the policy ${what}`, async () => {
    await assert.rejects(sourceWith([DENIED, answer]).source.mint(WEB, POD), DENIED);
  });
}

test('S11 a secret_id is destroyed by its accessor, if there is one', async () => {
  const { source, requests } = sourceWith([{}]);
  await source.destroy({ ...TOKEN, accessor: undefined });
  assert.equal(requests.length, 0);
  await source.destroy(TOKEN);
  assert.equal(requests[0]?.path, 'auth/team/approle/role/web/secret-id-accessor/destroy');
  assert.deepEqual(requests[0]?.body, { secret_id_accessor: TOKEN.accessor });
});

const LOOKS: readonly [what: string, answers: readonly object[], gone: boolean][] = [
  ['is found', [LOOKED_UP], false],
  ['is gone twice', [GONE, GONE], true],
  ['was not known to a standby at first', [GONE, LOOKED_UP], false],
  ['cannot be asked about', [AWAY], false],
  ['is gone, and then cannot be asked about', [GONE, SEALED], false],
  ['may not be asked about', [DENIED], false],
];

for (const [what, answers, gone] of LOOKS) {
  test(`S23 a token that ${what} ${gone ? 'counts' : 'does not count'} as gone`, async () => {
    const { source, requests, clock } = sourceWith(answers);
    const looked = source.isGone(TOKEN);
    await clock.advanceAsync(10_000);
    assert.equal(await looked, gone);
    assert.equal(requests.length, answers.length);
    assert.ok(
      requests.every(({ token }) => token === 'none'),
      'the token goes in the body alone',
    );
  });
}

test('S14 a lookup of the own token tells an invalid token from an unavailable Vault', async () => {
  const own = { data: { policies: ['default'], renewable: true, ttl: 60, creation_ttl: 60 } };
  assert.deepEqual(await sourceWith([own]).source.lookUpSelf(), undefined);
  assert.deepEqual(await sourceWith([DENIED]).source.lookUpSelf(), {
    reason: 'vault-unavailable',
    cause: 'token-invalid',
    detail: 'permission denied',
  });
  assert.deepEqual(await sourceWith([AWAY]).source.lookUpSelf(), {
    reason: 'vault-unavailable',
    cause: undefined,
    detail: 'ECONNREFUSED',
  });
});

test('a namespace role is minted on its own mount, with the same metadata and addresses', async () => {
  const change = { metadata: ['namespace'], bindToPodIp: 'secret-id' } as const;
  const { source, requests, paths } = sourceWith([MINTED], change);
  await source.mint(namespaceRole('web', 'eu/pods'), POD);
  assert.deepEqual(paths(), ['auth/eu/pods/role/web/secret-id']);
  assert.deepEqual(requests[0]?.body, { metadata: '{"kv_namespace":"shop"}', cidr_list: CIDRS });
});

test("a secret_id is minted for the authorized role, whichever role the pod's annotation names", async () => {
  const { source, paths } = sourceWith([MINTED]);
  await source.mint(WEB, { ...POD, approle: 'admin' });
  assert.deepEqual(paths(), ['auth/team/approle/role/web/secret-id']);
});

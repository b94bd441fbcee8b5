import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  brokenRules,
  limitsOf,
  type RoleFacts,
  type TokenFacts,
  type TokenRequirements,
} from '../../../../../src/shared/vault/own-token/requirements.ts';
import type { OwnToken } from '../../../../../src/shared/vault/token.ts';

/** Vault's answer about a new token of one hour from the token role `own`. */
function ownToken(but: Partial<OwnToken> = {}): OwnToken {
  return {
    policies: ['default', 'kubernetes-vault'],
    renewable: true,
    ttlSeconds: 3_600,
    creationTtlSeconds: 3_600,
    periodSeconds: 0,
    explicitMaxTtlSeconds: 0,
    usesLeft: 0,
    role: 'own',
    ...but,
  };
}

type Found = Extract<RoleFacts, { kind: 'found' }>;

function roleFound(but: Partial<Found> = {}): Found {
  const right = { renewable: true, periodSeconds: 3_600, explicitMaxTtlSeconds: 0 };
  return { kind: 'found', name: 'own', ...right, ...but };
}

const STRICT: TokenRequirements = { renewable: true, role: true };
const ANY_ROLE: TokenRequirements = { renewable: true, role: false };
const LOGIN: TokenRequirements = { renewable: false, role: false };

const RIGHT: TokenFacts = { token: ownToken(), role: roleFound() };
const NOT_ASKED = { kind: 'not-asked' } as const;

test('S30 a renewable token of a renewable, periodic token role breaks no rule', () => {
  assert.deepEqual(brokenRules(RIGHT, STRICT), []);
  assert.deepEqual(limitsOf(RIGHT, STRICT), []);
});

const NEW_TOKEN = /^vault token create -role=own$/;

/** A fault of a token, its description, and the command that corrects it. */
const BROKEN: readonly [string, Partial<TokenFacts>, RegExp, RegExp][] = [
  ['a root token', { token: ownToken({ policies: ['root'] }) }, /^is a root token/, NEW_TOKEN],
  ['no TTL', { token: ownToken({ ttlSeconds: 0 }) }, /^has no TTL/, NEW_TOKEN],
  ['not renewable', { token: ownToken({ renewable: false }) }, /^is not renewable$/, NEW_TOKEN],
  [
    'no role',
    { role: { kind: 'none' } },
    /^was not created from a token role$/,
    /^vault write auth\/token\/roles\/kubernetes-vault allowed_policies=\S+ orphan=true renewable=true period=24h, then vault token create -role=kubernetes-vault; or set vault\.skipTokenRoleNameValidation/,
  ],
  [
    'a role that is gone',
    { role: { kind: 'missing', name: 'own' } },
    /token role own, which is gone$/,
    /^vault write auth\/token\/roles\/own allowed_policies=.*, then vault token create -role=own$/,
  ],
  [
    'a role that it may not read',
    { role: { kind: 'unreadable', name: 'own', detail: 'HTTP 403' } },
    /^doesn't have permission to read its own token role \(HTTP 403\)$/,
    /path "auth\/token\/roles\/own" \{ capabilities = \["read"\] \}$/,
  ],
  [
    'a role that is not renewable',
    { role: roleFound({ renewable: false }) },
    /its token role own does not issue renewable tokens$/,
    /^vault write auth\/token\/roles\/own renewable=true, then vault token create -role=own$/,
  ],
  [
    'a role with an explicit max TTL',
    { role: roleFound({ explicitMaxTtlSeconds: 1 }) },
    /its token role own has an explicit max TTL/,
    /^vault write auth\/token\/roles\/own explicit_max_ttl=0, then vault token create/,
  ],
  [
    'a role without a period',
    { role: roleFound({ periodSeconds: 0 }) },
    /its token role own has no period/,
    /^vault write auth\/token\/roles\/own period=24h, then vault token create -role=own$/,
  ],
];

for (const [what, change, message, remedy] of BROKEN) {
  test(`S30 ${what}: only that rule is broken, and a command says how to fix it`, () => {
    const broken = brokenRules({ ...RIGHT, ...change }, STRICT);
    assert.equal(broken.length, 1);
    assert.match(broken[0]?.message ?? '', message);
    assert.match(broken[0]?.remedy ?? '', remedy);
  });
}

test('S30 all broken rules are reported at once', () => {
  const token = ownToken({ policies: ['root'], ttlSeconds: 0, renewable: false });
  const role = roleFound({ renewable: false, periodSeconds: 0, explicitMaxTtlSeconds: 60 });
  assert.equal(brokenRules({ token, role }, STRICT).length, 6);
});

test('S30 a token that needs no token role must still be renewable, and not be a root token', () => {
  const facts = { token: ownToken({ periodSeconds: 60 }), role: NOT_ASKED };
  assert.deepEqual(brokenRules(facts, ANY_ROLE), []);
  const token = ownToken({ policies: ['root'], ttlSeconds: 0, renewable: false });
  assert.equal(brokenRules({ token, role: NOT_ASKED }, ANY_ROLE).length, 3);
});

test('S30 a token from a login does not have to be renewable, but must not be a root token', () => {
  const batch = { token: ownToken({ renewable: false }), role: NOT_ASKED };
  assert.deepEqual(brokenRules(batch, LOGIN), []);
  const root = { token: ownToken({ policies: ['default', 'root'] }), role: NOT_ASKED };
  assert.equal(brokenRules(root, LOGIN).length, 1);
});

test('a name from Vault that is unsafe in a shell is not put into a command', () => {
  const name = 'x"; rm -rf $HOME\n';
  const [broken] = brokenRules({ ...RIGHT, role: { kind: 'missing', name } }, STRICT);
  assert.match(broken?.remedy ?? '', /roles\/ROLE .*-role=ROLE$/);
  assert.doesNotMatch(broken?.message ?? '', /\n/);
});

/** Tokens that can be used, but will end. */
const LIMITED: readonly [string, Partial<TokenFacts>, RegExp][] = [
  ['few uses', { token: ownToken({ usesLeft: 3 }) }, /only 3 more times/],
  [
    'a max TTL of its own',
    { token: ownToken({ explicitMaxTtlSeconds: 90 }) },
    /expires 90 s after/,
  ],
  ['no period', { token: ownToken({ role: undefined }), role: NOT_ASKED }, /is not periodic/],
];

for (const [what, change, limit] of LIMITED) {
  test(`S30 a token with ${what} is accepted with a warning, unless a login can replace it`, () => {
    const facts = { ...RIGHT, ...change };
    assert.deepEqual(brokenRules(facts, ANY_ROLE), []);
    const limits = limitsOf(facts, ANY_ROLE);
    assert.equal(limits.length, 1);
    assert.match(limits[0] ?? '', limit);
    assert.deepEqual(limitsOf(facts, LOGIN), []);
  });
}

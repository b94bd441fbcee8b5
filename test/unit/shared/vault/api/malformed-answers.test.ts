import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../../../src/shared/base/clock.ts';
import {
  createVaultClient,
  type VaultClient,
} from '../../../../../src/shared/vault/client/vault-client.ts';
import {
  lookupWrappingToken,
  mintSecretId,
  unwrapSecretId,
} from '../../../../../src/shared/vault/secret-id.ts';
import {
  loginAppRole,
  loginKubernetes,
  lookupSelf,
  readTokenRole,
  renewSelf,
} from '../../../../../src/shared/vault/token.ts';
import { answeringServer } from '../../../../support/servers/answering-server.ts';
import { against } from '../../../../support/vault/against.ts';
import {
  LOGGED_IN,
  LOGIN,
  LOOKED_UP,
  MINT,
  MINTED,
  OWN,
  OWN_TOKEN,
  RENEWED,
  SERVICE_ACCOUNT,
  TOKEN_ROLE,
  UNWRAPPED,
  WRAPPING_TOKEN,
} from '../../../../support/vault/vault-answers.ts';

const CALLS: [string, object, (vault: VaultClient) => Promise<unknown>][] = [
  ['mint a secret_id for role web', MINTED, (vault) => mintSecretId(vault, MINT)],
  ['look up a wrapping token', LOOKED_UP, (vault) => lookupWrappingToken(vault, WRAPPING_TOKEN)],
  ['unwrap a secret_id', UNWRAPPED, (vault) => unwrapSecretId(vault, WRAPPING_TOKEN)],
  ['log in with the AppRole', LOGGED_IN, (vault) => loginAppRole(vault, LOGIN)],
  [
    'log in with the service account',
    LOGGED_IN,
    (vault) => loginKubernetes(vault, SERVICE_ACCOUNT),
  ],
  ['look up the token', OWN, (vault) => lookupSelf(vault)],
  ['renew the token', RENEWED, (vault) => renewSelf(vault, OWN_TOKEN)],
  ['read the token role own', TOKEN_ROLE, (vault) => readTokenRole(vault, 'own', OWN_TOKEN)],
];
/** Fields that can be missing in an answer, or are not read. */
const OPTIONAL = new Set([
  'look up the token: data.renewable',
  'wrap_info.accessor',
  'wrap_info.creation_path',
  'wrap_info.wrapped_accessor',
  'data.creation_path',
  'data.creation_time',
  'data.secret_id_num_uses',
  'data.secret_id_ttl',
  'data.role',
  'data.period',
  'data.explicit_max_ttl',
  'data.num_uses',
  'data.token_period',
  'data.token_explicit_max_ttl',
  'auth.accessor',
]);

/** All ways to break one field of an answer: missing, null, or of another type. */
function* spoiled(call: string, good: object): Generator<{ field: string; body: string }> {
  for (const [outer, inner] of Object.entries(good)) {
    for (const bad of [undefined, null, 'text', 7, []]) {
      yield { field: outer, body: JSON.stringify({ ...good, [outer]: bad }) };
    }
    for (const [name, value] of Object.entries(inner as object)) {
      const field = `${outer}.${name}`;
      if (OPTIONAL.has(field) || OPTIONAL.has(`${call}: ${field}`)) continue;
      const bads = [undefined, null, { x: 1 }, [7], typeof value === 'string' ? 7 : 'text'];
      for (const bad of bads) {
        const spoilt = { ...(inner as object), [name]: bad };
        yield { field, body: JSON.stringify({ ...good, [outer]: spoilt }) };
      }
    }
  }
}

for (const [name, good, call] of CALLS) {
  test(`S31 ${name}: any field missing or of a wrong type is an error that names both`, async () => {
    let body = '';
    await using server = await answeringServer(() => ({ status: 200, body }));
    const vault = createVaultClient({ address: server.origin }, systemClock);
    for (const bad of spoiled(name, good)) {
      body = bad.body;
      const message = new RegExp(`^${name}: ${bad.field} is `);
      await assert.rejects(call(vault), { kind: 'malformed', message });
    }
  });

  for (const answer of [
    { status: 204 },
    { status: 200, body: '' },
    { status: 200, body: '<!doctype html><p>hvs.secret of a portal' },
    { status: 200, body: '[]' },
    { status: 200, body: 'null' },
    { status: 200, body: '{}' },
    { status: 200, body: JSON.stringify(good).slice(0, -1) },
  ]) {
    test(`S31 ${name}: ${JSON.stringify(answer)} is malformed, and not repeated`, async () => {
      const made = against(answer, call);
      await assert.rejects(made, { kind: 'malformed', request: name });
      assert.doesNotMatch(await made.then(String, String), /hvs|doctype/);
    });
  }
}

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../../src/shared/base/clock.ts';
import { Secret } from '../../../../src/shared/base/secret.ts';
import { isOutage } from '../../../../src/shared/vault/client/outage.ts';
import {
  createVaultClient,
  type VaultClientOptions,
  type VaultRequest,
} from '../../../../src/shared/vault/client/vault-client.ts';
import {
  isEngineError,
  isVaultError,
  type VaultError,
} from '../../../../src/shared/vault/client/vault-error.ts';
import { answeringServer, json, type Reaction } from '../../../support/servers/answering-server.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const TOKEN = new Secret('hvs.client-token-of-the-test');
const BODY_SECRET = new Secret('9f1c-secret-id-of-the-test');

const REQUEST: VaultRequest = {
  name: 'try the test',
  method: 'POST',
  path: 'auth/team a/test',
  body: { plain: 'x', secret: BODY_SECRET },
};

function client(address: string, options: Partial<VaultClientOptions> = {}) {
  return createVaultClient({ address, token: () => TOKEN, ...options }, systemClock);
}

async function errorOf(promise: Promise<unknown>): Promise<VaultError> {
  const error = await promise.then(
    () => assert.fail('it succeeded'),
    (reason: unknown) => reason,
  );
  assert.ok(isVaultError(error), String(error));
  return error;
}

async function errorFor(reaction: Reaction): Promise<VaultError> {
  await using server = await answeringServer(() => reaction);
  return await errorOf(client(server.origin).send(REQUEST));
}

const LONG_PATH = 'folder/'.repeat(40);
for (const [status, words, reason] of [
  [503, 'Vault is sealed', 'sealed'],
  [500, 'internal error', 'internal-error'],
  [429, `request path "${LONG_PATH}": rate limit quota exceeded`, 'rate-quota'],
  [429, `request path "${LONG_PATH}": lease count quota exceeded`, 'lease-quota'],
  [429, 'request path "rate limit quota": lease count quota exceeded', 'lease-quota'],
  [404, 'role "web" does not exist', 'role-missing'],
  [404, 'no handler for route "unknown role/". route entry not found.', 'no-mount'],
  [400, 'lease not found or lease is not renewable', undefined],
] as const) {
  test(`the reason of ${status} ${words.replace(LONG_PATH, 'a long path')} is ${reason}`, async () => {
    const error = await errorFor(json(errors(words), status));
    assert.deepEqual({ status: error.status, reason: error.reason }, { status, reason });
  });
}

test('a request has the token, the namespace and the wrapping TTL as headers, and its secrets only in the body', async () => {
  await using server = await answeringServer(() => json({ ok: true }));
  const vault = client(`${server.origin}/base/`, { namespace: 'team/a' });
  assert.equal(await vault.send({ ...REQUEST, wrappingTtlSeconds: 60 }), '{"ok":true}');

  const [request] = server.requests;
  assert.equal(request?.method, 'POST');
  assert.equal(request?.path, '/base/v1/auth/team%20a/test');
  assert.deepEqual(JSON.parse(request?.body ?? ''), { plain: 'x', secret: BODY_SECRET.reveal() });
  const { headers } = request ?? {};
  assert.equal(headers?.['x-vault-token'], TOKEN.reveal());
  assert.equal(headers?.['x-vault-namespace'], 'team/a');
  assert.equal(headers?.['x-vault-wrap-ttl'], '60s');
  assert.equal(headers?.['x-vault-request'], 'true');
});

test('a query follows the path, and only the path is encoded', async () => {
  await using server = await answeringServer(() => json({}));
  const get = { name: 'read', method: 'GET', path: 'secret/data/a b?' } as const;
  await client(server.origin).send({ ...get, query: 'version=3' });
  assert.equal(server.requests[0]?.path, '/v1/secret/data/a%20b%3F?version=3');
});

test('a deleted version of a KV secret is missing: its 404 has no errors', async () => {
  const body = {
    request_id: '1',
    lease_id: '',
    data: { data: null, metadata: { deletion_time: 'x' } },
  };
  const error = await errorFor(json(body, 404));
  assert.deepEqual([error.kind, error.retryable], ['missing', false]);
});

test('the token is read before each request, and left out if the request says so', async () => {
  await using server = await answeringServer(() => json({}));
  let current = new Secret('hvs.first');
  const vault = client(server.origin, { token: () => current });
  await vault.send(REQUEST);
  current = new Secret('hvs.renewed');
  await vault.send(REQUEST);
  await vault.send({ ...REQUEST, token: 'none' });
  await vault.send({ ...REQUEST, token: new Secret('hvs.its-own') });
  assert.deepEqual(
    server.requests.map(({ headers }) => headers['x-vault-token']),
    ['hvs.first', 'hvs.renewed', undefined, 'hvs.its-own'],
  );
});

test('consecutive requests share one connection, and leave no listeners on it', async () => {
  await using server = await answeringServer(() => json({}), { https: true });
  const vault = client(server.origin, { ca: server.ca ?? '' });
  const warnings: Error[] = [];
  const onWarning = (warning: Error) => warnings.push(warning);
  process.on('warning', onWarning);
  for (let sent = 0; sent < 30; sent += 1) await vault.send(REQUEST);
  process.off('warning', onWarning);
  assert.deepEqual([server.requests.length, server.connections()], [30, 1]);
  assert.deepEqual(warnings, []);
});

test('there are never more than 32 connections', async () => {
  await using server = await answeringServer(() => json({}));
  const vault = client(server.origin);
  await Promise.all(Array.from({ length: 50 }, () => vault.send(REQUEST)));
  assert.deepEqual([server.requests.length, server.connections()], [50, 32]);
});

test('the end of each request is reported, and its result stays the same', async () => {
  await using server = await answeringServer(({ path }) => json({}, path === '/v1/x' ? 500 : 200));
  const ends: unknown[] = [];
  const vault = client(server.origin, { onEnd: (error) => ends.push(error) });
  assert.equal(await vault.send(REQUEST), '{}');
  const failure = await vault.send({ ...REQUEST, path: 'x' }).then(assert.fail, (error) => error);
  assert.deepEqual(ends, [undefined, failure]);
});

const errors = (...texts: string[]) => ({ errors: texts });
/** Vault's own messages. */
const RATE_LIMITED = 'request path "auth/approle/login": rate limit quota exceeded';
const TOO_MANY_LEASES =
  '1 error occurred:\n\t* request path "auth/approle/login": lease count quota exceeded\n\n';
const LAGS = 'required index state not present';
const READ_ONLY = '1 error occurred:\n\t* cannot write to readonly storage\n\n';
const DR_SECONDARY = 'path disabled in replication DR secondary mode';
const UNPARSABLE =
  'Field canonicalization failed: failed to get field "ttl": time: unknown unit "w" in duration "1w"';
const CIDRS =
  'failed to verify subset relationship between CIDR blocks on the role ["10.0.0.0/8"] and CIDR blocks on the secret ID ["fd00::1/128"]';

for (const [what, reaction, kind, maybeDone] of [
  ['403', json(errors('permission denied'), 403), 'denied', undefined],
  ['404 without a message', json(errors(), 404), 'missing', undefined],
  ['400', json(errors('one', 'two'), 400), 'rejected', undefined],
  ['429 before a login', json(errors(RATE_LIMITED), 429), 'throttled', false],
  ['429 after a login', json(errors(TOO_MANY_LEASES), 429), 'throttled', true],
  ['429 of some proxy', { status: 429, body: '<h1>slow down</h1>' }, 'throttled', false],
  ['429 of an OpenBao standby that lags', json(errors(), 429), 'throttled', false],
  ['412 of a standby that lags', json(errors(LAGS), 412), 'unavailable', false],
  ['400 of a node that cannot write', json(errors(READ_ONLY), 400), 'unavailable', true],
  ['400 of a DR secondary', json(errors(DR_SECONDARY), 400), 'unavailable', false],
  ['500 for CIDR blocks beyond the role’s', json(errors(CIDRS), 500), 'rejected', undefined],
  ['500 for a parameter that is not valid', json(errors(UNPARSABLE), 500), 'rejected', undefined],
  ['500', json(errors('internal error'), 500), 'unavailable', true],
  ['503 of a Vault sealed amid it', json(errors('Vault is sealed'), 503), 'unavailable', true],
  ['502 in HTML', { status: 502, body: '<h1>Bad Gateway</h1>' }, 'unavailable', true],
  ['404 in HTML of some proxy', { status: 404, body: '<h1>nothing here</h1>' }, 'malformed', false],
  ['304', { status: 304 }, 'malformed', false],
] satisfies [string, Reaction, string, boolean | undefined][]) {
  test(`an answer ${what} is an error of kind ${kind}`, async () => {
    const error = await errorFor(reaction);
    assert.equal(error.kind, kind);
    assert.match(error.message, /^try the test: HTTP \d{3} from http:\/\/127\.0\.0\.1:\d+/);
    assert.equal('maybeDone' in error ? error.maybeDone : undefined, maybeDone);
  });
}

for (const [gateway, body] of [
  ['Kong', { message: 'no Route matched with those values', request_id: '6d1f0c2e' }],
  ['AWS API Gateway', { message: 'Missing Authentication Token' }],
  ['Azure API Management', { statusCode: 404, message: 'Resource not found' }],
  ['Apigee', { fault: { faultstring: 'Unable to identify proxy', detail: { errorcode: 'x' } } }],
  ['a gateway with data', { code: 404, data: null, request_id: '6d1f0c2e' }],
  ['a gateway whose errors are objects', { errors: [{ status: '404', title: 'Not Found' }] }],
  ['a gateway with more than errors', { errors: [], message: 'Not Found' }],
] as const) {
  test(`an error of ${gateway} counts as one in HTML`, async () => {
    for (const status of [400, 401, 403, 404, 405, 412, 429, 500, 503]) {
      const error = await errorFor(json(body, status));
      const inHtml = await errorFor({ status, body: '<h1>' });
      assert.deepEqual([error.kind, error.retryable], [inHtml.kind, true], `${status}`);
    }
  });
}

test("a 500 is an engine's failure only if Vault has sent it", async () => {
  assert.equal(isEngineError(await errorFor(json(errors('connection refused'), 500))), true);
  const ofGateway = await errorFor(json({ message: 'Internal server error' }, 500));
  assert.deepEqual([isEngineError(ofGateway), isOutage(ofGateway)], [false, true]);
});

test("an error with data is Vault's", async () => {
  const error = await errorFor(json({ ...errors('permission denied'), data: {} }, 403));
  assert.equal(error.kind, 'denied');
});

test("the error has all of Vault's messages", async () => {
  const error = await errorFor(json(errors('one', 'two'), 400));
  assert.match(error.detail, /: one; two$/);
});

test('S18 secrets of the request that Vault repeats are removed from the error', async () => {
  const [token, secret] = [TOKEN.reveal(), BODY_SECRET.reveal()];
  const forms = [token, secret, encodeURIComponent(token), btoa(secret)];
  for (const status of [400, 403, 404, 429, 500, 503]) {
    for (const body of [JSON.stringify(errors(...forms)), forms.join('\n')]) {
      const error = await errorFor({ status, body });
      for (const form of forms) assert.equal(error.message.includes(form), false, error.message);
      assert.match(error.message, /\[secret\]/);
      assert.doesNotMatch(error.message, /\n/);
    }
  }
});

for (const [what, reaction, kind] of [
  ['a connection closed without an answer', (socket) => socket.destroy(), 'unreachable'],
  [
    'a connection closed within the answer',
    (socket) => socket.end('HTTP/1.1 200 OK\r\ncontent-length: 99\r\n\r\n{"a'),
    'unreachable',
  ],
  [
    'an answer that is no HTTP',
    (socket) => socket.end('SSH-2.0-hvs.their-secret\r\n'),
    'malformed',
  ],
  ['an answer beyond 1 MiB', { status: 200, body: 'x'.repeat(1024 * 1024 + 1) }, 'malformed'],
] satisfies [string, Reaction, string][]) {
  test(`S31 ${what} is an error of kind ${kind}, and Vault may have done the request`, async () => {
    const error = await errorFor(reaction);
    assert.deepEqual([error.kind, 'maybeDone' in error && error.maybeDone], [kind, true]);
    assert.equal(JSON.stringify(error.cause ?? '').includes('their-secret'), false);
  });
}

test('an answer of 1 MiB is read', async () => {
  await using server = await answeringServer(() => ({
    status: 200,
    body: 'x'.repeat(1024 * 1024),
  }));
  assert.equal((await client(server.origin).send(REQUEST)).length, 1024 * 1024);
});

test('a Vault that does not listen is unreachable, and has certainly done nothing', async () => {
  const server = await answeringServer(() => json({}));
  await server[Symbol.asyncDispose]();
  const error = await errorOf(client(server.origin).send(REQUEST));
  assert.deepEqual([error.kind, 'maybeDone' in error && error.maybeDone], ['unreachable', false]);
  assert.equal(error.reason, 'connection-refused');
});

test('a Vault whose certificate the CA did not sign is unreachable, and gets no byte of the request', async () => {
  await using server = await answeringServer(() => json({}), { https: true });
  await using other = await answeringServer(() => json({}), { https: true });
  for (const options of [{}, { ca: other.ca ?? '' }]) {
    const error = await errorOf(client(server.origin, options).send(REQUEST));
    assert.deepEqual([error.kind, 'maybeDone' in error && error.maybeDone], ['unreachable', false]);
    assert.match(error.detail, /^the certificate of https:\S+ is self-signed/);
    assert.equal(error.reason, 'bad-certificate');
  }
  assert.equal(server.requests.length, 0);
});

test('a request ends at its deadline, with the connection closed', async () => {
  const closed = Promise.withResolvers<void>();
  const asked = Promise.withResolvers<void>();
  await using server = await answeringServer(() => (socket) => {
    socket.once('close', () => closed.resolve());
    asked.resolve();
  });
  const clock = virtualClock();
  const vault = createVaultClient({ address: server.origin }, clock);
  const failed = errorOf(vault.send(REQUEST, { deadlineMs: 3_000 }));
  await asked.promise;
  clock.advance(2_999);
  assert.equal(clock.nextWake(), 3_000);
  clock.advance(1);
  const error = await failed;
  assert.deepEqual([error.kind, 'maybeDone' in error && error.maybeDone], ['unreachable', true]);
  await closed.promise;
  assert.equal(clock.nextWake(), undefined);
});

test('a request ends when its signal aborts, with the reason of the signal', async () => {
  const abort = new AbortController();
  await using server = await answeringServer(() => () => abort.abort(new Error('enough')));
  const vault = client(server.origin);
  await assert.rejects(vault.send(REQUEST, { signal: abort.signal }), /^Error: enough$/);
  await assert.rejects(vault.send(REQUEST, { signal: abort.signal }), /^Error: enough$/);
  assert.equal(server.requests.length, 1);
});

test('close ends requests under way', async () => {
  const asked = Promise.withResolvers<void>();
  await using server = await answeringServer(() => () => asked.resolve());
  const vault = client(server.origin);
  const failed = errorOf(vault.send(REQUEST));
  await asked.promise;
  vault.close();
  assert.equal((await failed).kind, 'unreachable');
});

const redirectTo = (location: string, status = 307) => ({ status, headers: { location } });

for (const status of [301, 302, 307, 308]) {
  test(`S32 a redirect ${status} is followed once, with method, body and token`, async () => {
    await using active = await answeringServer(() => json({ ok: true }));
    await using standby = await answeringServer(({ path }) =>
      redirectTo(`${active.origin}${path}`, status),
    );
    assert.equal(await client(standby.origin).send(REQUEST), '{"ok":true}');
    const [first, second] = [standby.requests[0], active.requests[0]];
    assert.deepEqual(
      [second?.method, second?.path, second?.body],
      [first?.method, first?.path, first?.body],
    );
    assert.equal(second?.headers['x-vault-token'], TOKEN.reveal());
  });
}

for (const [what, path, location, status, expected] of [
  ['of a standby', 'kv/a', 'http://HOST/v1/kv/a?list=true', 307, true],
  ['of a standby that escapes less', 'kv/a@b c', 'http://HOST/v1/kv/a@b%20c', 307, true],
  ['to a cleaned path', 'kv/a//b', 'http://HOST/v1/kv/a/b', 307, false],
  ['to a login page', 'kv/a', '/login?next=/v1/kv/a', 307, false],
  ['with a broken escape', 'kv/a', '/%ff/kv/a', 307, false],
  ['of a proxy', 'kv/a', '/v1/kv/a', 301, false],
] as const) {
  test(`S32 a second redirect ${what} is not followed, and is ${expected ? 'an' : 'no'} outage`, async () => {
    await using server = await answeringServer(({ headers }) =>
      redirectTo(location.replace('HOST', String(headers.host)), status),
    );
    const error = await errorOf(client(server.origin).send({ ...REQUEST, path }));
    // In an outage, the client makes four attempts, in the hope of another node.
    assert.deepEqual([isOutage(error), server.requests.length], [expected, expected ? 8 : 2]);
  });
}

test('S32 a redirect from https to http is not followed', async () => {
  await using plain = await answeringServer(() => json({}));
  await using secure = await answeringServer(() => redirectTo(plain.origin), { https: true });
  const error = await errorOf(client(secure.origin, { ca: secure.ca ?? '' }).send(REQUEST));
  assert.deepEqual([error.kind, plain.requests.length], ['malformed', 0]);
  assert.match(error.detail, /from https to http/);
});

for (const location of ['http://[', 'ftp://127.0.0.1/', '']) {
  test(`S32 a redirect to ${JSON.stringify(location)} is malformed`, async () => {
    assert.equal((await errorFor(redirectTo(location))).kind, 'malformed');
  });
}

test('a token that is invalid in a header is refused before anything is sent', async () => {
  await using server = await answeringServer(() => json({}));
  const vault = client(server.origin, { token: () => new Secret('hvs.with-newline\n') });
  const error = await errorOf(vault.send(REQUEST));
  assert.deepEqual([error.kind, server.requests.length], ['denied', 0]);
  assert.doesNotMatch(error.message, /hvs/);
});

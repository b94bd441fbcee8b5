import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseAllDocuments } from 'yaml';
import { systemClock } from '../../../src/base/clock.ts';
import type { WatchedNamespaces } from '../../../src/base/pattern.ts';
import { Secret } from '../../../src/base/secret.ts';
import {
  type ApiServerFacts,
  checkApiServer,
  examineApiServer,
} from '../../../src/doctor/kubernetes/api-server.ts';
import {
  checkIdentity,
  checkRight,
  gatherIdentity,
  type OwnService,
  reviewRight,
  rightsOfController,
  rightsOfInstaller,
} from '../../../src/doctor/kubernetes/rights.ts';
import type { HttpProbe } from '../../../src/doctor/net/probe.ts';
import { impersonating } from '../../../src/kube/api/credentials.ts';
import { fields } from '../../../src/kube/api/json.ts';
import type { KubeRequest } from '../../../src/kube/api/kube-client.ts';
import { FinalKubeError, type KubeError } from '../../../src/kube/api/kube-error.ts';
import { inShort } from '../../support/doctor/findings.ts';
import { answeringServer, json } from '../../support/servers/answering-server.ts';

function answered(status: number, body: string): ApiServerFacts {
  const seen = { certificate: undefined, skewMs: 0 };
  return {
    origin: 'https://api',
    unverified: false,
    probe: { kind: 'answered', status, body, ...seen },
  };
}

function failed(problem: Extract<HttpProbe, { kind: 'failed' }>['problem']): ApiServerFacts {
  return {
    origin: 'https://api',
    unverified: false,
    probe: { kind: 'failed', problem, detail: 'detail' },
  };
}

const SERVERS: readonly [what: string, ApiServerFacts, says: RegExp][] = [
  [
    'one that reports its version',
    answered(200, '{"gitVersion":"v1.37.2"}'),
    /^ok .* serves Kubernetes v1\.37\.2/,
  ],
  [
    'one that answers only with credentials',
    answered(401, '{"kind":"Status"}'),
    /^ok kubernetes\.api: https:\/\/api answers$/,
  ],
  [
    'something else',
    answered(200, '<html>'),
    /^failed .* HTTP 200, and without a version → check what runs/,
  ],
  [
    'no one',
    failed('refused'),
    /^failed .* cannot be reached: detail → check that the server runs/,
  ],
  ['a wrong name', failed('no-such-name'), /→ correct the name/],
];

for (const [what, facts, says] of SERVERS) {
  test(`the API server is ${what}: ${says.source}`, () => {
    assert.match(inShort(checkApiServer(facts, 0)[0] ?? assert.fail()), says);
  });
}

test('the API server is asked for its version without credentials', async () => {
  await using server = await answeringServer(() => json({ gitVersion: 'v1.30.0' }), {
    https: true,
  });
  const { ca, origin } = server;
  const access = { server: new URL(`${origin}/k8s/`), tls: { ca }, headers: {} };
  const token = new Secret('a-bearer-token');
  const credentials = { access: async () => ({ ...access, token }), refused: () => {} };
  const found = await examineApiServer(credentials, systemClock);
  assert.deepEqual(
    found.map(({ check, result }) => [check, result]),
    [
      ['kubernetes.api', 'ok'],
      ['kubernetes.certificate', 'ok'],
      ['kubernetes.clock', 'ok'],
    ],
  );
  const [request] = server.requests;
  assert.equal(request?.path, '/k8s/version');
  assert.equal(request?.headers.authorization, undefined);
});

test('credentials that cannot verify the server cause a warning', async () => {
  await using server = await answeringServer(() => json({}), { https: true });
  const tls = { rejectUnauthorized: false };
  const access = { server: new URL(server.origin), tls, headers: {}, token: undefined };
  const credentials = { access: async () => access, refused: () => {} };
  const found = await examineApiServer(credentials, systemClock);
  assert.match(
    inShort(found[1] ?? assert.fail()),
    /^warning kubernetes\.certificate: .* → remove insecure/,
  );
});

/** An API server that gives this answer to each request. */
function clientFor(answer: (request: KubeRequest) => unknown) {
  const requests: KubeRequest[] = [];
  const json = async (request: KubeRequest) => {
    requests.push(request);
    const value = answer(request);
    if (value instanceof Error) throw value;
    return value;
  };
  return { json, requests, stream: () => assert.fail('nothing is streamed'), close: () => {} };
}

function refusedWith(kind: 'forbidden' | 'notFound' | 'unauthorized', detail: string): KubeError {
  return new FinalKubeError(kind, 'request', detail);
}

const ANOTHER = { as: undefined, isAnother: true };
const ITSELF = { as: undefined, isAnother: false };
const IMPERSONATED = { as: 'system:serviceaccount:kv:kv', isAnother: false };

const IDENTITIES: readonly [
  what: string,
  answer: unknown,
  typeof ANOTHER | typeof IMPERSONATED,
  RegExp,
][] = [
  ['itself', { status: { userInfo: { username: 'kv' } } }, ITSELF, /^ok .* these requests as kv$/],
  [
    'another',
    { status: { userInfo: { username: 'ann' } } },
    ANOTHER,
    /^warning .* apply to ann, not to .* → impersonate it with --as/,
  ],
  ['someone of an old server', refusedWith('notFound', 'none'), ITSELF, /^ok .* an unknown user/],
  [
    'someone whose name is missing',
    {},
    IMPERSONATED,
    /^ok .* these requests as system:serviceaccount:kv:kv/,
  ],
  [
    'no one',
    refusedWith('unauthorized', '401 Unauthorized'),
    ITSELF,
    /^failed .* 401 Unauthorized → check whether the credentials/,
  ],
  [
    'a user who cannot impersonate the account',
    refusedWith('forbidden', '403 cannot impersonate'),
    IMPERSONATED,
    /^failed .* → ask for the right to impersonate/,
  ],
];

for (const [what, answer, speaker, says] of IDENTITIES) {
  test(`the API server authenticates these requests as ${what}: ${says.source}`, async () => {
    const identity = await gatherIdentity(clientFor(() => answer));
    assert.match(inShort(checkIdentity(identity, speaker)), says);
  });
}

const OWN: OwnService = { serviceNamespace: 'kv', service: 'vault' };
const [LIST = assert.fail()] = rightsOfController({ kind: 'one', name: 'shop' }, OWN);
const EVERYWHERE = rightsOfController({ kind: 'matching', regex: /x/ }, OWN);
const CREATE_EVENTS = rightTo('create', 'events');
const PATCH_LEASES = rightTo('patch', 'leases');
const CREATE_LEASES = rightTo('create', 'leases');
const WATCH_SLICES = rightTo('watch', 'endpointslices');

function rightTo(verb: string, resource: string) {
  const right = EVERYWHERE.find((one) => one.verb === verb && one.resource === resource);
  return right ?? assert.fail();
}

const REVIEWS: readonly [what: string, right: typeof LIST, answer: unknown, says: RegExp][] = [
  [
    'given',
    LIST,
    { status: { allowed: true } },
    /^ok kubernetes\.rights list pods: allowed in namespace shop/,
  ],
  [
    'missing',
    LIST,
    { status: { allowed: false } },
    /^failed .* not allowed in namespace shop → grant a Role in namespace shop with \{apiGroups: \[""\], resources: \[pods\], verbs: \[list\]\}/,
  ],
  [
    'missing, and useful',
    CREATE_EVENTS,
    { status: { allowed: false } },
    /^warning .* not allowed in all namespaces: no Events .* → grant a ClusterRole with/,
  ],
  [
    'missing to a controller that is to act',
    PATCH_LEASES,
    { status: { allowed: false } },
    /^failed kubernetes\.rights patch leases: not allowed in namespace kv → grant a Role in namespace kv with \{apiGroups: \["coordination\.k8s\.io"\], resources: \[leases\], verbs: \[patch\]\}/,
  ],
  [
    'missing to one that looks for others',
    WATCH_SLICES,
    { status: { allowed: false } },
    /^warning .* in namespace kv: the controllers use Endpoints .*\["discovery\.k8s\.io"\]/,
  ],
  [
    'not known',
    LIST,
    { status: { allowed: false, evaluationError: 'broken' } },
    /^warning .* cannot find out/,
  ],
  [
    'not to be asked for',
    LIST,
    refusedWith('forbidden', '403 no'),
    /^warning .*403 no → check with: kubectl auth can-i list pods/,
  ],
  ['answered by nonsense', LIST, 'nonsense', /^warning/],
];

test('with Raft there is another Lease, and each right on it has its own finding', () => {
  const subjects = (own: typeof OWN) =>
    rightsOfController({ kind: 'one', name: 'shop' }, own).map(
      (right) => checkRight(right, { kind: 'allowed' }).subject,
    );
  const withRaft = subjects({ ...OWN, clusterLease: 'vault-cluster' });
  const lease = new Set(subjects(OWN));
  assert.deepEqual(
    withRaft.filter((subject) => !lease.has(subject)),
    ['get', 'list', 'watch', 'patch'].map((verb) => `${verb} leases/vault-cluster`),
  );
  assert.equal(new Set(withRaft).size, withRaft.length);
});

for (const [what, right, answer, says] of REVIEWS) {
  test(`a right that is ${what}: ${says.source}`, async () => {
    const client = clientFor(() => answer);
    assert.match(inShort(checkRight(right, await reviewRight(client, right))), says);
  });
}

test('a right is checked where it is needed: in one namespace or in all, for one object or all', async () => {
  const client = clientFor(() => ({ status: { allowed: true } }));
  const rights = [LIST, CREATE_EVENTS, PATCH_LEASES, CREATE_LEASES];
  for (const right of rights) await reviewRight(client, right);
  const leases = { group: 'coordination.k8s.io', resource: 'leases', namespace: 'kv' };
  const asked = client.requests.map(({ body }) => fields(body?.value)['spec']);
  assert.deepEqual(JSON.parse(JSON.stringify(asked)), [
    { resourceAttributes: { verb: 'list', group: '', resource: 'pods', namespace: 'shop' } },
    { resourceAttributes: { verb: 'create', group: '', resource: 'events' } },
    { resourceAttributes: { verb: 'patch', ...leases, name: 'vault' } },
    { resourceAttributes: { verb: 'create', ...leases } },
  ]);
});

test('requests that impersonate a service account still authenticate as the user', async () => {
  const access = { server: new URL('https://api'), tls: {}, headers: { 'Impersonate-Group': 'a' } };
  const token = new Secret('a-bearer-token');
  let refused = 0;
  const own = { access: async () => ({ ...access, token }), refused: () => void refused++ };
  const speaking = impersonating(own, 'system:serviceaccount:kv:kv');
  assert.deepEqual(await speaking.access(), {
    ...access,
    token,
    headers: { 'Impersonate-User': 'system:serviceaccount:kv:kv' },
  });
  speaking.refused();
  assert.equal(refused, 1);
});

/** The rights that are needed to create the objects in a folder of deploy/, as `resource namespace`. */
function createdBy(folder: string): string[] {
  const files = globSync(`deploy/${folder}/*.yaml`).filter((file) => !/kustomization/.test(file));
  const objects = files.flatMap((file) =>
    parseAllDocuments(readFileSync(file, 'utf8'), { merge: true }).map((one) => one.toJS()),
  );
  return objects.map(({ kind, metadata }) => {
    const resource = `${kind.toLowerCase()}s`.replace(/ys$/, 'ies');
    return `${resource} ${metadata.namespace}`;
  });
}

test('before the installation, the rights to create all that the manifests contain are checked', () => {
  const needed = (watched: WatchedNamespaces) =>
    rightsOfInstaller(watched, 'kubernetes-vault')
      .map(({ resource, namespace }) => `${resource} ${namespace}`)
      .toSorted();
  // A generator makes the ConfigMap.
  const base = new Set([...createdBy('base'), 'configmaps kubernetes-vault']);
  assert.deepEqual(needed({ kind: 'one', name: 'default' }), [...base].toSorted());
  const inAll = createdBy('components/watch-by-regex');
  const home = [...base].filter((one) => !one.endsWith(' default'));
  assert.deepEqual(needed({ kind: 'matching', regex: /./ }), [...home, ...inAll].toSorted());
});

test('rights with the same resource in two namespaces are two findings', () => {
  const rights = rightsOfInstaller({ kind: 'one', name: 'shop' }, 'kv');
  const subjects = rights.map((right) => checkRight(right, { kind: 'allowed' }).subject);
  assert.equal(new Set(subjects).size, rights.length);
  assert.ok(subjects.includes('create roles') && subjects.includes('create roles in shop'));
});

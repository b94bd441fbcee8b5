import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseAllDocuments } from 'yaml';
import {
  examineApiServer,
  examineKubelets,
} from '../../../../../src/cli/doctor/cluster/api-server.ts';
import {
  examineIdentity,
  examineRight,
  rightsOfController,
  rightsOfInstaller,
} from '../../../../../src/cli/doctor/cluster/kubernetes.ts';
import { systemClock } from '../../../../../src/shared/base/clock.ts';
import { fields } from '../../../../../src/shared/base/json.ts';
import type { WatchedNamespaces } from '../../../../../src/shared/base/pattern.ts';
import { Secret } from '../../../../../src/shared/base/secret.ts';
import { impersonating } from '../../../../../src/shared/kube/api/credentials.ts';
import {
  FinalKubeError,
  RetryableKubeError,
} from '../../../../../src/shared/kube/api/kube-error.ts';
import { answering } from '../../../../support/doctor/answering-client.ts';
import { inShort } from '../../../../support/doctor/findings.ts';
import { answeringServer, json } from '../../../../support/servers/answering-server.ts';

for (const [answer, says, tls] of [
  [json({ gitVersion: 'v1\u001b' }), /^ok .* Kubernetes v1\\x1b\nok .*certificate.*\nok .*clock/],
  [json({ kind: 'Status' }, 401), /^ok kubernetes\.api: \S+ answers\n/],
  [{ status: 200, body: '<html>' }, /^failed .* HTTP 200 and no version → check what is running/],
  [json({}), /warning .*certificate: .* → remove insecure/, { rejectUnauthorized: false }],
] as const) {
  test(`the API server is examined without credentials: ${says.source}`, async () => {
    await using api = await answeringServer(() => answer, { https: true });
    const [server, token] = [new URL(`${api.origin}/k8s/`), new Secret('a-bearer-token')];
    const access = async () => ({ server, token, tls: tls ?? { ca: api.ca }, headers: {} });
    const found = await examineApiServer({ access, refused: () => {} }, systemClock);
    assert.match(found.map(inShort).join('\n'), says);
    const [request] = api.requests;
    assert.deepEqual([request?.path, request?.headers.authorization], ['/k8s/version', undefined]);
  });
}

const refusal = (kind: FinalKubeError['kind']) => new FinalKubeError(kind, 'request', 'no');
const ANN = { status: { userInfo: { username: 'ann' } } };

for (const [answer, user, says] of [
  [ANN, {}, /^ok .* these requests as ann$/],
  [ANN, { isAnother: true }, /^warning .* apply to ann, not to .* → impersonate it with --as/],
  [{}, { as: 'kv' }, /^ok .* these requests as kv/],
  [refusal('notFound'), {}, /^ok .* an unknown user/],
  [refusal('unauthorized'), {}, /^failed .* no → check whether the credentials/],
  [
    new RetryableKubeError('unreachable', 'request', 'no answer'),
    {},
    /^failed .* no answer → check each API server/,
  ],
  [refusal('forbidden'), { as: 'kv' }, /^failed .* → request permission to impersonate/],
] as const) {
  test(`the identity is reported: ${says.source}`, async () => {
    const checked = { as: undefined, isAnother: false, ...user };
    assert.match(inShort(await examineIdentity(answering(answer), checked)), says);
  });
}

const OWN = { serviceNamespace: 'kv', service: 'vault' };
const SHOP = { kind: 'one', name: 'shop' } as const;
const [LIST = assert.fail()] = rightsOfController({ ...OWN, watch: SHOP }, 'lease');
const EVERYWHERE = rightsOfController({ ...OWN, watch: { kind: 'matching', regex: /x/ } }, 'lease');
const CREATE_EVENTS = rightTo('create', 'events');
const PATCH_LEASES = rightTo('patch', 'leases');
const CREATE_LEASES = rightTo('create', 'leases');
const WATCH_SLICES = rightTo('watch', 'endpointslices');

function rightTo(verb: string, resource: string) {
  const right = EVERYWHERE.find((one) => one.verb === verb && one.resource === resource);
  return right ?? assert.fail();
}

const [ALLOWED, DENIED] = [true, false].map((allowed) => ({ status: { allowed } }));

for (const [right, answer, says] of [
  [LIST, ALLOWED, /^ok kubernetes\.rights list pods: allowed in namespace shop/],
  [LIST, DENIED, /^failed .* → grant a Role in namespace shop .*\[pods\], verbs: \[list\]\}/],
  [CREATE_EVENTS, DENIED, /^warning .* in all namespaces: no Events .* → grant a ClusterRole/],
  [
    rightTo('watch', 'events'),
    DENIED,
    /^warning .* needs longer to notice .*\[events\], verbs: \[watch\]/,
  ],
  [PATCH_LEASES, DENIED, /^failed .* namespace kv with \{apiGroups: \["coordination\.k8s\.io"\]/],
  [WATCH_SLICES, DENIED, /^warning .* the controllers use Endpoints .*\["discovery\.k8s\.io"\]/],
  [LIST, { status: { allowed: false, evaluationError: 'broken' } }, /^warning .* cannot find out/],
  [LIST, refusal('forbidden'), /^warning .* no → check with: kubectl auth can-i list pods/],
  [LIST, 'nonsense', /^warning .* does not say/],
] as const) {
  test(`a right is reported: ${says.source}`, async () => {
    assert.match(inShort(await examineRight(answering(answer), right)), says);
  });
}

test('a right is checked where it is needed: in one namespace or in all, for one object or all', async () => {
  const client = answering(ALLOWED);
  const rights = [LIST, CREATE_EVENTS, PATCH_LEASES, CREATE_LEASES];
  for (const right of rights) await examineRight(client, right);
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

test('rights that differ only in their namespace or their Lease are separate findings', async () => {
  const withRaft = rightsOfController({ ...OWN, watch: SHOP }, 'raft');
  const rights = [...rightsOfInstaller(SHOP, 'kv'), ...withRaft];
  const found = await Promise.all(rights.map((right) => examineRight(answering(ALLOWED), right)));
  const subjects = new Set(found.map(({ subject }) => subject));
  assert.equal(subjects.size, rights.length);
  assert.ok(subjects.has('create roles in shop') && subjects.has('patch leases/vault-cluster'));
});

test('a denied list of nodes is a warning, if the admission policy should have brought that permission', async () => {
  const stream = () => {
    throw new FinalKubeError('forbidden', 'list nodes', 'HTTP 403');
  };
  const client = { ...answering({ gitVersion: 'v1.35.0' }), stream };
  const report = (await examineKubelets(client, true)).map(inShort).join();
  assert.match(report, /^warning kubernetes\.kubelets: no permission .* → grant .*\[nodes\]/);
  assert.deepEqual(await examineKubelets(client, false), []);
});

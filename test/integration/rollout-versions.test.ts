/** What the init container reports, what the leader reads, and which versions a revision keeps, on a real Vault. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { setupPolicies } from '../../src/cli/common/access/policies.ts';
import { examinePodLeases } from '../../src/cli/doctor/pod/leases.ts';
import { readEngines } from '../../src/cli/doctor/vault/engines.ts';
import { examineLeaseRights } from '../../src/cli/doctor/vault/metadata-rights.ts';
import { readOwnPolicies } from '../../src/cli/doctor/vault/own-policies.ts';
import { grantedVersions } from '../../src/controller/pods/granted-paths.ts';
import { decodePodWithTokenClaim } from '../../src/controller/pods/token-claim.ts';
import { readMetadata } from '../../src/controller/workloads/observe/kv-metadata.ts';
import { Schedule } from '../../src/controller/workloads/observe/schedule.ts';
import { VersionPoller } from '../../src/controller/workloads/observe/version-poller.ts';
import { restoreSecret } from '../../src/controller/workloads/report/vault-commands.ts';
import { commandsIn } from '../../src/shared/base/advice.ts';
import { stoppable, systemClock } from '../../src/shared/base/clock.ts';
import { createLog } from '../../src/shared/base/logger.ts';
import { Secret } from '../../src/shared/base/secret.ts';
import { createVaultClient, type VaultClient } from '../../src/shared/vault/client/vault-client.ts';
import {
  FinalVaultError,
  RetryableVaultError,
  type VaultError,
} from '../../src/shared/vault/client/vault-error.ts';
import { parseExpiry } from '../../src/shared/wire/expiry.ts';
import {
  encodeExpiry,
  encodeRevisions,
  MAX_RECORD_BYTES,
  RECORD_KEY,
} from '../../src/shared/wire/revision-record.ts';
import {
  isSameVersion,
  parseVersions,
  type VersionReport,
} from '../../src/shared/wire/versions.ts';
import { Writer } from '../../src/writer/writer.ts';
import type { KubeObject } from '../support/chart/rendered-chart.ts';
import { secretsVault } from '../support/init/secrets-vault.ts';
import { virtualPod } from '../support/init/virtual-pod.ts';
import { shared } from '../support/installation/shared.ts';
import { asPod } from '../support/kube/pod-json.ts';
import { aPod } from '../support/kube/pods.ts';
import { grants } from '../support/leader.ts';
import { ScratchFolder } from '../support/real/scratch-folder.ts';
import { RolloutWorld } from '../support/rollouts/rollout-world.ts';
import { realReader } from '../support/secrets/real-reader.ts';
import { Administrator } from '../support/setup.ts';
import { until } from '../support/until.ts';
import { ModelApi } from '../support/writer/model-api.ts';
import { listOf } from '../support/writer/writer-world.ts';

const rig = await shared(secretsVault());
const post = (path: string, body: object = {}) => rig.vault.request('POST', path, body);
const folder = new ScratchFolder('versions');
const { signal } = new AbortController();
const REPORTING = { REPORT_VERSIONS: 'true' };
let pods = 0;
await until('KV is ready', () => rig.put('shared/first', { a: 'one' }));

/** The termination message of an init container with these lines. */
async function messageOf(VAULT_SECRETS: string, more: Record<string, string> = REPORTING) {
  const { VAULT_NAMESPACE: namespace } = more;
  using pod = await realReader(rig.vault, namespace ? { namespace } : {});
  const { vault, login } = pod.reader.access;
  const CREDENTIALS_PATH = folder.file(`pod-${++pods}`);
  mkdirSync(CREDENTIALS_PATH);
  const environment = { VAULT_SECRETS, CREDENTIALS_PATH, ...more };
  const init = virtualPod({ clock: systemClock, vault, environment, newToken: async () => login });
  const message = await until('the init container has ended', () => init.termination());
  assert.match(message, /^delivered/);
  return message;
}

async function reportOf(lines: string) {
  return parseVersions(await messageOf(lines)) ?? assert.fail('there is no report');
}

/** Reads with the controllers' policy, which allows only the metadata. */
async function latestAt(path: string) {
  const allowed = ['secret/metadata/shared/*', 'team/secret/metadata/shared/*'];
  using leader = await realReader(rig.vault, { allowed });
  const { vault, login } = leader.reader.access;
  const client = {
    ...vault,
    send: (request, how) => vault.send({ ...request, token: login.token }, how),
  } satisfies typeof vault;
  // The local time is deliberately wrong, because the age must come from Vault's clock.
  return await readMetadata(client, path, 0, signal);
}

const latestOf = (name: string) => latestAt(`secret/metadata/shared/${name}`);

test('the leader finds the version that the pod has read, however the path was written', async () => {
  await rig.put('shared/data/a b', { a: 'one' });
  await rig.put('shared/data/a b', { a: 'two' });
  await rig.put('shared/db', { a: 'hunter2' });
  const message = await messageOf(`
    a = secret/shared/db#a
    b = secret/data/shared/db?version=0#a
    c = {{with secret "secret/data/shared/data/a b"}}{{.Data.data.a}}{{end}}
    pinned = secret/shared/first?version=1#a
    later [optional] = secret/shared/later#a`);
  assert.doesNotMatch(message, /hunter2/);
  const report = parseVersions(message) ?? assert.fail();
  const granted = grantedVersions(grants(), 'shop', report);
  assert.deepEqual(
    granted.map(({ metadataPath, version, isOptional }) => [metadataPath, version, isOptional]),
    [
      ['secret/metadata/shared/db', 1, false],
      ['secret/metadata/shared/data/a b', 2, false],
      ['secret/metadata/shared/later', 0, true],
    ],
  );
  for (const secret of granted)
    assert.ok(isSameVersion(secret, await latestAt(secret.metadataPath)));
  assert.deepEqual([report.unfollowed, report.isComplete], [[], true]);
});

test('without REPORT_VERSIONS, the message has one line', async () => {
  assert.doesNotMatch(await messageOf('a = secret/shared/first#a', {}), /\n/);
});

test('the first certificate of at least an hour sets the time, and the rest is named', async () => {
  await post('old/shop/v1', { a: 'one' });
  const report = await reportOf(`
    day = pki/issue/web#certificate common_name=a.test ttl=24h
    hour = pki/issue/web#certificate common_name=a.test ttl=1h
    short = pki/issue/web#certificate common_name=a.test ttl=58m
    token = auth/token/create#client_token ttl=2h
    v1 = old/shop/v1#a`);
  assert.ok(Math.abs((report.replaceAfterSeconds ?? 0) - 2_400) < 10);
  assert.deepEqual(report.leases?.paths, ['auth/token/create']);
  assert.deepEqual(report.unfollowed, [
    { reason: 'short-lived', paths: ['pki/issue/web'] },
    { reason: 'unversioned', paths: ['old/shop/v1'] },
  ]);
});

test("a revoked lease shows with setup's policy, though the report has no lease ID, and the doctor misses that right in an older one", async (t) => {
  await post('pki/roles/leased', { allow_any_name: true, key_type: 'ec', generate_lease: true });
  const path = 'pki/issue/leased';
  const line = `a = ${path}#certificate common_name=a.test ttl=2h`;
  const first = await messageOf(line);
  const [key] = (await rig.vault.request<KubeObject>('LIST', `sys/leases/lookup/${path}`)).data
    .keys;
  assert.ok(!first.includes(key.slice(0, 8)));
  const messages = [first, await messageOf(line)];

  const granting = (write: string[]) => [{ namespaces: ['shop'], read: [], write }];
  const roles = { ...(grants().namespaceRoles ?? assert.fail()), grants: granting([path]) };
  const settings = { ...grants(), namespaceRoles: roles };
  const { auth } = await rig.vault.request<KubeObject>('POST', 'auth/token/create', {
    policies: ['leader'],
  });
  const leader = createVaultClient(
    { address: rig.vault.addr, token: () => new Secret(auth.client_token) },
    systemClock,
  );
  t.after(() => leader.close());
  /** The results for the right, and for each pod, after setup has run with these paths in a grant. */
  const resultsWith = async (...paths: string[]) => {
    const plan = {
      cluster: { name: 'prod' },
      kv: 'secret',
      folder: 'apps',
      namespace: 'kv',
      grants: granting(paths),
    };
    const known = {
      accountsAccessor: 'a',
      podsAccessor: 'p',
      dataPrefix: 'secret/data',
      onMetadata: 'read',
    };
    await post('sys/policies/acl/leader', {
      policy: setupPolicies(plan, known)['prod-controllers'],
    });
    const deps = { vault: leader, roles, engines: await readEngines(leader) };
    const ownPolicies = readOwnPolicies(leader);
    const findings = await examineLeaseRights({ ...deps, ownPolicies }, settings.rollouts);
    for (const message of messages) {
      const json = asPod(
        aPod({ namespace: 'shop' })
          .annotated('web')
          .withInitRunning()
          .withInitEnded(0, message)
          .build(),
      );
      const pod = decodePodWithTokenClaim(json) ?? assert.fail();
      findings.push(
        ...(await examinePodLeases({ settings, connect: async () => leader }, { pod, json })),
      );
    }
    for (const { result, reason } of findings.slice(1))
      if (result === 'ok') assert.match(reason, /the database .* is not checked/);
    return findings.map(({ result }) => result).join(' ');
  };
  assert.equal(await resultsWith(), 'warning warning warning');
  assert.equal(await resultsWith('pki/issue/*'), 'ok ok ok');
  await post('sys/leases/revoke', { lease_id: `${path}/${key}`, sync: true });
  assert.equal(await resultsWith(path), 'ok failed ok');
  await post(`sys/leases/revoke-prefix/${path}`, { sync: true });
  assert.equal(await resultsWith(path), 'ok failed failed');
});

test("the pod's own token is reported as a lease, and not as a secret without versions", async () => {
  const message = await messageOf('token = auth/token/lookup-self#id');
  assert.match(message, / use=leases/);
  const { leases, unfollowed } = parseVersions(message) ?? assert.fail();
  assert.deepEqual([leases?.paths, unfollowed], [['auth/token/lookup-self'], []]);
});

test('a version is gone when it is deleted or destroyed, but not while its deletion is only planned', async () => {
  await post('secret/metadata/shared/key', { delete_version_after: '1h' });
  assert.partialDeepStrictEqual(await latestOf('key'), { version: 0, isDeleted: true });
  await rig.put('shared/key', { a: 'one' });
  const first = await latestOf('key');
  assert.ok(!first.isDeleted && first.ageMs < 60_000);
  for (const [verb, isDeleted] of [
    ['delete', true],
    ['undelete', false],
    ['destroy', true],
  ] as const) {
    await post(`secret/${verb}/shared/key`, { versions: [1] });
    assert.partialDeepStrictEqual(await latestOf('key'), { version: 1, isDeleted }, verb);
  }
  await rig.vault.request('DELETE', 'secret/metadata/shared/key');
  assert.ok((await latestOf('key')).isDeleted);
  await rig.put('shared/key', { a: 'recreated' });
  const recreated = await latestOf('key');
  assert.deepEqual([recreated.version, isSameVersion(recreated, first)], [1, false]);
});

for (const [name, settings, harm, command] of [
  ['deleted', '', 'delete $S', /undelete/],
  ['replaced', '', 'put $S a=wrong; vault kv delete $S', /rollback/],
  [
    'expiring',
    '-delete-version-after=24h',
    'put $S a=wrong; vault kv metadata put -cas-required $S',
    /kv get/,
  ],
  ['pushed-out', '-max-versions=1', 'put $S a=wrong', undefined],
  ['destroyed', '', 'destroy -versions=1 $S', undefined],
  ['begun-again', '', 'metadata delete $S; vault kv put $S a=wrong', undefined],
] as const) {
  test(`for a version that is ${name}, the Event has ${command ? 'a command that restores it' : 'no command'}`, async () => {
    const path = `secret/shared/restore-${name}`;
    const types = (commands: string) =>
      new Administrator(rig.vault).types(`S=${path}; ${commands}`);
    if (settings) await types(`vault kv metadata put ${settings} $S`);
    await rig.put(`shared/restore-${name}`, { a: 'good' });
    const inUse = { ...(await latestOf(`restore-${name}`)), path };
    await types(`vault kv ${harm}`);
    const metadata = await until("Vault's clock has passed the write", async () => {
      const latest = await latestOf(`restore-${name}`);
      return latest.asOf > inUse.createdAt && latest;
    });
    const remedy = restoreSecret(inUse, { pods: [], vault: new Map([[path, metadata]]) });
    const [advised, check] = commandsIn(remedy).toReversed();
    if (command === undefined) return assert.equal(advised, undefined);
    assert.match(advised ?? '', command);
    assert.equal(check === undefined, name === 'deleted', 'only an undelete needs no check');
    const expected = /current_version \d+/.exec(String(remedy))?.[0];
    if (check) await types(`${check} | tr -s ' ' | grep -x '${expected}'`);
    await types(`${advised} && [ "$(vault kv get -field=a $S)" = good ]`);
  });
}

test('custom metadata is no new version, and the policy for metadata reads no secret', async () => {
  const before = await latestOf('first');
  await post('secret/metadata/shared/first', { custom_metadata: { owner: 'shop' } });
  assert.ok(isSameVersion(before, await latestOf('first')));
  for (const part of ['data', 'subkeys']) {
    await assert.rejects(latestAt(`secret/${part}/shared/first`), { kind: 'denied' });
  }
});

test('a 403 makes a path unreadable only if the token is valid', async () => {
  const [secret, leases] = [
    'secret/metadata/shared/first',
    'sys/leases/lookup/database/creds/web/',
  ];
  using first = await realReader(rig.vault, { allowed: [secret] });
  using second = await realReader(rig.vault, { allowed: [secret] });
  const { vault: client, login } = first.reader.access;
  const [revoked, valid] = [login.token, second.reader.access.login.token];
  await post('auth/token/revoke', { token: revoked.reveal() });

  /** The requests use these tokens in turn, and then keep the last one. */
  async function poll(path: string, ...tokens: Secret[]) {
    const nextToken = () => (tokens.length > 1 ? tokens.shift() : tokens[0]);
    const vault: VaultClient = {
      ...client,
      send: (request, how) => client.send({ ...request, token: nextToken() }, how),
    };
    const logger = createLog('error', systemClock, () => {});
    const timing = { clock: systemClock, random: () => 0, intervalMs: 60_000 };
    const deps = { ...timing, vault, logger, settings: grants(), mayCheck: () => true };
    const schedule = new Schedule(deps);
    schedule.setPaths('shop', [path]);
    const poller = new VersionPoller(deps, schedule);
    await poller.recheck(path, signal);
    return poller.lastResult(path)?.kind;
  }
  assert.equal(await poll(secret, revoked), undefined);
  assert.equal(await poll(leases, revoked), undefined);
  assert.equal(await poll(secret, revoked, valid), 'read', 'after a new login');
  assert.equal(await poll(leases, valid), 'unreadable');
});

test('the leader finds a secret in a child namespace, whether the pod logs in there or names it in the path', async (t) => {
  const hasNamespaces = await post('sys/namespaces/team').then(
    () => true,
    () => false,
  );
  if (!hasNamespaces) return t.skip('this Vault has no namespaces');
  await post('team/sys/mounts/secret', { type: 'kv-v2' });
  await until('KV is ready', () => post('team/secret/data/shared/db', { data: { a: 'team' } }));
  for (const message of [
    await messageOf('a = secret/shared/db#a', { ...REPORTING, VAULT_NAMESPACE: 'team' }),
    await messageOf('a = team/secret/shared/db#a'),
  ]) {
    const [secret] = grantedVersions(grants(), 'shop', parseVersions(message) ?? assert.fail());
    assert.equal(secret?.metadataPath, 'team/secret/metadata/shared/db');
    assert.ok(isSameVersion(secret, await latestAt(secret.metadataPath)));
  }
});

const HASH = '7d9c5b6f4';

interface StartOptions {
  /** The text of the mounted record. Without it, the ConfigMap does not exist. */
  readonly record?: string;
  readonly environment?: Record<string, string>;
  readonly token?: Parameters<typeof realReader>[1];
  /** The errors that the first reads of secrets get instead of Vault's answers. */
  readonly faults?: VaultError[];
}

/** Runs the init container of a pod of the revision HASH to its end. */
async function start(
  VAULT_SECRETS: string,
  { record, faults = [], ...options }: StartOptions = {},
) {
  using pod = await realReader(rig.vault, options.token);
  const { vault: client, login } = pod.reader.access;
  const queries: string[] = [];
  const vault: VaultClient = {
    ...client,
    async send(request, how) {
      if (!request.path.startsWith('secret/data/')) return await client.send(request, how);
      queries.push(request.query ?? '');
      const fault = faults.shift();
      if (fault !== undefined) throw fault;
      return await client.send(request, how);
    },
  };
  const [CREDENTIALS_PATH, VERSIONS_PATH] = [
    folder.file(`pod-${++pods}`),
    folder.file(`record-${pods}`),
  ];
  for (const path of [CREDENTIALS_PATH, VERSIONS_PATH]) mkdirSync(path);
  if (record !== undefined) writeFileSync(join(VERSIONS_PATH, RECORD_KEY), record);
  const environment = {
    ...REPORTING,
    VAULT_SECRETS,
    CREDENTIALS_PATH,
    VERSIONS_PATH,
    POD_TEMPLATE_HASH: HASH,
    ...options.environment,
  };
  const init = virtualPod({ clock: systemClock, vault, environment, newToken: async () => login });
  const message = await until('the init container has ended', () => init.termination());
  const names = readdirSync(CREDENTIALS_PATH).filter((name) => /^[a-z]+$/.test(name));
  return {
    message,
    queries,
    files: Object.fromEntries(
      names.map((name) => [name, readFileSync(join(CREDENTIALS_PATH, name), 'utf8')]),
    ),
    versions: parseVersions(message)?.versions ?? [],
    warnings: init.saidAt('warn').join('\n'),
    lines: init.lines,
  };
}

/** Starts a first pod, and returns what the leader records once that pod has been ready. */
async function recordAfter(lines: string) {
  const { versions } = await start(lines);
  const revision = {
    hash: HASH,
    template: '',
    release: '',
    hasWorked: true,
    hasFailed: false,
    completedAt: undefined,
    versions: [],
    mounts: [],
    pins: versions.map((one) => ({ ...one, path: one.mount + one.name })),
  };
  return encodeExpiry(Date.now() + 3_600_000) + encodeRevisions('Deployment/web', [revision]);
}

/** A secret whose version 1, `good`, is recorded, and whose latest version is `wrong`. */
async function changedSecret(name: string) {
  await rig.put(`shared/${name}`, { a: 'good' });
  const line = `a = secret/shared/${name}#a`;
  const record = await recordAfter(line);
  await rig.put(`shared/${name}`, { a: 'wrong' });
  return { line, record };
}

test('a later pod reads and reports the versions of its revision, unless a line names a version', async () => {
  for (const a of ['one', 'two']) await rig.put('shared/kept', { a });
  const lines = `
    line = secret/shared/kept#a
    zero = secret/data/shared/kept?version=0#a
    template = {{with secret "secret/data/shared/kept"}}{{.Data.data.a}}{{end}}
    named = secret/shared/kept?version=1#a
    absent [optional] = secret/shared/absent#a`;
  const record = await recordAfter(lines);
  const first = await start(lines);
  await rig.put('shared/kept', { a: 'three' });
  await rig.put('shared/absent', { a: 'created' });

  const byLabel = { POD_TEMPLATE_HASH: '', CONTROLLER_REVISION_HASH: HASH };
  for (const environment of [{}, byLabel]) {
    const later = await start(lines, { record, environment });
    assert.deepEqual(later.files, { line: 'two', zero: 'two', template: 'two', named: 'one' });
    assert.deepEqual([later.versions, later.warnings], [first.versions, '']);
    const [logged, ...repeated] = later.lines.filter(({ msg }) =>
      /recorded for this revision/.test(msg),
    );
    const versions = { 'secret/shared/kept': 2, 'secret/shared/absent': 0 };
    assert.partialDeepStrictEqual(logged, { revision: HASH, versions });
    assert.deepEqual(repeated, []);
  }
  const next = await start(lines, { record, environment: { POD_TEMPLATE_HASH: 'other' } });
  assert.partialDeepStrictEqual(next.files, { line: 'three', absent: 'created' });
});

test('a virtual Secret keeps its version', async () => {
  const { record } = await changedSecret('referenced');
  const [annotations, volume] = [
    folder.file('annotations'),
    folder.file('volumes/kubernetes-vault-env'),
  ];
  for (const path of [annotations, volume]) mkdirSync(path, { recursive: true });
  const env = [{ container: 'web', secret: 'from-vault.referenced', key: 'a' }];
  const SECRET_REFERENCES = JSON.stringify({
    folder: 'secret/{namespace}',
    env,
    volumes: [],
    readers: [],
  });
  const environment = { SECRET_REFERENCES, ANNOTATIONS_PATH: annotations, POD_NAMESPACE: 'shared' };
  const pod = await start('', { record, environment });
  assert.partialDeepStrictEqual(
    pod.versions,
    [{ name: 'shared/referenced', version: 1 }],
    pod.message,
  );
  assert.match(readFileSync(join(volume, 'env'), 'utf8'), /='good'/);
});

test('if the kept version is gone, the latest is read at once, with a warning', async () => {
  const removals: Record<string, (path: string) => Promise<unknown>> = {
    deleted: (path) => post(`secret/delete/${path}`, { versions: [1] }),
    destroyed: (path) => post(`secret/destroy/${path}`, { versions: [1] }),
    async displaced(path) {
      await post(`secret/metadata/${path}`, { max_versions: 1 });
      await rig.put(path, { a: 'wrong' });
    },
    async recreated(path) {
      await rig.vault.request('DELETE', `secret/metadata/${path}`);
      for (const a of ['another first', 'wrong']) await rig.put(path, { a });
    },
  };
  for (const [name, remove] of Object.entries(removals)) {
    const { line, record } = await changedSecret(name);
    await remove(`shared/${name}`);
    const pod = await start(line, { record });
    assert.deepEqual([pod.files, pod.queries], [{ a: 'wrong' }, ['version=1', '']], name);
    assert.match(pod.warnings, /^this revision keeps version 1, but Vault no longer has it[^\n]*$/);
    assert.ok(isSameVersion(pod.versions[0] ?? assert.fail(), await latestOf(name)), name);
  }
});

test('a policy that denies the parameter gives the latest version, and the advice restores the kept one', async () => {
  const { line, record } = await changedSecret('parameter');
  for (const rule of [
    'denied_parameters = { "version" = [] }',
    'allowed_parameters = { "other" = [] }',
  ]) {
    const pod = await start(line, { record, token: { rule } });
    assert.deepEqual([pod.files, pod.queries], [{ a: 'wrong' }, ['version=1', '', 'version=1']]);
    assert.match(pod.warnings, /allow the parameter version/);
    assert.equal(pod.versions[0]?.version, 2);
  }
  const rule = 'allowed_parameters = { "other" = [], "version" = [] }';
  assert.deepEqual((await start(line, { record, token: { rule } })).files, { a: 'good' });
});

test('neither an outage nor a standby that lags makes a pod take the latest version', async () => {
  const { line, record } = await changedSecret('outage');
  const faults = (['unavailable', 'throttled', 'unreachable'] as const).map(
    (kind) => new RetryableVaultError(kind, 'read', 'a fault'),
  );
  const afterOutage = await start(line, { record, faults });
  assert.deepEqual(afterOutage.queries, Array(4).fill('version=1'));
  const afterLag = await start(line, {
    record,
    faults: [new FinalVaultError('denied', 'read', 'permission denied')],
  });
  for (const pod of [afterOutage, afterLag])
    assert.deepEqual([pod.files, pod.warnings], [{ a: 'good' }, '']);
});

test('a kept version costs a token no more uses, and outlives the deletion of the latest', async () => {
  const { line, record } = await changedSecret('uses');
  await post('secret/delete/shared/uses', { versions: [2] });
  const pod = await start(line, { record, token: { uses: 1 } });
  assert.deepEqual([pod.files, pod.queries], [{ a: 'good' }, ['version=1']]);
});

test('without a usable record, a pod reads the latest versions', async () => {
  const { line, record } = await changedSecret('unusable');
  const expired = record.replace(/^.*\n/, encodeExpiry(Date.now() - 1));
  for (const text of [expired, record.slice(5), record + '\n'.repeat(MAX_RECORD_BYTES)]) {
    const pod = await start(line, { record: text });
    assert.deepEqual(pod.files, { a: 'wrong' });
    assert.match(pod.warnings, /ignoring the recorded secret versions/);
  }
  const first = await start(line);
  assert.deepEqual([first.files, first.warnings], [{ a: 'wrong' }, '']);
});

/**
 * Gives a leader on virtual time the report of a real init container, and Vault's current response for the secret's metadata.
 * @param minutes how far Vault's clock has moved on
 */
async function eventsOfLeader(report: VersionReport, name: string, minutes = 1): Promise<string> {
  const metadata = JSON.stringify(await rig.vault.request('GET', `secret/metadata/shared/${name}`));
  const world = new RolloutWorld(5);
  const model = { ...world.kv.client };
  world.kv.client.send = async (request, how) => {
    if (request.path !== `secret/metadata/shared/${name}`) return await model.send(request, how);
    how?.onDate?.(new Date(Date.now() + minutes * 60_000).toUTCString());
    return metadata;
  };
  world.add({ report });
  await world.advanceSeconds(20);
  return world.events().join('\n');
}

test('the leader reports a named version as lost exactly when Vault no longer returns it', async () => {
  const write = () => rig.put('shared/named', { a: 'one' });
  const apply = (verb: string) => () => post(`secret/${verb}/shared/named`, { versions: [1] });
  await write();
  const report = await reportOf('a = secret/shared/named?version=1#a');
  const nineWrites = () => Promise.all(Array.from({ length: 9 }, write));
  for (const [step, isLost] of [
    [nineWrites, false],
    [apply('delete'), true],
    [apply('undelete'), false],
    [write, true],
    [() => rig.vault.request('DELETE', 'secret/metadata/shared/named').then(write), false],
    [apply('destroy'), true],
  ] as const) {
    await step();
    const read = rig.vault.request('GET', 'secret/data/shared/named?version=1');
    await (isLost ? assert.rejects(read) : read);
    const expected = isLost
      ? /^\S+ VaultVersionLost .*version 1 of secret\/shared\/named.*$/
      : /^$/;
    assert.match(await eventsOfLeader(report, 'named'), expected);
  }
});

/** What a sidecar and a writer report about a secret, this many minutes from now. */
async function problemsOfPods(source: string, minutes: number): Promise<string[]> {
  const api = new ModelApi();
  const list = listOf('secrets', { a: { keys: { a: source } } });
  api.lists.set('shop/secrets-writer', list);
  const reasons = [];
  for (const isWriter of [false, true]) {
    using pod = await realReader(rig.vault);
    const { vault, login } = pod.reader.access;
    const listFile = folder.write(`pod-${++pods}/.kubernetes-secrets.json`, list);
    const clock = stoppable({ ...systemClock, wallClock: () => Date.now() + minutes * 60_000 });
    using _timers = { [Symbol.dispose]: () => clock.stop() };
    const sidecar = virtualPod({
      ...{ clock, vault, newToken: async () => login },
      environment: {
        KEEP_RENEWING: 'true',
        CREDENTIALS_PATH: dirname(listFile),
        VAULT_SECRETS: isWriter ? '' : `a = ${source}`,
      },
      ...(isWriter && {
        planPodSecrets: (deps) =>
          new Writer(deps, listFile, (path, patch) => api.send(path, patch)),
      }),
    });
    const probe = isWriter ? '/livez/secrets' : '/readyz';
    await until(
      'the secret is delivered',
      async () =>
        (await sidecar.get(probe)).status < 400 || assert.fail(JSON.stringify(sidecar.lines)),
    );
    const { problems = [] } = parseExpiry((await sidecar.get('/expiry')).body);
    reasons.push(...problems.map(({ reason }) => reason));
  }
  return reasons;
}

for (const place of ['secret', 'mount']) {
  test(`with delete_version_after on the ${place}, the leader, a sidecar and a writer warn, until their advice is followed`, async () => {
    const name = `scheduled-by-${place}`;
    const setting = place === 'mount' ? 'secret/config' : `secret/metadata/shared/${name}`;
    const expectWarnings = async (query: string, minutes: number, areDue: boolean) => {
      const source = `secret/shared/${name}${query}#a`;
      const events = await eventsOfLeader(await reportOf(`a = ${source}`), name, minutes);
      assert.match(events, areDue ? /^\S+ VaultDeletionScheduled .*version 1 .*$/ : /^$/);
      const expected = Array(areDue ? 2 : 0).fill('deletion-scheduled');
      assert.deepEqual(await problemsOfPods(source, minutes), expected);
    };
    await post(setting, { delete_version_after: '1000m' });
    await rig.put(`shared/${name}`, { a: 'one' });
    await post(setting, { delete_version_after: '0s' });
    await expectWarnings('', 880, false);
    await expectWarnings('', 920, true);
    await rig.put(`shared/${name}`, { a: 'one' });
    await expectWarnings('', 920, false);
    await expectWarnings('?version=1', 920, true);
  });
}

/** What `check` finds in VaultSecrets, and in the workloads that use their Secrets. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { report } from '../../../../src/cli/check/report.ts';
import { withAccessFile } from '../../../../src/cli/common/inputs/access-file.ts';
import { vaultSecretWith, webWith, writerWith } from '../../../support/check.ts';
import { renderingFrom } from '../../../support/check-report.ts';

const ACCESS = `
namespaces: [shop]
real-secrets: true
secrets:
  registry: { from: secret/shared/registry, namespaces: ['*'] }
grants:
  - { namespaces: [shop], read: [secret/shared/mail] }
  - { namespaces: [shop], service-accounts: [ledger], read: [secret/private/ledger] }
groups:
  - { name: previews, namespaces: ['pr-*'], folder: previews/web }
`;

interface Options {
  readonly namespace?: string;
  readonly isNamespaceAssumed?: boolean;
  readonly access?: string;
}

function check(objects: readonly object[], { access = ACCESS, ...options }: Options = {}) {
  const command = { operands: [], valueFlags: [], chartFlags: [], accessFile: 'access.yaml' };
  const target = withAccessFile({ ...command, namespace: 'shop', ...options }, () => access);
  const text = objects.map((one) => stringify(one)).join('---\n');
  return report({ renderings: [renderingFrom({ file: 'a.yaml', text })], skipped: [] }, target);
}

/** A line for each finding. */
function findingsIn(objects: readonly object[], options?: Options): string {
  return check(objects, options)
    .workloads.flatMap(({ findings }) => findings)
    .map((one) => `${one.location.line} ${one.severity} ${one.name}: ${one.message}`)
    .join('\n');
}

const from = './settings';
const VALID = vaultSecretWith({ from });

test('a correct VaultSecret is checked in full, also in a list', () => {
  const spec = {
    from: [from, 'secret/shared/mail'],
    keys: { url: `{{ (secret "./db").Data.data.user }}@\${HOST}`, dropped: null },
    constants: { script: 'echo $HOME from-vault.db' },
    labels: null,
    takeOver: 'if-equal',
  };
  const { workloads, coverage, secrets } = check([
    { kind: 'List', items: [vaultSecretWith(spec)] },
  ]);
  assert.partialDeepStrictEqual(workloads, [
    { name: 'VaultSecret shop/settings', result: 'no errors found' },
  ]);
  assert.deepEqual([coverage, secrets], [{ full: 1, partial: 0, unrendered: [] }, []]);
});

for (const [object, expected] of [
  [vaultSecretWith({ form: from }), /^6 .*spec.form is unknown: the nearest name is from$/],
  [vaultSecretWith({ from, namespaces: ['pay'] }), /^7 .*only to its own namespace/],
  [vaultSecretWith({ type: 'Opaque' }), /^5 .*spec has no source/],
  [{ ...vaultSecretWith({}), from }, /^6 .*from is outside spec/],
  [vaultSecretWith({ keys: {} }), /spec.keys is empty/],
  [vaultSecretWith({ keys: ['./db#a'] }), /spec.keys must be a mapping/],
  [vaultSecretWith({ constants: { port: 5432 } }), /^7 .*spec.constants.port must be a string/],
  [vaultSecretWith({ keys: { 'a/b': './db#a' } }), /^7 .*can't be the key of a Secret/],
  [vaultSecretWith({ from, takeOver: 'true' }), /takeOver must be true or false or "if-equal"/],
  [vaultSecretWith({ from, type: 'bootstrap.kubernetes.io/token' }), /^7 .*may not write/],
  [vaultSecretWith({ from, name: 'My_Secret' }), /^7 .*spec.name can't be/],
  [vaultSecretWith({ from }, 'from-vault.db'), /^4 .*metadata.name .*leave out from-vault/],
  [{ ...VALID, apiVersion: 'secrets.boostport.com/v1' }, /^1 .*"secret.boostport.com\/v1"$/],
  [{ ...VALID, apiVersion: 'v1' }, /^1 .*apiVersion must be/],
  [{ ...VALID, kind: 'Vaultsecret' }, /^2 .*kind must be "VaultSecret"$/],
  [vaultSecretWith({ from: 'settings' }), /^6 .*from: /],
  [vaultSecretWith({ from, keys: { a: '{{ with secret "./a" }}' } }), /^8 .* a: /],
] as const)
  test(`an invalid VaultSecret has one error: ${expected.source}`, () => {
    const found = findingsIn([object]);
    assert.match(found, /^\d+ mistake invalid-entry: .*$/);
    assert.match(found, expected);
  });

test("another project's kind of the same name is left alone", () => {
  const other = { ...vaultSecretWith({ path: 'kv/a' }), apiVersion: 'ricoberger.de/v1alpha1' };
  assert.deepEqual(check([other]).workloads, []);
});

test('its templates get the rules of a writer, and a placeholder excuses an error', () => {
  const escaped = vaultSecretWith({ keys: { a: '{{`{{ (secret "./a").Data.data.a }}`}}' } });
  assert.match(findingsIn([escaped]), /^7 mistake helm-escape: /);
  const unrendered = vaultSecretWith({ from: './{{ .Values.stage }}/db' });
  assert.match(findingsIn([unrendered]), /^6 mistake helm-expression: /);
  assert.match(findingsIn([vaultSecretWith({ from: './db/*' })]), /^6 warning wildcard: /);
  assert.match(
    findingsIn([vaultSecretWith({ from, name: `\${APP}` })]),
    /^7 note .*\n.* warning placeholder: .*$/,
  );
});

test("it reads as its namespace or group, without a service account's grants", () => {
  const reading = (path: string, options?: Options) =>
    findingsIn([vaultSecretWith({ from: path })], options);
  assert.match(
    reading('secret/apps/pay/db'),
    /^6 mistake needs-grant: .*creates\. If .*\{namespaces: \[shop\], read: \[secret\/apps\/pay\/db\]\}$/,
  );
  assert.match(
    reading('secret/private/ledger'),
    /^6 mistake needs-grant: .*only to service accounts/,
  );
  assert.equal(reading('secret/previews/web/db', { namespace: 'pr-1' }), '');
  assert.match(reading('secret/apps/pr-1/db', { namespace: 'pr-1' }), /needs-grant: the group/);
});

test('it needs the writer, and a namespace that is served', () => {
  assert.match(findingsIn([VALID], { access: '{}' }), /^1 mistake missing-writer: .*$/);
  for (const namespace of ['pay', 'kube-system', 'kubernetes-vault'])
    assert.match(findingsIn([VALID], { namespace }), /^1 mistake unserved-namespace: .*$/);
  const assumed = { namespace: 'default', isNamespaceAssumed: true };
  assert.match(findingsIn([VALID], assumed), /^1 warning unserved-namespace: .* with -n/);
});

test('a Secret has only one VaultSecret or entry', () => {
  const second = vaultSecretWith({ from, name: 'settings' }, 'second');
  assert.match(findingsIn([VALID, second]), /^5 mistake duplicate-secret: the VaultSecret second /);
  assert.equal(findingsIn([VALID, { ...second, metadata: { name: 'a', namespace: 'pr-1' } }]), '');
  assert.equal(findingsIn([VALID, vaultSecretWith({ from: './for-another-cluster' })]), '');
  assert.match(
    findingsIn([vaultSecretWith({ from }, 'registry')]),
    /mistake duplicate-secret: the entry secrets.registry /,
  );
});

test("a namespace's specs may take 4 MiB together", () => {
  const withText = (name: string, length: number) =>
    vaultSecretWith({ constants: { text: 'a'.repeat(length) } }, name);
  const large = withText('large', 2_400_000);
  assert.equal(findingsIn([large, withText('small', 1_600_000)]), '');
  assert.match(findingsIn([large, withText('small', 2_000_000)]), /^5 mistake size-limit: .*$/);
});

test('a workload gets a warning only for a required key that its Secret cannot have', () => {
  const needing = (key: string, optional = false) => {
    const env = [{ name: 'A', valueFrom: { secretKeyRef: { name: 'settings', key, optional } } }];
    const web = webWith({ 'on-change': 'rollout' }, { env });
    Object.assign(web.spec.template.spec, { imagePullSecrets: [{ name: 'registry' }] });
    return web;
  };
  const listing = vaultSecretWith({ keys: { DB_PASSWORD: './db#password' } });
  assert.match(
    findingsIn([needing('DB_PASWORD'), listing]),
    /^17 warning missing-key: .*write DB_PASSWORD, .*$/,
  );
  assert.equal(findingsIn([needing('DB_PASSWORD'), listing]), '');
  assert.equal(findingsIn([needing('OTHER', true), listing]), '');
  assert.equal(findingsIn([needing('OTHER'), VALID]), '');
});

test("a VaultSecret in a release's values is checked for syntax", () => {
  const spec = { values: { extraObjects: [vaultSecretWith({ form: from })] } };
  const release = { kind: 'HelmRelease', metadata: { name: 'web' }, spec };
  assert.match(findingsIn([release]), /^12 mistake invalid-entry: the VaultSecret settings, /);
});

test('the advice for a real Secret passes the check', () => {
  const web = webWith({}, { envFrom: [{ secretRef: { name: 'from-vault.db' } }] });
  const added = (namespace: string) => check([web], { namespace }).notes.at(-1)?.split(':\n\n')[1];
  const advised = renderingFrom({ file: 'a.yaml', text: added('shop') ?? '' }).objects;
  assert.partialDeepStrictEqual(advised, [{ metadata: { name: 'db' }, spec: { from: './db' } }]);
  assert.equal(findingsIn(advised), '');
  const access = added('kube-system') ?? '';
  assert.match(access, /namespaces:\n +- kube-system/);
  assert.equal(findingsIn([VALID], { access }), '');
});

test('a shared writer gets one note with the upgrade step, rendered or not', () => {
  const [, list = {}] = writerWith({ from: [from] }, { name: 'other', from: [from] });
  const readinessProbe = { httpGet: { path: '/livez/shared' } };
  const spec = { chart: { spec: { chart: 'vault-secrets' } }, values: { shared: true } };
  for (const objects of [
    [webWith({ templates: 'files' }, { readinessProbe }), list],
    [{ kind: 'HelmRelease', metadata: { name: 'all' }, spec }],
  ])
    assert.match(findingsIn(objects), /^\d+ note .*#move-a-secret-between-writers\)$/);
});

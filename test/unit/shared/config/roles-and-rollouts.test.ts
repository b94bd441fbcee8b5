import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atTheEnd } from '../../../support/config/config-text.ts';
import { problemsOf, settingsOf } from '../../../support/config/load.ts';

test('namespace roles need only their mount, and then apply to all namespaces', () => {
  const { namespaceRoles } = settingsOf(atTheEnd('namespaceRoles: {mount: auth/eu-pods/}'));
  const { namespaces, ...rest } = namespaceRoles ?? assert.fail();
  assert.deepEqual(rest, {
    mount: 'eu-pods',
    policy: 'own-folder',
    folder: 'secret/apps',
    loginMount: 'accounts',
    audience: 'kubernetes-vault',
    grants: [],
    groups: [],
    managedBy: 'script',
    reversePort: 28_200,
  });
  assert.ok(namespaces[0]?.matches.test('shop'));
});

test('an empty list of namespaces gives none a role', () => {
  const { namespaceRoles } = settingsOf(atTheEnd('namespaceRoles: {mount: p, namespaces: []}'));
  assert.deepEqual(namespaceRoles?.namespaces, []);
});

test('a folder may have the placeholder, and a grant may name a folder', () => {
  const grants = "[{namespaces: shop, read: [secret/shared/mail, '/secret/payments/*']}]";
  const lines = `namespaceRoles: {mount: p, folder: '/kv/{namespace}/prod/', grants: ${grants}}`;
  const { namespaceRoles } = settingsOf(atTheEnd(lines));
  assert.equal(namespaceRoles?.folder, 'kv/{namespace}/prod');
  assert.deepEqual(namespaceRoles.grants, [
    { namespaces: ['shop'], read: ['secret/shared/mail', 'secret/payments/*'], write: [] },
  ]);
});

for (const folder of [
  '{namespace}/apps',
  'kv/prod-{namespace}',
  'kv/{namespace}/{namespace}',
  'kv/a{namespace}/{namespace}',
  'kv/{namespace}/..',
  'kv/{Namespace}',
]) {
  test(`refuses the folder ${folder}`, () => {
    const problems = problemsOf(atTheEnd(`namespaceRoles: {mount: p, folder: '${folder}'}`));
    assert.match(problems.join(), /namespaceRoles.folder: .* is not a folder such as/);
  });
}

for (const [lines, problem] of [
  ['namespaceRoles: {policy: a}', /namespaceRoles.mount: is required/],
  ['namespaceRoles: {mount: approle/}', /namespaceRoles.mount: is also the mount of the named/],
  ['namespaceRoles: {mount: p, policy: "a,b"}', /policy: "a,b" is not the name of one policy/],
  ['namespaceRoles: {mount: p, namespaces: }', /namespaceRoles.namespaces: is empty/],
  ["namespaceRoles: {mount: p, grants: [{namespaces: 'a*'}]}", /is not a Kubernetes name/],
  [
    "namespaceRoles: {mount: p, grants: [{namespaces: a, read: 'kv/a*'}]}",
    /is not a path in Vault/,
  ],
  ['namespaceRoles: {mount: p, managedBy: hand}', /is not one of script, terraform/],
  ['rollouts: {interval: 4s}', /rollouts.interval: "4s" is shorter than 5 seconds/],
  ['rollouts: {maxChecksPerSecond: 0}', /maxChecksPerSecond: "0" is not a whole number from 1 to/],
  ['rollouts: {maxConcurrent: 1001}', /maxConcurrent: "1001" is not a whole number from 1 to 1000/],
  ['rollouts: {maxConcurrent: 2.5}', /maxConcurrent: "2.5" is not a whole number/],
  ['rollouts: {paths: [{namespaces: a, prefixes: a/../b}]}', /prefixes: "a\/..\/b" is not a path/],
  ["rollouts: {leaseMounts: ['database/*']}", /leaseMounts\[0\]: "database\/\*" is not a path/],
] as const) {
  test(`refuses ${lines}`, () => assert.match(problemsOf(atTheEnd(lines)).join('\n'), problem));
}

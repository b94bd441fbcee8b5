import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseAllDocuments } from 'yaml';
import { HELP } from '../../../quick-start/command-line.ts';
import { CLUSTER_WIDE, NAMESPACES } from '../../../quick-start/namespaces.ts';
import { vaultsPart } from '../../../quick-start/secured.ts';
import { ROLE_ID } from '../../../quick-start/up.ts';
import { ROOT, withImages } from '../../../quick-start/workloads.ts';

const read = (file: string) => readFileSync(join(ROOT, file), 'utf8');
const imagesIn = (text: string) => text.match(/(?<=image: )\S+/g);
const caPod = read('quick-start/external-ca.yaml');
const page = read('docs/start/quick-start.md');

test('our images get the prefix, and Vault’s is replaced together with its command line', () => {
  const text = `${caPod}---\n- image: kubernetes-vault-init:1\n- image: other:1\n`;
  assert.equal(withImages(text, { kind: 'plain', cli: 'bao' }), text);
  const images = { imagePrefix: 'host:5000/a', vaultImage: 'vault:1' };
  const chosen = withImages(text, { kind: 'plain', cli: 'vault', ...images });
  assert.deepEqual(imagesIn(chosen), ['vault:1', 'host:5000/a/kubernetes-vault-init:1', 'other:1']);
  assert.match(chosen, /- vault\n +- server\n.*- vault\n +- status\n/s);
});

test('Vault’s objects are found by their namespace and their label', () => {
  const vaults = [
    'kind: Namespace\nmetadata:\n  name: vault\n',
    'kind: Service\nmetadata:\n  namespace: vault\n',
    'kind: ClusterRole\nmetadata:\n  labels:\n    app: vault\n',
  ].join('---\n');
  const other = 'kind: Service\nmetadata:\n  name: vault\n  namespace: kubernetes-vault\n';
  assert.equal(vaultsPart(`${other}---\n${vaults}`), vaults);
});

test('down knows all objects that the manifests create outside of namespaces', () => {
  const files = 'deploy/{base,components,quick-start,secured-external-ca}/**/*.yaml';
  const wide = globSync(files, { cwd: ROOT })
    .flatMap((file) => parseAllDocuments(read(file)).map((document) => document.toJS()))
    .filter(({ kind }) => /^(Namespace|Cluster|CustomResource|Priority|Mutating)/.test(kind))
    .map(({ kind, metadata }) => `${kind.toLowerCase()}/${metadata.name}`);
  const namespaces = NAMESPACES.map((name) => `namespace/${name}`);
  assert.deepEqual(new Set(wide), new Set([...CLUSTER_WIDE, ...namespaces]));
});

test('the program and the manifests have the same role_id and the same image of Vault', () => {
  assert.ok(read('deploy/quick-start/sample-app/sample-app.yaml').includes(ROLE_ID));
  assert.deepEqual(imagesIn(caPod), imagesIn(read('deploy/quick-start/vault/vault.yaml')));
});

test('every option in the guide exists', () => {
  const own = page.matchAll(/(?:up|down|status)\b[^`\n]* (--[a-z-]+)|`(--[a-z-]+)/g);
  const named = [...own].map(([, one, other]) => one ?? other ?? '');
  assert.ok(named.length > 5, named.join(' '));
  for (const option of named) assert.ok(HELP.includes(`  ${option}`), option);
});

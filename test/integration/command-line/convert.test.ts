import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { externalSecret, store } from '../../support/convert.ts';
import { builtProgram } from '../../support/installation/programs.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

test('convert takes several files and standard input, without a configuration, a cluster or Vault', () => {
  const folder = new ScratchFolder('convert');
  const inNamespace = (namespace: string) =>
    JSON.stringify(externalSecret({ dataFrom: [{ extract: { key: 'db' } }] }, { namespace }));
  folder.write('store.json', JSON.stringify(store()));
  folder.write('shop.json', inNamespace('shop'));
  const args = ['convert', '-f', 'store.json', 'shop.json', '-f', '-', '--output-dir', 'out'];
  const { status, stderr } = spawnSync(
    process.execPath,
    [builtProgram('kubernetes-vault'), ...args],
    {
      cwd: folder.path,
      env: {},
      input: inNamespace('billing'),
      encoding: 'utf8',
    },
  );
  assert.deepEqual([status, stderr], [0, '']);
  assert.deepEqual(readdirSync(folder.file('out/vaultsecrets')), ['billing.yaml', 'shop.yaml']);
});

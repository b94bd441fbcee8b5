/** Numbers and bytes on their whole way, from Vault's response to a pod's files and variables. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import type { ModelPod } from '../../../../support/secrets/model-pod.ts';
import { aPod } from '../../../../support/secrets/started-pod.ts';

const withApp = (body: string) => `{{ with (secret "secret/data/app").Data.data }}${body}{{ end }}`;

test('numbers keep their digits in every kind of output, also after a restart of the sidecar', async () => {
  const numbers = [
    '1.10',
    '9007199254740993',
    '12345678',
    '-0',
    '1E5',
    '1e-7',
    '1e999',
    '0.10000000000000000001',
  ];
  const list = `[${numbers.join()}]`;
  const data = { list: numbers.map(JSON.rawJSON), text: list };
  const expected = [
    ['field', 'secret/app#list', list],
    ['pointer', 'secret/app#/list/0', '1.10'],
    ['a.json [only=list]', 'secret/app', `{"list":${list}}`],
    ['a.yaml [only=list]', 'secret/app', `"list": ${list}\n`],
    ['a.env [only=list]', 'secret/app', `list='${list}'\n`],
    ['a.properties [only=list]', 'secret/app', `list=${list}\n`],
    ['template', withApp('{{ toJSON .list }}'), list],
    ['parsed', withApp('{{ parseJSON .text | toJSON }}'), list],
  ] as const;
  const secrets = expected.map(([file, source]) => `${file} = ${source}`).join('\n');
  const env = `A = secret/app#/list/1\nB = ${withApp('{{ index (parseJSON .text) 1 }}')}`;
  using rig = await aPod({ secrets, env }, {}, ({ kv }) => kv.set('app', data as never));
  // The restarted sidecar then has only its saved state.
  rig.vault.isAway = true;
  for (const _ of ['before', 'after']) {
    for (const [file, , content] of expected)
      assert.equal(rig.pod.file(file.replace(/ .*/, '')), content, file);
    assert.deepEqual(rig.pod.latestVariables(), { A: numbers[1], B: numbers[1] });
    rig.pod.killSidecar();
    await rig.advanceSeconds(60);
  }
  assert.equal(rig.pod.isReady, true);
});

test("only a template in the Injector's annotations rounds as Vault Agent does", async () => {
  const template = withApp('{{ (parseJSON .json).id }}');
  const beforeStart = (pod: ModelPod) => {
    mkdirSync(pod.path('annotations/vault.hashicorp.com'));
    writeFileSync(
      pod.path('annotations/vault.hashicorp.com/agent-inject-template-agent'),
      template,
    );
  };
  using rig = await aPod({ secrets: `own = ${template}`, beforeStart }, {}, ({ kv }) =>
    kv.set('app', { json: '{"id":12345678}' }),
  );
  assert.deepEqual([rig.pod.file('own'), rig.pod.file('agent')], ['12345678', '1.2345678e+07']);
});

test('if a field turns binary, a running pod keeps its last text, and a binary file gets the bytes', async () => {
  const decoded = withApp('{{ .a | base64Decode }}');
  const secrets = `json = ${withApp('{{ .a | base64Decode | toJSON }}')}\nraw = ${decoded}`;
  using rig = await aPod({ secrets, env: `A = ${decoded}` }, {}, ({ kv }) =>
    kv.set('app', { a: btoa('one') }),
  );
  rig.vault.kv.set('app', { a: '/u0=' });
  await rig.advanceSeconds(100);
  assert.deepEqual([rig.pod.file('json'), rig.pod.latestVariables()], ['"one"', { A: 'one' }]);
  assert.equal(readFileSync(rig.pod.path('volume/raw'), 'hex'), 'feed');
  assert.deepEqual([await rig.problems(), rig.pod.isReady], [['unusable json,A'], true]);
  assert.match(rig.log(), /toJSON cannot use bytes that aren't UTF-8 text, from the field a: /);
});

/** Numbers and bytes on their way into a real Secret. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WriterWorld } from '../../support/writer/writer-world.ts';

const withApp = (body: string) => `{{ with (secret "secret/data/app").Data.data }}${body}{{ end }}`;

test('numbers keep their digits, except in the templates of an entry that imitates an operator', async () => {
  using world = new WriterWorld();
  world.vault.kv.set('app', { json: '{"id":12345678,"rate":1.10}' });
  const keys = { parsed: withApp('{{ (parseJSON .json).id }}') };
  await world.start({
    own: { from: ['secret/app#json'], keys },
    vso: { keys, valuesLike: 'vault-secrets-operator' },
  });
  assert.deepEqual(world.valuesOf('own'), { id: '12345678', rate: '1.10', parsed: '12345678' });
  assert.deepEqual(world.valuesOf('vso'), { parsed: '1.2345678e+07' });
});

for (const [what, source, working, broken] of [
  ['binary data', withApp('{{ base64Decode .a }}'), btoa('{"b":"one"}'), btoa('{"b":"\xfe\xed"}')],
  ['half of a surrogate pair', 'secret/app#a', '{"b":"one"}', String.raw`{"b":"\ud83d"}`],
] as const) {
  test(`a Secret keeps its last value if a source in from has ${what}`, async () => {
    using world = new WriterWorld();
    world.vault.kv.set('app', { a: working });
    const pod = await world.start({ app: { from: [source] } });
    world.vault.kv.set('app', { a: broken });
    await world.advanceSeconds(60);
    assert.deepEqual(world.valuesOf('app'), { b: 'one' });
    assert.match(pod.log, /the field b of a source in from isn't UTF-8 text/);
  });
}

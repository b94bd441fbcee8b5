import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeMistakes, parseMistakes } from '../../../../../src/shared/wire/mistakes.ts';
import { aPod } from '../../../../support/secrets/started-pod.ts';

const UNSUPPORTED = /wildcards aren't supported: write the name of each/;

for (const secrets of [
  'all/ = secret/folder/*',
  'all/ = secret/denied/*',
  'all/ = database/creds/*',
  'all = secret/app#*',
  'all.env [only=DB_*] = secret/app',
]) {
  test(`a pod with "${secrets}" says that wildcards aren't supported`, async () => {
    using rig = await aPod({ secrets }, {}, ({ denied, missingRoles }) => {
      denied.add('secret/data/denied/*');
      missingRoles.add('database/creds/*');
    });
    const message = rig.pod.runs[0]?.termination() ?? '';
    assert.match(message, UNSUPPORTED);
    assert.doesNotMatch(message, /create|capabilities/);
  });
}

test('an optional line with a wildcard gets a warning', async () => {
  using rig = await aPod({ secrets: 'all/ [optional] = secret/folder/*' });
  assert.equal(rig.pod.appStarts, 1);
  assert.match(rig.log(), UNSUPPORTED);
});

test('a secret and a field can have the name *', async () => {
  using rig = await aPod({ secrets: 'a = secret/folder/*#*' }, {}, ({ kv }) =>
    kv.set('folder/*', { '*': 'one' }),
  );
  assert.equal(rig.pod.file('a'), 'one');
});

test("the controllers promise no start for a wildcard, but do for a certificate's domain", () => {
  const remedyFor = (path: string) => {
    const mistakes = parseMistakes([{ kind: 'missing-secret', path }]) ?? assert.fail();
    return String(describeMistakes(mistakes, { waits: true }).remedy);
  };
  assert.equal(remedyFor('secret/*'), 'write the name of each secret, on a line of its own');
  assert.equal(remedyFor('secret/*.example.com'), 'create it, and the pod will start');
});

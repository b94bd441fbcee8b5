import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeMistakes } from '../../../../src/shared/wire/mistakes.ts';

test('a pod that names a lost version is not told that writing the secret will start it', () => {
  const lost = { kind: 'missing-secret', path: 'secret/api?version=1' } as const;
  for (const mistakes of [[lost], [lost, lost]]) {
    const remedy = String(describeMistakes(mistakes, { waits: true }).remedy);
    assert.match(remedy, /\?version=/);
    assert.doesNotMatch(remedy, /create|will start/);
  }
});

test('a pod cannot add a flag or shell syntax to the command that undeletes a version', () => {
  const remedyFor = (secret: string) =>
    String(describeMistakes([{ kind: 'missing-secret', secret, version: '2' }]).remedy);
  assert.match(remedyFor('secret/api'), /undelete/);
  for (const secret of ['-mount=other', 'a -mount=other', 'a;id', 'a&id', 'a$(id)'])
    assert.doesNotMatch(remedyFor(secret), /undelete/);
});

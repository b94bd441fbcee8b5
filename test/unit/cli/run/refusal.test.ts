import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explainRefused, flagFor, repeatable } from '../../../../src/cli/run/refusal.ts';

const shell = { API_TOKEN: 'hunter2', PWD: '/home/me', OLDPWD: '/home/me', USE_AUTH: 'true' };
const advice = (word: string) =>
  explainRefused([{ name: 'ENV' }], repeatable(['run', word, '--', 'true'], shell)).at(-1);

test('ordinary arguments are repeated', () => {
  for (const word of ['/home/me/web-secrets.yaml', '--pass-token', '--allow-read=secret/a'])
    assert.match(advice(word) ?? '', /^ {2}kubernetes-vault run .* --skip ENV -- true$/, word);
});

test('only the flags are printed if an argument may be a secret, or cannot be pasted', () => {
  const secret = [
    '--set',
    '--env=A=b',
    'A=b',
    '--password',
    'app --api-key b',
    '-phunter2',
    'x://a:b@c',
  ];
  for (const word of [...secret, '-', '/dev/fd/63', 'a\nb', 'a\\b'])
    assert.equal(advice(word), '  --skip ENV', word);
});

test('a name cannot become a flag, or leave its quotes', () => {
  assert.equal(
    flagFor('--skip', '--', 'a b', "\\'", '\n'),
    "'--skip=--' --skip 'a b' --skip NAME --skip NAME",
  );
});

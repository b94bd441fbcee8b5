import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STAND_IN } from '../../../../src/cli/common/inputs/lookups.ts';
import { chooseApp } from '../../../../src/cli/run/choose.ts';
import { variablesOf } from '../../../../src/cli/run/variables.ts';
import type { Fields } from '../../../../src/shared/base/json.ts';
import { webWith, writerWith } from '../../../support/check.ts';

const ENCRYPTED = 'ENC[AES256_GCM,data:YQ==,iv:aXY=,tag:dGFn,type:str]';
const PLACEHOLDER = `\${A}`;
const secret = (content: Fields) => ({ kind: 'Secret', metadata: { name: 'db' }, ...content });
const USES = [
  { envFrom: [{ secretRef: { name: 'db' } }] },
  { env: [{ name: 'A', valueFrom: { secretKeyRef: { name: 'db', key: 'A' } } }] },
];

/** The reason or the kind of the variable, for each way to use the Secret. */
function outcomes(...objects: Fields[]): string[] {
  return USES.flatMap((use) => {
    const app = chooseApp([webWith({ secrets: 'a = ./a' }, use), ...objects], {
      namespace: 'shop',
    });
    return variablesOf(app, []).map((one) => ('reason' in one ? one.reason : one.kind));
  });
}

for (const [what, content, expected] of [
  ['ciphertext in data', { data: { A: ENCRYPTED } }, /SOPS/],
  ['ciphertext in stringData', { stringData: { A: ENCRYPTED } }, /SOPS/],
  ['ciphertext that a chart has encoded', { data: { A: btoa(`db://${ENCRYPTED}`) } }, /SOPS/],
  ['an encrypted name', { metadata: { name: ENCRYPTED, namespace: ENCRYPTED } }, /SOPS/],
  ["a lookup's stand-in", { data: { A: btoa(`db://${STAND_IN}`) } }, /looks up/],
  ['a placeholder in data', { data: { A: PLACEHOLDER } }, /base64/],
  ['binary data', { data: { A: '/wA=' } }, /binary/],
  ['a placeholder in stringData', { stringData: { A: PLACEHOLDER } }, /^copied$/],
  [
    'a whole SOPS file',
    { stringData: { A: `a: ${ENCRYPTED}\nsops:\n  lastmodified:` } },
    /^copied$/,
  ],
] as const) {
  test(`a Secret with ${what} gives ${expected.source}`, () => {
    const found = outcomes(secret(content));
    assert.equal(found.length, USES.length);
    for (const one of found) assert.match(one, expected);
  });
}

test('the writer comes before an encrypted Secret', () => {
  const writer = writerWith({ namespaces: ['shop'] }).map((one, index) =>
    index ? one : { ...one, metadata: { name: 'writer' } },
  );
  assert.deepEqual(outcomes(secret({ data: { A: ENCRYPTED } }), ...writer), ['all-keys', 'key']);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readCredential } from '../../../../src/vault/own-token/sources.ts';

const TOKEN = 'hvs.CAESIJlWmQ3xvUPCbA0YyJ7sExample';

test('a credential in a file is read without the line end of an editor', async () => {
  const credential = await readCredential('/token', () => Promise.resolve(`${TOKEN}\n`));
  assert.equal(credential.reveal(), TOKEN);
});

for (const [content, problem] of [
  ['\n', 'is empty'],
  [`"${TOKEN}"\n`, 'holds quotes: write the value without them'],
  [`{"clientToken": "${TOKEN}"}`, 'holds JSON: write only the value itself'],
  ['/var/run/token', 'holds the path of a file, not its content'],
  [`VAULT_TOKEN=${TOKEN}\n`, 'includes a variable name: write only the value'],
  [Buffer.from(TOKEN).toString('base64'), 'holds a token in base64: decode it once more'],
  [`Key    Value\ntoken  ${TOKEN}`, 'holds more than one word of printable ASCII'],
] as const) {
  test(`a file that ${problem.replace(/:.*/, '')} is refused, and the error does not quote it`, async () => {
    await assert.rejects(
      readCredential('/token', () => Promise.resolve(content)),
      { name: 'UnreadableCredentialError', message: `the file /token ${problem}` },
    );
  });
}

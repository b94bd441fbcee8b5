import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setUpAgain } from '../../../../src/shared/wire/setup-remedy.ts';

test('apply gets the flags that Vault remembers, and the access file if the remedy changes it', () => {
  for (const [remembered, needsFile, flags] of [
    [undefined, false, ' -f access.yaml'],
    ['', false, ''],
    [' --copy-keys', true, ' --copy-keys -f access.yaml'],
    [" -f 'our setup.yaml' --kv teams", true, " -f 'our setup.yaml' --kv teams"],
  ] as const) {
    const command = remembered === undefined ? undefined : `kubernetes-vault setup${remembered}`;
    const { text, commands } = setUpAgain({ managedBy: 'script', command }, { needsFile });
    assert.equal(text, `run kubernetes-vault apply${flags}`);
    assert.deepEqual(commands, [`kubernetes-vault apply${flags}`]);
  }
});

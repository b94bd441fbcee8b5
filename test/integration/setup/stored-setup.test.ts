/** A run over what the script of 1.0.0 has left in Vault and in the directory. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Administrator } from '../../support/setup.ts';
import { granting, setupRig, WITH_FILE } from '../../support/setup-rig.ts';
import { valuesFilesOf } from '../../support/setup-state.ts';
import { storedText } from '../../support/stored.ts';

const { vault, planOf, changesNothing, restore } = await setupRig();
const plan = planOf(
  'one',
  { ...granting('secret/payments/*'), registry: 'registry.example' },
  WITH_FILE,
);
const COPY = storedText('setup/1.0.0.values.yaml');

/** Returns the text that values.yaml has afterwards, and the output. */
async function runBeside(values: string) {
  const administrator = new Administrator(vault);
  await restore(administrator, '1.0.0');
  administrator.folder.write('values.yaml', values);
  const printed = await administrator.setsUp(plan, '2>&1');
  return { left: valuesFilesOf(administrator).get('values.yaml'), printed };
}

test('only the controllers’ policy changes, and only once', async () => {
  const { printed } = await runBeside(COPY);
  assert.deepEqual(printed.match(/(?:write|create|update|delete) (?:the policy |auth\/)\S+/g), [
    'write the policy one-controllers',
  ]);
  await changesNothing(() => new Administrator(vault).setsUp(plan));
});

for (const [kind, values] of Object.entries({
  'an unedited': COPY,
  'a checked-out': `---\n${COPY}`.replaceAll('\n', '\r\n'),
  'an empty': '',
})) {
  test(`${kind} values.yaml is deleted`, async () => {
    const { left, printed } = await runBeside(values);
    assert.equal(left, undefined);
    assert.match(printed, /--wait -f values.setup.yaml -f values.own.yaml\n {2}helm test .*\n$/);
  });
}

for (const [edit, values] of Object.entries({
  'a further value': `${COPY}replicas: 5\n`,
  'a comment': `${COPY}# Ask Jo.\n`,
  'another value of the same length': COPY.replace('registry.example', 'registry.elpmaxe'),
})) {
  test(`a values.yaml with ${edit} is kept, and stays in the Helm command`, async () => {
    const { left, printed } = await runBeside(values);
    assert.equal(left, values);
    assert.match(printed, /--wait -f values.yaml -f values.setup.yaml\n/);
  });
}

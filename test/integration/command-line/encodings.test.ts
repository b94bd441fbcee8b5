/** A manifest gives the same result in each supported encoding, and any other one is named as the cause. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { webWith } from '../../support/check.ts';
import { externalSecret } from '../../support/convert.ts';
import { builtProgram } from '../../support/installation/programs.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const OBJECTS = [webWith({ env: 'A = ./db#a' }), externalSecret({})];
const MANIFEST = `---\n# für\n${OBJECTS.map((object) => stringify(object)).join('---\n')}`;

/** Runs the command in a directory whose only file is `app/web.yaml`. Standard input has the same bytes. */
function outcomeOf(words: string, bytes: Buffer): string {
  const folder = new ScratchFolder('encodings');
  folder.write('app/web.yaml', '');
  writeFileSync(folder.file('app/web.yaml'), bytes);
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [builtProgram('kubernetes-vault'), ...words.split(' ')],
    { cwd: folder.path, env: {}, input: bytes, encoding: 'utf8' },
  );
  return `${status} ${stdout}${stderr}`;
}

for (const [encoding, bytes] of [
  ['UTF-16 with a byte-order mark', Buffer.from(`\uFEFF${MANIFEST}`, 'utf16le')],
  ['UTF-8 that contains the replacement character', Buffer.from(MANIFEST.replace('ü', '\uFFFD'))],
] as const) {
  test(`check reads ${encoding}`, () => {
    assert.match(outcomeOf('check app -n shop', bytes), /^0 Deployment shop\/web: no errors/);
  });
}

for (const [encoding, bytes, line] of [
  ['Latin-1', Buffer.from(MANIFEST, 'latin1'), 2],
  ['UTF-16 without a byte-order mark', Buffer.from(MANIFEST, 'utf16le'), 1],
] as const) {
  for (const [words, name] of [
    ['check -n shop app/web.yaml', 'app/web.yaml'],
    ['check -n shop -R .', 'app/web.yaml'],
    ['check -n shop -', 'standard input'],
    ['inject --policy app -f app', 'app/web.yaml'],
    ['convert --output-dir out -f app', 'app/web.yaml'],
  ] as const) {
    test(`${words} rejects ${encoding}`, () => {
      const cause = `cannot read ${name}: line ${line} is not UTF-8. Save the file as UTF-8`;
      assert.match(outcomeOf(words, bytes), new RegExp(`^2 .*${cause}`, 's'));
    });
  }
}

test('check skips a file that is no manifest, whatever its encoding', () => {
  const bytes = Buffer.from('greeting: grüß dich\n', 'latin1');
  assert.doesNotMatch(outcomeOf('check -n shop -R .', bytes), /UTF-8/);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { estimateParts } from '../../../../src/shared/config/yaml/size.ts';
import { atTheEnd } from '../../../support/config/config-text.ts';
import { problemsOf, settingsOf } from '../../../support/config/load.ts';

test('a value has the same size in YAML and in JSON, whatever its texts contain', () => {
  for (const text of [
    'a',
    'a, [b] - {c}',
    "it's",
    'a: "b", \'c: [\\',
    'a: b\n\n- [c, d]\n  e: "\n',
  ]) {
    const value = { a: [{ b: text, c: [text, {}] }], d: text };
    const forms = [
      `# a: [b, c\n${stringify(value)}`,
      JSON.stringify(value),
      JSON.stringify(value, null, 2),
    ];
    // The outermost collection counts only if it has brackets.
    assert.deepEqual(
      forms.map((form) => estimateParts(form, 100)),
      [22, 23, 23],
      text,
    );
  }
});

test('a configuration is refused for its values before it is parsed, but not for its length', () => {
  const list = `a: [${'b,'.repeat(200_000)}`;
  assert.match(problemsOf(list).join(), /more than 50000 values/);
  assert.ok(settingsOf(atTheEnd(`# ${list}`)));
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { bounded, shortened } from '../../../../src/shared/base/bounded.ts';
import { sanitize } from '../../../../src/shared/base/sanitize.ts';
import { anyCharacter } from '../../../support/any-character.ts';
import { bytesHeldBy } from '../../../support/live-bytes.ts';

test('data of a usual size stays as it is', async () => {
  const usual = fc.jsonValue({ maxDepth: 2 });
  await fc.assert(fc.property(usual, (data) => assert.deepEqual(bounded(data), data)));
  const beyondJson = {
    never: Infinity,
    none: undefined,
    list: [undefined],
    half: 'half a character: \ud83d',
  };
  assert.deepEqual(bounded(beyondJson), beyondJson);
});

test('a text is either whole, or a marked beginning of whole characters', async () => {
  const texts = fc.string({ unit: anyCharacter, maxLength: 40, size: 'max' });
  await fc.assert(
    fc.property(texts, fc.integer({ min: 1, max: 40 }), (text, longest) => {
      const short = shortened(text, longest);
      if (text.length <= longest) return assert.equal(short, text);
      assert.ok(short.length <= longest && short.isWellFormed());
      assert.ok(short.endsWith('…') && text.startsWith(short.slice(0, -1)));
    }),
  );
});

test('a list keeps its first elements, and fewer of them if they are large', () => {
  const numbers = Array.from({ length: 1_000 }, (_, index) => index);
  assert.deepEqual(bounded({ numbers }), { numbers: numbers.slice(0, 256) });
  const large = numbers.map((index) => ({ texts: [String(index).padEnd(4_000, 'x')] }));
  assert.deepEqual(bounded(large), large.slice(0, 4));
});

const KEEPERS: Readonly<Record<string, (huge: string) => unknown>> = {
  'a slice': (huge) => bounded({ list: [huge.slice(0, 13)] }),
  'a joined text': (huge) => bounded(`${huge.slice(0, 20)} ${huge.slice(5, 30)}`),
  'a cut text': (huge) => bounded(huge),
  'a sanitised text': (huge) => sanitize(huge),
};

for (const [what, keep] of Object.entries(KEEPERS)) {
  test(`${what} does not keep its source in memory`, async () => {
    const measure = () => bytesHeldBy(async () => keep(Buffer.alloc(1_000_000, 'x').toString()));
    // A source that is kept shows in every measurement. Other memory that V8 happens to free shows in only one.
    const all = [await measure(), await measure(), await measure()];
    const [, bytes = Infinity] = all.toSorted((a, b) => a - b);
    assert.ok(bytes < 100_000, `${bytes} bytes`);
  });
}

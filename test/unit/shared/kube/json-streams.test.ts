import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  lineSplitter,
  listScanner,
  MalformedJsonError,
  parseJson,
  parseTenantJson,
} from '../../../../src/shared/kube/api/json-stream.ts';
import { aPod } from '../../../support/kube/pods.ts';

/** Text that is hard to split: characters of two to four bytes, escapes, brackets and commas in strings. */
const NASTY = ['ü€😀', 'a"b\\', '],}{[', '\\"', '\u2028', ''];

const LIST = {
  kind: 'PodList',
  metadata: { resourceVersion: '7', continue: 'next,[{', odd: [1, [2], { a: [3] }] },
  items: [
    ...NASTY.map((name) => ({ metadata: { name, labels: { [name]: name }, list: [[name], []] } })),
    aPod().annotated('web').withInitRunning().build(),
  ],
};

function scan(bytes: Buffer, cuts: readonly number[]) {
  const scanner = listScanner(1_000_000);
  const elements = pieces(bytes, cuts).flatMap((piece) => scanner.push(piece).map(parseJson));
  return { elements, frame: parseJson(scanner.frame()) };
}

function pieces(bytes: Buffer, cuts: readonly number[]): Buffer[] {
  const ends = [...[...cuts].sort((a, b) => a - b), bytes.length];
  return ends.map((end, index) => bytes.subarray(ends[index - 1] ?? 0, end));
}

const spaced = Buffer.from(JSON.stringify(LIST, undefined, 2));
const dense = Buffer.from(`${JSON.stringify(LIST)}\n`);

test('a list is split into its elements and the rest, wherever its bytes are split', () => {
  for (const bytes of [spaced, dense]) {
    for (let cut = 0; cut <= bytes.length; cut++) {
      const { elements, frame } = scan(bytes, [cut]);
      assert.deepEqual(elements, LIST.items);
      assert.deepEqual(frame, { ...LIST, items: [] });
    }
  }
});

test('any list is split, with its fields in any order', async () => {
  const items = fc.array(
    fc.oneof(fc.dictionary(fc.string(), fc.jsonValue()), fc.array(fc.jsonValue())),
  );
  await fc.assert(
    fc.property(items, fc.boolean(), fc.array(fc.nat(400)), (items, itemsFirst, cuts) => {
      const list = itemsFirst ? { items, metadata: { v: '1' } } : { metadata: { v: '1' }, items };
      const bytes = Buffer.from(JSON.stringify(list));
      const { elements, frame } = scan(
        bytes,
        cuts.map((cut) => cut % (bytes.length + 1)),
      );
      assert.deepEqual(JSON.stringify(elements), JSON.stringify(items));
      assert.deepEqual(frame, { metadata: { v: '1' }, items: [] });
    }),
  );
});

test('a truncated list is malformed, at any length', () => {
  const end = dense.length - 1;
  for (let length = 0; length < end; length++) {
    assert.throws(() => scan(dense.subarray(0, length), []), MalformedJsonError);
  }
  assert.doesNotThrow(() => scan(dense.subarray(0, end), []));
});

test('an element above the limit is refused before it is complete', () => {
  const scanner = listScanner(100);
  const long = Buffer.from(`{"items":[{"a":"${'x'.repeat(90)}`);
  scanner.push(long);
  assert.throws(() => scanner.push(Buffer.from('y'.repeat(10))), MalformedJsonError);
});

test('any bytes are read, or cause a malformed error', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.constantFrom('{', '}', '[', ']', ',', '"', ':', '\\', ' ', 'a', '0'), {
        maxLength: 60,
      }),
      (characters) => {
        try {
          scan(Buffer.from(characters.join('')), []);
        } catch (error) {
          assert.ok(error instanceof MalformedJsonError);
        }
      },
    ),
    { numRuns: 2_000 },
  );
});

test('lines are complete, wherever the stream is split, also within a character', () => {
  const lines = [...NASTY.map((text) => JSON.stringify(text)), '', '{}'];
  const bytes = Buffer.from(lines.map((line) => `${line}\n`).join(''));
  for (let cut = 0; cut <= bytes.length; cut++) {
    const splitter = lineSplitter(1_000);
    const found = pieces(bytes, [cut]).flatMap((piece) => splitter.push(piece).map(String));
    assert.deepEqual(found, lines);
    assert.equal(splitter.pendingBytes(), 0);
  }
});

test('a line above the limit is refused before it ends', () => {
  const splitter = lineSplitter(10);
  splitter.push(Buffer.from('0123456789'));
  assert.throws(() => splitter.push(Buffer.from('x')), MalformedJsonError);
});

const asOfTenant = (value: unknown) => parseTenantJson(Buffer.from(JSON.stringify(value)));
const empties = (length: number) => Array(length).fill({});

test("a tenant's large object with lists of a plausible length stays whole", () => {
  const env = Array.from({ length: 6_000 }, (_, index) => ({ name: `V${index}`, value: '[{},' }));
  const pod = { nasty: NASTY, script: '[{},'.repeat(100_000), containers: [{ env }], other: env };
  assert.deepEqual(asOfTenant(pod), pod);
});

test('only the innermost list with far too many values is read as empty', () => {
  const containers = (env: unknown[]) => ['a', 'b'].map((name) => ({ name, env, nasty: NASTY }));
  assert.deepEqual(asOfTenant({ containers: containers(empties(50_000)) }), {
    containers: containers([]),
  });
});

test('many shorter lists within one list count together', () => {
  const volumes = [{ sources: empties(50_000) }, ...Array(100).fill({ sources: empties(1_000) })];
  const pod = { before: empties(50_000), volumes, after: [1] };
  assert.deepEqual(asOfTenant(pod), { before: [], volumes: [], after: [1] });
});

test('a large object that is broken is still refused', () => {
  const cut = Buffer.from(JSON.stringify({ list: empties(100_000) }).slice(0, -2));
  assert.throws(() => parseTenantJson(cut), MalformedJsonError);
});

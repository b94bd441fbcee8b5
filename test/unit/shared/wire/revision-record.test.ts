import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { sanitize } from '../../../../src/shared/base/sanitize.ts';
import {
  encodeExpiry,
  encodeRevisions,
  isRevisionHash,
  MAX_RECORD_BYTES,
  parseRecord,
  pinnedVersions,
  type Revision,
} from '../../../../src/shared/wire/revision-record.ts';

const NOW = Date.parse('2026-01-01T00:00:00Z');
const EXPIRES_AT = NOW + 1;

const digest = fc.stringMatching(/^[0-9a-f]{0,16}$/);
const revision: fc.Arbitrary<Revision> = fc
  .record(
    {
      hash: fc.stringMatching(/^[a-z0-9][a-z0-9.-]{0,62}$/),
      template: digest,
      release: digest,
      mounts: fc.array(fc.string({ minLength: 1 }), { maxLength: 2 }),
      versions: fc.uniqueArray(
        fc.record(
          {
            path: fc
              .string({ unit: 'grapheme', minLength: 1 })
              .filter((path) => sanitize(path) === path),
            version: fc.nat(),
            createdAt: fc.maxSafeNat(),
          },
          { noNullPrototype: true },
        ),
        { maxLength: 4, selector: ({ path }) => path },
      ),
      hasWorked: fc.boolean(),
      hasFailed: fc.boolean(),
      completedAt: fc.option(fc.maxSafeNat(), { nil: undefined }),
    },
    { noNullPrototype: true },
  )
  .map((one) => {
    // Every second pin is ahead of the version that has worked.
    const pins = one.versions.map((own, at) => ({ ...own, version: own.version + (at % 2) }));
    return { ...one, pins: one.hasWorked ? pins : [] };
  });

/** The revisions of up to three workloads. No two have the same hash. */
const workloads = fc
  .uniqueArray(revision, { selector: ({ hash }) => hash, minLength: 1, maxLength: 6 })
  .map((revisions) => Map.groupBy(revisions, (_, at) => `Deployment/web-${Math.floor(at / 2)}`));

function encode(all: ReadonlyMap<string, readonly Revision[]>): string {
  return (
    encodeExpiry(EXPIRES_AT) +
    [...all].map(([key, revisions]) => encodeRevisions(key, revisions)).join('')
  );
}

const revisionsIn = (record: string) =>
  [...(parseRecord(record, NOW)?.workloads.values() ?? [])].flat();

test('a record is read as it was written, and gives the versions of pinned revisions until it expires', async () => {
  await fc.assert(
    fc.property(workloads, (all) => {
      const record = encode(all);
      assert.deepEqual(parseRecord(record, NOW), { expiresAt: EXPIRES_AT, workloads: all });
      for (const { hash, pins } of [...all.values()].flat()) {
        assert.deepEqual(pinnedVersions(record, hash, NOW), pins);
        assert.deepEqual(pinnedVersions(record, hash, EXPIRES_AT), []);
      }
      assert.deepEqual(pinnedVersions(record, '', NOW), []);
    }),
  );
});

test('a record that is cut gives its complete revisions, and no part of another', async () => {
  await fc.assert(
    fc.property(workloads, fc.nat(), (all, position) => {
      const record = encode(all);
      const length = position % record.length;
      // A line is complete even without its line end, and the first line is the expiry.
      const lines = record.slice(0, length + 1).split('\n').length - 1;
      const complete = [...all.values()].flat().slice(0, Math.max(0, lines - 1));
      assert.deepEqual(revisionsIn(record.slice(0, length)), complete);
    }),
  );
});

test('a damaged line yields only valid values, and leaves the other revisions as they are', async () => {
  const field = fc.constantFrom('workload', 'revision', 'versions', 'read', 'mounts', 'completed');
  const value = fc.oneof(
    fc.jsonValue(),
    fc.array(fc.tuple(fc.string({ unit: 'binary' }), fc.integer(), fc.double())),
  );
  await fc.assert(
    fc.property(
      workloads,
      field,
      value,
      fc.string({ unit: 'binary' }),
      (all, key, wrong, noise) => {
        const [header, first = '', ...rest] = encode(all).split('\n');
        const edited = JSON.stringify({ ...JSON.parse(first), [key]: wrong });
        const found = revisionsIn([header, edited, noise, ...rest].join('\n'));
        const others = [...all.values()].flat().slice(1);
        assert.deepEqual(found.slice(found.length - others.length), others);
        for (const { hash, versions } of found) {
          assert.ok(isRevisionHash(hash));
          for (const { path, version, createdAt } of versions) {
            assert.equal(sanitize(path), path);
            assert.ok([version, createdAt].every((one) => Number.isSafeInteger(one) && one >= 0));
          }
        }
      },
    ),
  );
});

test('a record of another format, or one that is too long, is ignored', () => {
  const header = encodeExpiry(EXPIRES_AT);
  assert.ok(parseRecord(header.padEnd(MAX_RECORD_BYTES, '\n'), NOW));
  assert.equal(parseRecord(header.padEnd(MAX_RECORD_BYTES + 1, '\n'), NOW), undefined);
  assert.equal(parseRecord(header.replace('"format":1', '"format":2'), NOW), undefined);
});

test('a line of 1.0.0-alpha.6 keeps its meaning, and its init container finds the pins in a line of today', () => {
  const line =
    '{"workload":"Deployment/web","revision":"a","pinned":true,"failed":false,"versions":[["secret/a",1,5]],"template":"t","release":"r"}';
  const [old = assert.fail()] = revisionsIn(encodeExpiry(EXPIRES_AT) + line);
  const first = { path: 'secret/a', version: 1, createdAt: 5 };
  assert.partialDeepStrictEqual(old, { versions: [first], pins: [first], hasWorked: true });
  const today = encodeRevisions('Deployment/web', [{ ...old, pins: [{ ...first, version: 2 }] }]);
  assert.partialDeepStrictEqual(JSON.parse(today), {
    pinned: true,
    versions: [['secret/a', 2, 5]],
  });
});

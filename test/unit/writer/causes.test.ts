import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseExpiry } from '../../../src/shared/wire/expiry.ts';
import type { EntryCause } from '../../../src/shared/wire/problems/writer-causes.ts';
import { describeProblem } from '../../../src/shared/wire/secret-problem.ts';
import type { Entry } from '../../../src/writer/list.ts';
import { PAIRS, type WriterPod, WriterWorld } from '../../support/writer/writer-world.ts';

async function reportedBy(pod: WriterPod) {
  return parseExpiry(await pod.answerTo('/expiry')).problems ?? [];
}

const template = (body: string) => `{{ with secret "secret/data/hidden" }}{{ ${body} }}{{ end }}`;
const pair = (field: string) => ({
  type: 'kubernetes.io/tls',
  keys: { 'tls.crt': 'secret/hidden#certificate', 'tls.key': `secret/hidden#${field}` },
});

const CASES: readonly (readonly [EntryCause, Partial<Entry>, dataKey?: string, field?: string])[] =
  [
    [
      'missing-field',
      { keys: { good: 'secret/hidden#text', a: 'secret/hidden#gone' } },
      'a',
      'gone',
    ],
    ['missing-field', { keys: { b: template('.Data.data.gone') } }, 'b', 'gone'],
    ['no-fields', { from: ['secret/hidden#text'] }],
    ['invalid-field-name', { from: ['secret/hidden'] }],
    ['invalid-value', { binaryKeys: { a: 'secret/hidden#text' } }, 'a'],
    ['invalid-source', { keys: { a: 'secret/hidden hidden' } }, 'a'],
    ['invalid-template', { keys: { a: '{{ hidden' } }, 'a'],
    ['template-failed', { keys: { a: template('.Data.data.text | base64Decode') } }, 'a'],
    ['leased', { keys: { a: 'database/creds/hidden#password' } }, 'a'],
    [
      'split-certificate',
      {
        keys: {
          a: 'pki/issue/hidden#certificate common_name=a ttl=1h',
          b: 'pki/issue/hidden#private_key common_name=a',
        },
      },
    ],
    ['key-mismatch', pair('otherKey')],
    ['not-pem', pair('text'), 'tls.key'],
  ];

for (const [cause, entry, dataKey, field] of CASES) {
  test(`the cause ${cause} in ${dataKey ?? 'an entry'} is reported without paths or anything from Vault`, async () => {
    using world = new WriterWorld();
    world.vault.kv.set('hidden', {
      text: 'hidden!',
      'hidden name': '',
      certificate: PAIRS[0]?.certPem ?? '',
      otherKey: PAIRS[1]?.keyPem ?? '',
    });
    const pod = await world.start({ db: { ...entry, key: 'shop.db' } });
    await world.advanceSeconds(10);
    const [problem] = await reportedBy(pod);
    assert.deepEqual(
      [problem?.reason, problem?.entry],
      [
        'entry-unusable',
        {
          key: 'shop.db',
          cause,
          isAbsent: true,
          ...(dataKey && { dataKey }),
          ...(field && { field }),
        },
      ],
    );
    assert.match(await pod.answerTo('/readyz'), /Secret shop\/db \(entry shop\.db/);
    for (const path of ['/expiry', '/readyz', '/livez/secrets'])
      assert.doesNotMatch(await pod.answerTo(path), /hidden/);
    assert.match(pod.log, /"entry":"shop\.db"/);
  });
}

test('a problem is reported for each Secret of the entry, and says whether they exist', async () => {
  using world = new WriterWorld();
  const pod = await world.start({ db: { from: ['secret/db'], namespaces: ['shop', 'jobs'] } });
  const nextMessage = async () => {
    await world.advanceSeconds(120);
    return (await reportedBy(pod)).map((one) => describeProblem(one).message).join();
  };
  assert.match(await nextMessage(), /^Secret shop\/db, Secret jobs\/db .*has not been created$/);
  world.vault.kv.set('db', { a: '1' });
  assert.equal(await nextMessage(), '');
  world.vault.kv.delete('db');
  assert.match(await nextMessage(), /is not updated$/);
});

test("problems that are reported as one don't claim each other's causes", async () => {
  using world = new WriterWorld();
  const pod = await world.start({ a: { keys: { a: '{{' } }, b: { from: ['database/creds/b'] } });
  await world.advanceSeconds(10);
  assert.deepEqual((await reportedBy(pod))[0]?.entry, { isAbsent: true });
});

test('losing access to a Secret replaces what the writer knew about it', async () => {
  using world = new WriterWorld();
  const pod = await world.start({ db: { from: ['secret/db'], namespaces: ['jobs'] } });
  world.api.forbidden.add('jobs');
  await world.advanceSeconds(120);
  assert.deepEqual(
    (await reportedBy(pod)).map(({ entry }) => entry),
    [{ key: 'db', cause: 'no-access' }],
  );
});

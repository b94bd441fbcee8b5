import assert from 'node:assert/strict';
import { test } from 'node:test';
import { examineApiServer } from '../../../../src/cli/doctor/cluster/api-server.ts';
import {
  chainOf,
  mostUrgent,
  readCertificates,
} from '../../../../src/shared/base/certificate-chain.ts';
import { systemClock } from '../../../../src/shared/base/clock.ts';
import { createTestCa, days, type TestCa } from '../../../support/real/test-ca.ts';
import { answeringServer, json } from '../../../support/servers/answering-server.ts';

const YEAR = days(-1, 365);

/** The names that begin with `old` expire on the given day. Each other name with the same noun has the same key. */
async function authorities(lastDay: number) {
  const old = days(-365, lastDay);
  const root = await createTestCa('root', YEAR);
  const other = await createTestCa('other', YEAR);
  const middle = await root.intermediate('middle', YEAR);
  return {
    root,
    other,
    middle,
    namesake: await createTestCa('root', YEAR),
    oldRoot: await root.reissued(old),
    oldOther: await other.reissued(old),
    oldMiddle: await middle.reissued(old, root),
    rootByOther: await root.reissued(YEAR, other),
    oldRootByOther: await root.reissued(old, other),
    otherByRoot: await other.reissued(YEAR, root),
  };
}

const [before, after] = [await authorities(1), await authorities(-1)];
type Name = keyof typeof before;

const pemOf = (cas: Record<Name, TestCa>, names: readonly Name[]) =>
  names.map((name) => cas[name].caPem).join('\n');

/** The doctor's finding, after a real handshake. */
async function examined(cas: typeof before, sent: readonly Name[], trusted: readonly Name[]) {
  const { certPem, keyPem } = await cas.middle.issue('leaf', ['127.0.0.1'], YEAR);
  const https = { certPem: `${certPem}\n${pemOf(cas, sent)}`, keyPem };
  await using server = await answeringServer(() => json({}, 401), { https });
  const tls = { ca: pemOf(cas, trusted) };
  const access = { server: new URL(server.origin), tls, token: undefined, headers: {} };
  const findings = await examineApiServer(
    { access: async () => access, refused() {} },
    systemClock,
  );
  const { result, reason } = findings.find(({ check }) => check.endsWith('.certificate')) ?? {};
  return `${result}: ${reason}`;
}

const CHAINS: readonly (readonly [sent: Name[], trusted: Name[], expiring?: string])[] = [
  [['middle'], ['oldRoot'], 'root'],
  [['oldMiddle'], ['root'], 'middle'],
  [['middle'], ['oldOther', 'root']],
  [['middle'], ['oldRoot', 'root']],
  [['middle'], ['root', 'oldRoot']],
  [['middle'], ['oldRoot', 'namesake'], 'root'],
  [['middle', 'oldRoot'], ['root']],
  [['middle', 'root'], ['oldRoot'], 'root'],
  [
    ['middle', 'oldRoot'],
    ['middle', 'oldRoot'],
  ],
  [
    ['middle', 'oldRootByOther'],
    ['root', 'oldOther'],
  ],
  [['middle', 'oldRootByOther'], ['other'], 'root'],
  [['middle', 'rootByOther'], ['oldOther'], 'other'],
  [['middle', 'rootByOther'], ['oldRoot', 'other'], 'root'],
];

for (const [sent, trusted, expiring] of CHAINS) {
  test(`with ${sent.join()} sent and ${trusted.join()} trusted, there is a warning exactly if handshakes will fail`, async () => {
    const expected = (result: string) =>
      new RegExp(expiring ? `^${result}: its CA "${expiring}" expire` : '^ok');
    assert.match(await examined(before, sent, trusted), expected('warning'));
    assert.match(await examined(after, sent, trusted), expected('failed'));
  });
}

function warnedOf(...pems: string[]): string | undefined {
  const link = mostUrgent(chainOf(readCertificates(pems.join('\n'))), Date.now());
  return link && link.warnAt <= Date.now() ? link.name : undefined;
}

test('if the trusted CAs are unknown, the chain that lasts longest counts', async () => {
  const { certPem } = await before.middle.issue('leaf', ['a.test'], YEAR);
  const warned = (...names: Name[]) => warnedOf(certPem, pemOf(before, names));
  assert.equal(warned('middle', 'oldRoot', 'namesake'), 'root');
  assert.equal(warned('oldMiddle', 'middle', 'oldRoot', 'root'), undefined);
  assert.equal(warned('middle', 'oldRoot', 'rootByOther', 'otherByRoot'), undefined);
});

for (const [what, ofCa, ofLeaf, expected] of [
  ['a short-lived CA and leaf, after two thirds', days(-2, 1), days(-0.2, 0.1), undefined],
  ['a short-lived leaf that is overdue', YEAR, days(-0.9, 0.1), 'leaf'],
  ['a leaf that is renewed 15 days before its end', YEAR, days(-75, 15), undefined],
  ['an old CA above a short-lived leaf', days(-365, 29), days(0, 1), 'CA'],
  ['an old CA with a month to go', days(-365, 31), days(0, 1), undefined],
  ['a new CA of one day above a leaf of a year', days(0, 1), YEAR, 'CA'],
] as const) {
  test(`${what}: ${expected ?? 'nothing'} gets a warning`, async () => {
    const ca = await createTestCa('CA', ofCa);
    const { certPem } = await ca.issue('leaf', ['a.test'], ofLeaf);
    assert.equal(warnedOf(certPem, ca.caPem), expected);
  });
}

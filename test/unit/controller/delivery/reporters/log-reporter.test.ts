import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { IneligibleReason } from '../../../../../src/controller/delivery/eligibility.ts';
import type { DeliveryReport } from '../../../../../src/controller/delivery/reporters/delivery-report.ts';
import { logDeliveryReport } from '../../../../../src/controller/delivery/reporters/log-reporter.ts';
import { explain } from '../../../../../src/shared/wire/problems/starting-pods.ts';
import { anyCharacter } from '../../../../support/any-character.ts';
import { aPod } from '../../../../support/delivery/pods.ts';
import { answered, leading } from '../../../../support/delivery/rig.ts';
import { messageFor } from '../../../../support/messages.ts';
import { recordedLog } from '../../../../support/telemetry/recorded-log.ts';

function logged(...reports: readonly DeliveryReport[]): Record<string, unknown>[] {
  const { logger, written } = recordedLog();
  for (const report of reports) logDeliveryReport(logger, report);
  return written.map((line) => JSON.parse(line) as Record<string, unknown>);
}

test('S14 the log line of a missing role names role, pod, Vault’s words, and what to do', async () => {
  const typo = aPod().named('web-1').inNamespace('shop').asking('wbe');
  const rig = await leading([typo]);
  await rig.mintFails(typo, 'missing');
  const [waiting] = logged(...rig.reports('waiting'));
  assert.partialDeepStrictEqual(waiting, { level: 'warn', pod: 'shop/web-1', role: 'wbe' });
  assert.match(String(waiting?.['msg']), /"wbe".*Vault says missing/);
  assert.match(String(waiting?.['remedy']), /vault-approle/);
});

test('S5 normal states are logged at debug, mistakes as warnings', async () => {
  const pod = aPod();
  const rig = await leading();
  await rig.sees(pod.waiting(), pod.named('typo').withoutContainer());
  const lines = logged(...rig.reports('ineligible'));
  assert.deepEqual(
    lines.map(({ level }) => level),
    ['debug', 'warn'],
  );
});

test('S11 the log line of a delivery has the accessor of the secret_id, and how long each step took', async () => {
  const pod = aPod();
  const rig = await leading([pod]);
  await rig.advance(10);
  await rig.mints(pod);
  await rig.advance(10);
  await rig.answers(pod, 'exchanged');
  await rig.advance(10);
  await rig.sees(pod.ended(0));
  const [delivered] = logged(...rig.reports('delivered'));
  const times = { minted: 10, pushed: 20, answered: 20, delivered: 30 };
  assert.partialDeepStrictEqual(delivered, { accessor: 'accessor-1', ...times });
});

const OBSTACLES: readonly IneligibleReason[] = [
  'mirror-pod',
  'no-approle-annotation',
  'no-init-container-annotation',
  'init-container-absent',
  'init-container-not-running',
  'no-ip',
  'unfit-ip',
  'bad-role-name',
  'bad-port',
  'not-authorized',
];

test('S5 each reason why a pod is not eligible is explained with its detail, which cannot close the quotes', async () => {
  await fc.assert(
    fc.property(fc.constantFrom(...OBSTACLES), fc.string(), (by, detail) => {
      const { message, remedy } = explain({ reason: by, detail });
      const plain = explain({ reason: by, detail: '%' }).message;
      assert.ok(
        message === plain.replace('%', () => detail.replaceAll('"', "'")) &&
          String(remedy).length > 5,
      );
    }),
  );
});

test('S23 an interception is logged as an error, with what to look up', async () => {
  const rig = await answered('token-gone');
  await rig.ends('isGone', true);
  const [line] = logged(...rig.reports('interception'));
  assert.equal(line?.['level'], 'error');
  assert.equal(line?.['accessor'], 'accessor-1');
  assert.match(String(line?.['msg']), messageFor('VaultSecretFailed', 'suspected'));
});

test('S16 mints use only valid role names, whatever the annotations contain', async () => {
  const short = ['web', 'WEB', '../web', 'web/secret-id', 'a..b', '.a'];
  const long = ['x'.repeat(513), `a${'😀'.repeat(300)}`, '😀'.repeat(300)];
  const anyText = fc.option(
    fc.oneof(fc.string({ unit: anyCharacter, maxLength: 600 }), fc.constantFrom(...short, ...long)),
    { nil: undefined },
  );
  await fc.assert(
    fc.asyncProperty(anyText, anyText, anyText, async (approle, initContainer, initPort) => {
      const rig = await leading();
      const facts = { ...aPod().facts(), approle, initContainer, initPort };
      await rig.watchSays({ kind: 'pod', facts });
      for (const { role } of rig.asked('mint')) {
        assert.match(role.name, /^[a-z0-9_]([a-z0-9_.-]*[a-z0-9_])?$/);
        assert.ok(role.name.length <= 512 && !role.name.includes('/'));
      }
      for (const { msg } of logged(...rig.reported)) {
        assert.doesNotMatch(String(msg), /[\p{Cc}\p{Cf}\p{Cs}]/u);
      }
    }),
    { numRuns: 1_000 },
  );
});

test("the log line of a mint has the pod's address, by which Vault's audit log knows the pod", async () => {
  const pod = aPod();
  const rig = await leading([pod]);
  await rig.mints(pod);
  assert.match(String(logged(...rig.reports('minted'))[0]?.['ips']), /^\d+\.\d+\.\d+\.\d+$/);
});

test('a pod that is busy with its login is no reason for a warning', async () => {
  const rig = await answered('busy');
  assert.partialDeepStrictEqual(logged(...rig.reports('waiting')), [{ level: 'info' }]);
});

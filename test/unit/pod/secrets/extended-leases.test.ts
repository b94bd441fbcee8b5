/** A pod with rollouts has no sidecar, so its init container renews each lease once, for as long as Vault allows. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseToken } from '../../../../src/shared/wire/termination.ts';
import { parseVersions } from '../../../../src/shared/wire/versions.ts';
import { ModelPod } from '../../../support/secrets/model-pod.ts';
import { ModelVault } from '../../../support/secrets/model-vault.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const CREDS = 'database/creds/web';
const [HOUR, DAY] = [3_600, 86_400];

async function start(maxToken: number, prepare?: (vault: ModelVault) => void) {
  const clock = virtualClock();
  const vault = new ModelVault(clock, { lease: HOUR, maxLease: DAY, token: HOUR, maxToken });
  prepare?.(vault);
  using pod = new ModelPod(clock, vault, {
    env: `USER = ${CREDS}#username\nPASSWORD = ${CREDS}#password`,
    environment: { KEEP_RENEWING: 'false', STATE_PATH: '', REPORT_VERSIONS: 'true' },
  });
  const [run] = pod.runs;
  while (run?.termination() === undefined) await clock.advanceAsync(100);
  const message = run.termination() ?? '';
  const leaseEndsIn = ((vault.leases.get('user-1')?.endsAt ?? 0) - clock.now()) / 1_000;
  return { message, report: parseVersions(message), leaseEndsIn, warnings: run.saidAt('warn') };
}

test('the lease lasts for its max TTL, and the leader learns that', async () => {
  const { message, report, leaseEndsIn, warnings } = await start(Infinity);
  assert.ok(leaseEndsIn > DAY - 1);
  assert.deepEqual([report?.leases, report?.unfollowed], [{ paths: [CREDS], seconds: DAY }, []]);
  assert.deepEqual([parseToken(message)?.secretTtlSeconds, warnings], [DAY, []]);
});

test("the token's max TTL limits the lease", async () => {
  assert.equal((await start(2 * HOUR)).report?.leases?.seconds, 2 * HOUR);
});

test('a pod starts even if Vault fails to extend its lease, and reports the shorter life', async () => {
  const { report, warnings } = await start(Infinity, ({ failing }) =>
    failing.add('sys/leases/renew'),
  );
  const seconds = report?.leases?.seconds ?? 0;
  assert.ok(HOUR - 15 < seconds && seconds <= HOUR, String(seconds));
  assert.match(warnings.join(), /not extended/);
});

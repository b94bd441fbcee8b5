/** One rotation of each kind, with a real PostgreSQL and a steady load. The long tests have five, with slow apps. */

import { after, before, describe, test } from 'node:test';
import { diagnosed } from '../support/diagnostics.ts';
import {
  outlivesCrashingRelease,
  replacesRevokedLease,
  whyKept,
} from '../support/rotation/ending-leases.ts';
import { LASTING, LostLeases, PAIR, SINGLE } from '../support/rotation/lost-leases.ts';
import { BRISK, leasePath, RotationRig } from '../support/rotation/rig.ts';
import { rotatesRealSecret, rotatesUsers } from '../support/rotation/under-load.ts';
import { DATABASE_APPS, LOCKED_OUT_APPS } from './installation.ts';
import type { Team } from './team.ts';

export function rotation({ reader, installation }: Team): void {
  let rig: RotationRig;
  before(
    diagnosed(async () => {
      rig = await RotationRig.attach(reader, installation.vault, DATABASE_APPS, BRISK);
    }),
  );
  after(() => rig[Symbol.asyncDispose]());

  describe('two replicas', { concurrency: true }, () => {
    test('fail no request while their database users are rotated, and leave no user', (t) =>
      rotatesUsers(t, rig, { rounds: 1 }));
    test('fail no request while their real Secret changes', (t) =>
      rotatesRealSecret(t, rig, { rounds: 1 }));
    test('fail no request for a lifetime of their users behind a crashing release', (t) =>
      outlivesCrashingRelease(t, rig, 1));
    test('can both log in again after a lease is revoked', () => replacesRevokedLease(rig));

    // The other scenarios share this Vault, so only long/leases really restores one.
    test('and a lone pod fail no request while Vault has lost their leases and can create no user', async (t) => {
      const names = LOCKED_OUT_APPS.map(({ name }) => name);
      await using own = await RotationRig.attach(
        reader,
        installation.vault,
        names,
        LASTING,
        'locked',
      );
      await using apps = await LostLeases.serve(own, LOCKED_OUT_APPS);
      await own.setAdminPassword('unknown-to-vault');
      // Vault now can't drop the users, and -force makes it forget them.
      for (const name of names)
        await reader.typed(`vault lease revoke -force -prefix ${leasePath(name)}`);

      await apps.serveUntil(
        'the gauge says why the pods are kept',
        async () =>
          (await whyKept(PAIR)).includes('revoked no-secrets') &&
          (await whyKept(SINGLE)).includes('revoked last-pod'),
      );
      await apps.assertNoAdviceToDelete(t);

      await own.setAdminPassword();
      await apps.recoverUnaided(t, [PAIR]);
      await apps.recoverBy(SINGLE, async () => reader.typed(await apps.commandInEvent(SINGLE)));
    });
  });
}

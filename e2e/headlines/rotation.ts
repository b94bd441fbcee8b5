/** One rotation of each kind, with a real PostgreSQL and a steady load. The long tests have five, with slow apps. */

import { after, before, describe, test } from 'node:test';
import { diagnosed } from '../support/diagnostics.ts';
import {
  outlivesCrashingRelease,
  replacesRevokedLease,
} from '../support/rotation/ending-leases.ts';
import { BRISK, RotationRig } from '../support/rotation/rig.ts';
import { rotatesRealSecret, rotatesUsers } from '../support/rotation/under-load.ts';
import { DATABASE_APPS } from './installation.ts';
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
  });
}

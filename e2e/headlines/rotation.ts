/** One rotation of each kind, with a real PostgreSQL and a steady load. The long tests have five, with slow apps. */

import { after, before, describe, test } from 'node:test';
import { diagnosed } from '../support/diagnostics.ts';
import { RotationRig } from '../support/rotation/rig.ts';
import { LEASED, rotatesRealSecret, rotatesUsers } from '../support/rotation/under-load.ts';
import type { Team } from './team.ts';

export function rotation({ reader, installation }: Team): void {
  let rig: RotationRig;
  before(
    diagnosed(async () => {
      rig = await RotationRig.attach(reader, installation.vault, [LEASED.name], {
        leaseSeconds: 180,
        startSeconds: 2,
      });
    }),
  );
  after(() => rig[Symbol.asyncDispose]());

  describe('two replicas fail no request', { concurrency: true }, () => {
    test('while their database users are rotated, and leave no user', (t) =>
      rotatesUsers(t, rig, { rounds: 1 }));
    test('while their real Secret changes', (t) => rotatesRealSecret(t, rig, { rounds: 1 }));
  });
}

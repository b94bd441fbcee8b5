/** Vault is slow with a policy of this size, and the doctor has deadlines, so no other test file may run beside this one. */
import { test } from 'node:test';
import { checkManyPaths } from '../../../support/doctor/many-paths.ts';

test('the doctor accepts the most granted paths that an access file can have', () =>
  checkManyPaths(10_000));

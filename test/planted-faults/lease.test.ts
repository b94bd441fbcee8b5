import { test } from 'node:test';
import { FAULTS } from '../simulation/fleet/faults.ts';
import { assertPasses, assertShown } from '../support/planted-fault/planted-fault.ts';

const TESTS = {
  simulation: new URL('../simulation/fleet-storm.test.ts', import.meta.url),
  scripts: new URL('../unit/election/lease/rules.test.ts', import.meta.url),
  terms: new URL('../unit/election/lease/terms.test.ts', import.meta.url),
};
/** Enough to notice each fault. */
const FEW = { SEEDS: '10' };

test('the simulation of the Lease election passes without a fault', () => {
  assertPasses(TESTS.simulation, FEW);
});

for (const fault of FAULTS) {
  test(`the tests of the Lease election notice a controller that ${fault.title}`, () => {
    assertShown(fault, TESTS[fault.shownBy ?? 'simulation'], FEW);
  });
}

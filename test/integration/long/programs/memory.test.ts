import assert from 'node:assert/strict';
import { test } from 'node:test';
import { privateMbOf } from '../../../../bench/rig/memory-maps.ts';
import { asInImage } from '../../../support/init/init-image.ts';
import {
  probeReadiness,
  typicalSidecar,
  typicalVault,
} from '../../../support/init/typical-sidecar.ts';
import { shared } from '../../../support/installation/shared.ts';

/** With V8's default settings, this many probes make the sidecar's memory grow by half. */
const PROBES = 300;

const vault = await shared(typicalVault());

for (const [how, variables] of [
  ['as in the image', asInImage()],
  ['with a command of its own', {}],
] as const) {
  test(`probes do not make a sidecar grow, ${how}`, async () => {
    await using sidecar = await typicalSidecar(vault, variables);
    const atFirst = privateMbOf(sidecar.pid);
    for (let probe = 0; probe < PROBES; probe += 1) await probeReadiness(sidecar);
    const atLast = privateMbOf(sidecar.pid);
    assert.ok(atLast <= 1.05 * atFirst, `${atFirst} MB at first, and ${atLast} MB at last`);
    // V8 prints a line for each option that it does not know.
    assert.doesNotMatch(sidecar.printed.trimEnd(), /^[^{]/m);
  });
}

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { asInImage } from '../../../support/init/init-image.ts';
import {
  probeReadiness,
  typicalSidecar,
  typicalVault,
} from '../../../support/init/typical-sidecar.ts';
import { shared } from '../../../support/installation/shared.ts';
import { until } from '../../../support/until.ts';
import { Container } from './container.ts';

/** The smaller request that docs/reference/sizing.md offers, and the default limit. */
const REQUEST_MIB = 32;
const LIMIT_MIB = 128;
const CHANGES = 10;
const PROBES_PER_CHANGE = 30;

const vault = await shared(typicalVault());

test('a sidecar stays within the smaller request, unless it is charged for Node', async (context) => {
  using container = new Container(LIMIT_MIB);
  const variables = { ...asInImage(), SECRETS_REFRESH: '1s' };
  const { command, args } = container.node([]);
  await using sidecar = await typicalSidecar(vault, variables, [command, ...args]);
  for (let change = 0; change < CHANGES; change += 1) {
    const key = `key-${change}`;
    await vault.put('shop/api', { key });
    for (let probe = 0; probe < PROBES_PER_CHANGE; probe += 1) await probeReadiness(sidecar);
    const file = join(sidecar.credentials, 'api-key');
    await until('the file has changed', () => readFileSync(file, 'utf8') === key);
  }
  const figures = container.figures();
  context.diagnostic(JSON.stringify(figures));
  assert.ok(figures.anonymous <= 0.8 * REQUEST_MIB);
});

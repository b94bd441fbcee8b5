/** The one fault of a node that the part `platforms` also tries on IPv6. broken-nodes.test.ts has the others. */

import assert from 'node:assert/strict';
import { isIPv6 } from 'node:net';
import { after, afterEach, before, describe, test } from 'node:test';
import { IS_IPV6 } from '../../cluster/layout.ts';
import { leader } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { stepsAside } from '../../support/leader-loss.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { ThreeWorkers } from '../../support/three-workers.ts';

const cluster = new ThreeWorkers();
afterEach(reportIfFailed);

describe(`three workers with ${IS_IPV6 ? 'IPv6' : 'IPv4'}`, {
  skip: !isOwnCluster() && 'adds nodes',
}, () => {
  before(diagnosed(() => cluster.install()));
  after(() => cluster[Symbol.asyncDispose]());

  test('a leader whose node loses the other nodes steps aside, and their pods are served', async (t) => {
    assert.equal(isIPv6((await leader()).status.podIP ?? ''), IS_IPV6);
    await stepsAside(t, cluster, 'nodes');
  });
});

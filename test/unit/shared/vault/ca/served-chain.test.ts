import { test } from 'node:test';
import { followServedChain } from '../../../../../src/shared/vault/ca/served-chain.ts';
import { vaultAgents } from '../../../../../src/shared/vault/client/http-agents.ts';
import { createTestCa } from '../../../../support/real/test-ca.ts';
import { answeringServer, json } from '../../../../support/servers/answering-server.ts';
import { until } from '../../../../support/until.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

test('a renewed certificate is seen, although the server keeps connections and resumes sessions', async () => {
  const ca = await createTestCa('root');
  const https = await ca.issue('first', ['127.0.0.1']);
  await using server = await answeringServer(() => json({}, 503), { https });
  const clock = virtualClock();
  using served = followServedChain({
    address: server.origin,
    clock,
    trust: { pem: () => ca.caPem, ready: Promise.resolve() },
    newAgents: (options) => vaultAgents({ ...options, ca: ca.caPem }),
  });
  const names = () =>
    served
      .current()
      .map(({ name }) => name)
      .join();
  await until('the chain is known', () => names() === 'first,root');
  server.show(await ca.issue('second', ['127.0.0.1']), { resumesSessions: true });
  await clock.advanceAsync(60_000);
  await until('the new certificate is known', () => names() === 'second,root');
});

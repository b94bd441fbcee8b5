import assert from 'node:assert/strict';
import { suite, type TestContext, test } from 'node:test';
import type { Keyring } from '../../../../src/controller/raft/gossip/wire/keyring.ts';
import { parseClusterKeys } from '../../../../src/shared/base/cluster-keys.ts';
import { hostPort } from '../../../../src/shared/base/ip.ts';
import { aLiveNode, type LiveNode, tagged } from '../../../support/raft/gossip/live-node.ts';
import { freePort } from '../../../support/real/process/free-port.ts';
import {
  type AgentMember,
  type SerfAgent,
  type SerfAgentOptions,
  startSerfAgent,
} from '../../../support/real/serf-agent.ts';
import { until, within } from '../../../support/until.ts';

/** Serf suspects a member for up to 24 s before it counts as failed. */
const FAILED_WITHIN_MS = 40_000;

const OLD = Buffer.alloc(32, 1).toString('base64');
const NEW = Buffer.alloc(32, 2).toString('base64');

/** They mostly wait, so they run at the same time. */
suite("serf's own agents and our members", { concurrency: 4 }, () => {
  for (const { title, key } of [
    { title: 'in plain', key: undefined },
    { title: 'encrypted', key: OLD },
  ]) {
    const keyring = key === undefined ? undefined : parseClusterKeys(key);
    const ours = { keyring: () => keyring };

    test(`S40 an agent joins our cluster, and both sides see each other’s descriptions, ${title}`, async (t) => {
      const meta = tagged({ role: 'controller', version: '1' });
      const us = await aLiveNode(t, { ...ours, meta });
      const agent = await anAgent(t, { name: 'agent', key, tags: { zone: 'a' } });
      await agent.run('join', place(us));
      await knowEachOther(us, agent);
      assert.deepEqual(us.tags('agent'), { zone: 'a' });
      assert.deepEqual(us.member('agent')?.endpoint, agent.endpoint);
      assert.deepEqual((await seenBy(agent, us))?.tags, { role: 'controller', version: '1' });
      await tellEachOther(us, agent, 'changed');
      assert.deepEqual(us.dropped(), []);
    });

    test(`S41 our members join agents, which see who leaves and who fails, ${title}`, async (t) => {
      const one = await anAgent(t, { name: 'one', key });
      const other = await anAgent(t, { name: 'other', key });
      await other.run('join', place(one));
      const [leaver, victim] = [await aLiveNode(t, ours), await aLiveNode(t, ours)];
      for (const us of [leaver, victim]) us.node.join(one.endpoint);
      for (const us of [leaver, victim]) {
        for (const agent of [one, other]) await knowEachOther(us, agent);
      }
      await within('it has left', leaver.node.leave());
      victim.node[Symbol.dispose]();
      for (const agent of [one, other]) {
        await until(
          'it sees who left',
          async () => (await seenBy(agent, leaver))?.status === 'left',
        );
        await hasFailed(async () => (await seenBy(agent, victim))?.status);
      }
      assert.deepEqual([leaver.dropped(), victim.dropped()], [[], []]);
    });

    test(`S41 our members see which agent leaves, fails and comes back, ${title}`, async (t) => {
      const all = [await aLiveNode(t, ours), await aLiveNode(t, ours)] as const;
      const [us, also] = all;
      const leaver = await anAgent(t, { name: 'leaver', key });
      const victim = await anAgent(t, { name: 'victim', key });
      also.node.join(us.endpoint);
      for (const agent of [leaver, victim]) await agent.run('join', place(us));
      for (const agent of [leaver, victim]) {
        for (const one of all) await knowEachOther(one, agent);
      }
      await leaver.run('leave');
      await victim.kill();
      for (const one of all) {
        await until('we see who left', () => one.status('leaver') === 'left');
        await hasFailed(() => one.status('victim'));
      }
      const back = await anAgent(t, { name: 'victim', key, port: victim.endpoint.port });
      await back.run('join', place(us));
      for (const one of all) await knowEachOther(one, back);
      assert.deepEqual(
        us.changes.filter((change) => change.endsWith('victim')),
        ['joined victim', 'failed victim', 'joined victim'],
      );
      assert.deepEqual([us.dropped(), also.dropped()], [[], []]);
    });
  }

  test('S40 an agent and our member see each other over IPv6', async (t) => {
    const agent = await anAgent(t, { name: 'agent', address: '::1' });
    const endpoint = { host: '::1', port: await freePort('::1') };
    const us = await aLiveNode(t, { endpoint });
    us.node.join(agent.endpoint);
    await knowEachOther(us, agent);
    await tellEachOther(us, agent, 'changed');
    assert.deepEqual([us.member('agent')?.endpoint, us.dropped()], [agent.endpoint, []]);
  });

  test('queries of serf still work in a cluster with our members', async (t) => {
    const us = await aLiveNode(t);
    const asker = await anAgent(t, { name: 'asker' });
    const answerer = await anAgent(t, { name: 'answerer', handler: 'query:uptime=echo a while' });
    for (const agent of [asker, answerer]) await agent.run('join', place(us));
    await until('they know each other', async () => (await asker.status('answerer')) === 'alive');
    const answers = await asker.run('query', '-timeout=2s', 'uptime');
    assert.match(answers, /from 'answerer': a while/);
    assert.deepEqual(us.dropped(), []);
  });

  test('keys are rotated in a cluster of agents and our members, and no member is lost', async (t) => {
    let keyring: Keyring = parseClusterKeys(OLD);
    const us = await aLiveNode(t, { keyring: () => keyring });
    const agent = await anAgent(t, { name: 'agent', key: OLD });
    await agent.run('join', place(us));
    await knowEachOther(us, agent);
    keyring = parseClusterKeys(`${OLD}\n${NEW}`);
    await tellEachOther(us, agent, 'we take the new key');
    await changeKeys(agent, `-install=${NEW}`);
    await changeKeys(agent, `-use=${NEW}`);
    await tellEachOther(us, agent, 'the agent uses the new key');
    keyring = parseClusterKeys(`${NEW}\n${OLD}`);
    await tellEachOther(us, agent, 'we use the new key');
    await changeKeys(agent, `-remove=${OLD}`);
    keyring = parseClusterKeys(NEW);
    await tellEachOther(us, agent, 'after the old key');
    assert.deepEqual(us.dropped(), []);
    assert.deepEqual(
      us.changes.filter((change) => !change.startsWith('updated')),
      ['joined agent'],
    );
  });

  for (const { title, key } of [
    { title: 'with another key', key: NEW },
    { title: 'without a key', key: undefined },
  ]) {
    test(`an agent ${title} cannot join, and disturbs no member`, async (t) => {
      const keyring = parseClusterKeys(OLD);
      const us = await aLiveNode(t, { keyring: () => keyring });
      const agent = await anAgent(t, { name: 'agent', key: OLD });
      await agent.run('join', place(us));
      await knowEachOther(us, agent);
      const stranger = await anAgent(t, { name: 'stranger', key });
      await assert.rejects(stranger.run('join', place(us)));
      us.node.join(stranger.endpoint);
      await until('it is counted', () => us.dropped().length > 0);
      assert.ok(us.dropped().every((reason) => reason === 'unreadable'));
      await tellEachOther(us, agent, 'still here');
      assert.equal(us.member('stranger'), undefined);
      assert.equal((await stranger.members()).length, 1);
    });
  }
});

async function anAgent(t: TestContext, options: SerfAgentOptions): Promise<SerfAgent> {
  const agent = await startSerfAgent(options);
  t.after(() => agent[Symbol.asyncDispose]());
  return agent;
}

function place({ endpoint }: LiveNode | SerfAgent): string {
  return hostPort(endpoint.host, endpoint.port);
}

async function seenBy(agent: SerfAgent, { name }: LiveNode): Promise<AgentMember | undefined> {
  return (await agent.members()).find((one) => one.name === name);
}

async function knowEachOther(us: LiveNode, agent: SerfAgent): Promise<void> {
  await until('we know the agent', () => us.status(agent.name) === 'alive');
  await until('the agent knows us', async () => (await seenBy(agent, us))?.status === 'alive');
}

async function hasFailed(status: () => string | undefined | Promise<string | undefined>) {
  await until(
    'it is seen that it failed',
    async () => (await status()) === 'failed',
    FAILED_WITHIN_MS,
  );
}

/** Both change their descriptions, and each sees the new one of the other. */
async function tellEachOther(us: LiveNode, agent: SerfAgent, news: string): Promise<void> {
  us.node.describe(tagged({ news }));
  await until(
    `the agent sees "${news}"`,
    async () => (await seenBy(agent, us))?.tags['news'] === news,
  );
  await agent.run('tags', '-set', `news=${news}`);
  await until(`we see "${news}"`, () => us.tags(agent.name)?.['news'] === news);
}

/** The command fails, because our members do not answer such queries, but the agent has run it. */
async function changeKeys(agent: SerfAgent, change: string): Promise<void> {
  await assert.rejects(
    agent.run('keys', change),
    (failure: Error & { readonly stdout: string }) => {
      assert.match(failure.stdout, /1\/2 nodes reported success/);
      return true;
    },
  );
}

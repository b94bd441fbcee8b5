import { noticedBy } from '../support/planted-fault/planted-fault.ts';

/** Enough to notice each fault. */
const FEW = { SEEDS: '20', STORIES: '20' };

noticedBy('simulation/gossip', FEW, [
  {
    title: 'takes an equal incarnation for news',
    file: 'src/controller/raft/gossip/core/membership.ts',
    from: 'alive.incarnation <= member.incarnation',
    to: 'alive.incarnation < member.incarnation',
  },
  {
    title: 'declares a suspect dead at once',
    file: 'src/controller/raft/gossip/core/membership.ts',
    from: 'const minMs = suspicionMs(rules, members);',
    to: 'const minMs = 0;',
  },
  {
    title: 'does not count confirmations of a suspicion',
    file: 'src/controller/raft/gossip/core/membership.ts',
    from: 'if (accusers.size > wanted || accusers.has(accuser)) return undefined;',
    to: 'return undefined;',
  },
  {
    title: 'probes only the first of its list',
    file: 'src/controller/raft/gossip/core/probing.ts',
    from: 'state.nextInOrder += 1;',
    to: '',
  },
  {
    title: 'broadcasts everything forever',
    file: 'src/controller/raft/gossip/core/broadcast-queue.ts',
    from: 'entries.push(...sent.filter((entry) => entry.sent < limit));',
    to: 'entries.push(...sent);',
  },
  {
    title: 'declares members dead after a pause before it has read their answers',
    file: 'src/controller/raft/gossip/core/gossip-core.ts',
    from: 'state.judgeAt = now + readMs;',
    to: '',
  },
  {
    title: 'ignores the members in a push/pull',
    file: 'src/controller/raft/gossip/core/exchange.ts',
    from: 'for (const node of nodes) mergeNode(step, node);',
    to: '',
  },
]);

noticedBy('unit/controller/raft/gossip/rules', {}, [
  {
    title: 'does not refute a suspicion',
    file: 'src/controller/raft/gossip/core/membership.ts',
    from: 'if (member === state.me) return refute(step, message.incarnation);',
    to: 'if (member === state.me) return;',
  },
  {
    title: 'refutes with the incarnation of the accusation',
    file: 'src/controller/raft/gossip/core/membership.ts',
    from: 'Math.max(me.incarnation, accused) + 1',
    to: 'Math.max(me.incarnation, accused)',
  },
  {
    title: 'does not ask other members to ping',
    file: 'src/controller/raft/gossip/core/probing.ts',
    from: 'choose(helpers, settings.indirectProbes, random)',
    to: 'choose(helpers, 0, random)',
  },
  {
    title: 'does not ping over TCP',
    file: 'src/controller/raft/gossip/core/probing.ts',
    from: 'if (member.versions[1] < STREAM_PING_SINCE) return;',
    to: 'if (member.versions[1] > 0) return;',
  },
  {
    title: 'does not broadcast a suspicion',
    file: 'src/controller/raft/gossip/core/membership.ts',
    from: 'spread(step, member.node, message);\n  const suspicion',
    to: 'const suspicion',
  },
  {
    title: 'does not broadcast that a member is dead',
    file: 'src/controller/raft/gossip/core/membership.ts',
    from: 'spread(step, member.node, message, isUs ? LEFT : undefined);',
    to: '',
  },
  {
    title: 'counts the time in which it was paused',
    file: 'src/controller/raft/gossip/core/gossip-core.ts',
    from: 'if (ms <= settings.stallMs) return;',
    to: 'return;',
  },
  {
    title: 'does not send a refutation to the accuser',
    file: 'src/controller/raft/gossip/core/membership.ts',
    from: 'sendAlone(step, accuser, [ownAlive(step)]);',
    to: '',
  },
  {
    title: 'declares a member dead because a push/pull says so',
    file: 'src/controller/raft/gossip/core/exchange.ts',
    from: "return handleSuspect(step, { kind: 'suspect', incarnation",
    to: "return handleDead(step, { kind: 'dead', incarnation",
  },
  {
    title: 'never tries to reach failed members again',
    file: 'src/controller/raft/gossip/serf/members.ts',
    from: 'if (random() > failed.length / living) return;',
    to: 'if (random() >= 0) return;',
  },
  {
    title: 'counts a member that leaves as failed',
    file: 'src/controller/raft/gossip/serf/members.ts',
    from: "known.status = known.status === 'leaving' ? 'left' : change;",
    to: "known.status = 'failed';",
  },
  {
    title: 'leaves without telling the others',
    file: 'src/controller/raft/gossip/serf/intents.ts',
    from: 'if (others.some(isThere)) broadcastMessage(step, leave, INTENT);\n  else goBelow(step);',
    to: "step.actions.push({ kind: 'left' });",
  },
  {
    title: 'does not advance its clock by that of others',
    file: 'src/controller/raft/gossip/serf/known-members.ts',
    from: 'time = other + 1;',
    to: 'time = time + 0;',
  },
  {
    title: 'does not tell a dead member what is said about it',
    file: 'src/controller/raft/gossip/core/sending.ts',
    from: "return status.kind !== 'dead' || now - status.since <= settings.gossipToDeadMs;",
    to: "return status.kind !== 'dead';",
  },
  {
    title: 'does not pass on the ack of an indirect ping',
    file: 'src/controller/raft/gossip/core/probing.ts',
    from: "answer(step, relay, 'ack');",
    to: '',
  },
  {
    title: 'counts a member that says it has left as dead',
    file: 'src/controller/raft/gossip/core/membership.ts',
    from: 'const hasLeft = message.from === member.node;',
    to: 'const hasLeft = false;',
  },
  {
    title: 'fills a packet without counting its first message',
    file: 'src/controller/raft/gossip/core/sending.ts',
    from: ' - settings.sizeOf(message)',
    to: '',
  },
]);

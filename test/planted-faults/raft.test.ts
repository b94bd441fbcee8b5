import { noticedBy } from '../support/planted-fault/planted-fault.ts';

/** Enough to notice each fault. */
const FEW = { SEEDS: '40' };

noticedBy('simulation/raft', FEW, [
  {
    title: 'votes twice in a term',
    file: 'src/controller/raft/consensus/core/elections.ts',
    from: 'state.votedFor === undefined || state.votedFor === from',
    to: 'true',
  },
  {
    title: 'votes for a log that is behind',
    file: 'src/controller/raft/consensus/core/elections.ts',
    from: 'return lastIndex >= lastIndexOf(log);',
    to: 'return true;',
  },
  {
    title: 'votes for a log of an older term',
    file: 'src/controller/raft/consensus/core/elections.ts',
    from: 'return lastTerm > lastTermOf(log);',
    to: 'return true;',
  },
  {
    title: 'does not write its vote and its term to the disk',
    file: 'src/controller/raft/consensus/core/raft-core.ts',
    from: 'if (state.term !== term || state.votedFor !== votedFor) {',
    to: 'if (false) {',
  },
  {
    title: 'writes its term to the disk, but not its vote',
    file: 'src/controller/raft/consensus/core/raft-core.ts',
    from: 'if (state.term !== term || state.votedFor !== votedFor) {',
    to: 'if (state.term !== term) {',
  },
  {
    title: 'keeps its vote in a new term',
    file: 'src/controller/raft/consensus/core/roles.ts',
    from: 'state.votedFor = undefined;',
    to: '',
  },
  {
    title: 'does not write entries to the disk',
    file: 'src/controller/raft/consensus/core/roles.ts',
    from: 'output.persist.append = [...(output.persist.append ?? []), ...entries];',
    to: '',
  },
  {
    title: 'commits an entry of an older term because a majority has it',
    file: 'src/controller/raft/consensus/core/replicating.ts',
    from: ' || termAt(state.log, index) !== state.term',
    to: '',
  },
  {
    title: 'commits what only half of the voters have',
    file: 'src/controller/raft/consensus/core/configuration.ts',
    from: 'reached[Math.floor(reached.length / 2)]',
    to: 'reached[Math.floor((reached.length - 1) / 2)]',
  },
  {
    title: 'counts nonvoters for a majority',
    file: 'src/controller/raft/consensus/core/configuration.ts',
    from: 'votersOf(configuration).map(',
    to: 'configuration.servers.map(',
  },
  {
    title: 'is elected by only half of the voters',
    file: 'src/controller/raft/consensus/core/configuration.ts',
    from: '.length > voters.length / 2',
    to: '.length >= voters.length / 2',
  },
  {
    title: 'counts the answer of another server at the same address',
    file: 'src/controller/raft/consensus/core/answers.ts',
    from: 'isStrange || response.kind !== call.request.kind',
    to: 'response.kind !== call.request.kind',
  },
  {
    title: 'does not compare the previous entry',
    file: 'src/controller/raft/consensus/core/following.ts',
    from: 'prevIndex < log.base.index || termAt(log, prevIndex) === prevTerm',
    to: 'prevIndex <= lastIndexOf(log)',
  },
  {
    title: 'cuts its log although it has the entries that were sent',
    file: 'src/controller/raft/consensus/core/following.ts',
    from: 'index > log.base.index && termAt(log, index) !== term',
    to: 'index > log.base.index && index > 0',
  },
  {
    title: 'keeps a configuration that was removed from its log',
    file: 'src/controller/raft/consensus/core/roles.ts',
    from: 'state.configuration = configurationAt(state.log, lastIndexOf(state.log));',
    to: '',
  },
  {
    title: 'starts a change while another is pending',
    file: 'src/controller/raft/consensus/core/conf-change.ts',
    from: "return configuration.index > commit ? 'change-pending' : undefined;",
    to: 'return undefined;',
  },
  {
    title: 'starts a change before it has committed an entry of its term',
    file: 'src/controller/raft/consensus/core/conf-change.ts',
    from: "if (commit < role.firstIndex) return 'not-ready';",
    to: '',
  },
  {
    title: 'continues to lead after it has heard of a later term',
    file: 'src/controller/raft/consensus/core/roles.ts',
    from: "if (kind === 'follower') return;",
    to: 'if (kind !== "candidate") return;',
  },
  {
    title: 'counts entries as received when it has sent them',
    file: 'src/controller/raft/consensus/core/replicating.ts',
    from: "if (peer.mode === 'streaming') peer.next += entries.length;",
    to: 'matched(peer, prevIndex + entries.length);',
  },
  {
    title: 'goes back to an older snapshot',
    file: 'src/controller/raft/consensus/core/following.ts',
    from: 'success && request.lastIndex > state.commit',
    to: 'success',
  },
  {
    title: 'keeps entries that do not agree with a snapshot',
    file: 'src/controller/raft/consensus/core/log.ts',
    from: 'log.entries.length = 0;',
    to: '',
  },
  {
    title: 'forgets the configuration in a snapshot',
    file: 'src/controller/raft/consensus/core/following.ts',
    from: 'configurationAt(log, index);',
    to: '{ configuration: { servers: [] }, index: 0 };',
  },
  {
    title: 'continues to lead when no one answers',
    file: 'src/controller/raft/consensus/core/leading.ts',
    from: 'majorityReach(configuration, contactAt) + settings.electionMinMs',
    to: 'Infinity',
  },
]);

noticedBy('unit/controller/raft/consensus/core/rules', {}, [
  {
    title: 'counts answers to requests of an earlier term',
    file: 'src/controller/raft/consensus/core/roles.ts',
    from: 'state.calls.clear();',
    to: '',
  },
  {
    title: 'commits what the leader has not compared',
    file: 'src/controller/raft/consensus/core/following.ts',
    from: 'Math.min(request.commit, prevIndex + entries.length)',
    to: 'Math.min(request.commit, lastIndexOf(state.log))',
  },
  {
    title: 'votes for another server while it hears from the leader',
    file: 'src/controller/raft/consensus/core/elections.ts',
    from: 'return now < state.heardAt + settings.electionMinMs;',
    to: 'return false;',
  },
  {
    title: 'starts an election without a pre-vote',
    file: 'src/controller/raft/consensus/core/elections.ts',
    from: 'else if (settings.preVote) preCampaign(step);',
    to: 'else if (false) preCampaign(step);',
  },
  {
    title: 'hands over to a server that has not caught up',
    file: 'src/controller/raft/consensus/core/leading.ts',
    from: 'if (peer.match !== lastIndexOf(step.state.log)) return;',
    to: '',
  },
  {
    title: 'accepts entries while it hands over',
    file: 'src/controller/raft/consensus/core/leading.ts',
    from: "role.kind !== 'leader' || role.transfer !== undefined",
    to: "role.kind !== 'leader'",
  },
  {
    title: 'cannot be elected before its removal is committed',
    file: 'src/controller/raft/consensus/core/elections.ts',
    from: 'if (index <= state.commit) return false;',
    to: 'return false;',
  },
]);

import { noticedBy } from '../support/planted-fault/planted-fault.ts';

const CLUSTER = 'src/controller/raft/cluster';
/** Enough to notice each fault. */
const FEW = { SEEDS: '8' };

noticedBy('simulation/cluster', FEW, [
  {
    title: 'starts another epoch without a warning',
    file: `${CLUSTER}/bootstrapping.ts`,
    from: "{ kind: 'suspect', cluster, cause }",
    to: "{ kind: 'bootstrap', cluster: next(cluster), cause }",
  },
  {
    title: 'bootstraps a cluster that another controller has started',
    file: `${CLUSTER}/serving.ts`,
    from: 'isEmpty && isHolder',
    to: 'isEmpty',
  },
  {
    title: 'stays in its cluster when the Lease names another',
    file: `${CLUSTER}/serving.ts`,
    from: "case 'named':\n      return says.cluster;",
    to: "case 'named':\n      return state.folder?.cluster ?? says.cluster;",
  },
]);

noticedBy('unit/controller/raft/cluster/rules', {}, [
  {
    title: 'does not refute that its cluster is lost',
    file: `${CLUSTER}/cluster-core.ts`,
    from: "state.known?.lease?.suspectedBy === undefined ? undefined : { kind: 'refute' }",
    to: 'undefined',
  },
  {
    title: 'gives the leader no time to refute',
    file: `${CLUSTER}/bootstrapping.ts`,
    from: 'Math.max(at, signs.suspected + refuteMs)',
    to: 'at',
  },
  {
    title: 'repeats a refuted suspicion at once',
    file: `${CLUSTER}/bootstrapping.ts`,
    from: 'Math.max(lostAt, state.refutedAt + refutedMs)',
    to: 'lostAt',
  },
  {
    title: 'bootstraps a cluster twice',
    file: `${CLUSTER}/serving.ts`,
    from: ' && !state.begun.has(nameOf(cluster))',
    to: '',
  },
  {
    title: 'leads and does not repair a deleted Lease',
    file: `${CLUSTER}/cluster-core.ts`,
    from: "case 'vacant':\n    case 'behind':",
    to: "case 'behind':",
  },
  {
    title: 'starts a second cluster beside one that works',
    file: `${CLUSTER}/bootstrapping.ts`,
    from: 'if (isTold) return Number.POSITIVE_INFINITY;',
    to: '',
  },
  {
    title: 'repeats a write after a conflict without reading first',
    file: `${CLUSTER}/cluster-core.ts`,
    from: 'if (readAt !== undefined) {',
    to: 'if (false) {',
  },
  {
    title: 'gives every server a vote',
    file: `${CLUSTER}/server-changes.ts`,
    from: 'if (length < 3) return 1;',
    to: 'if (length > 0) return length;',
  },
  {
    title: 'gives a vote to a server with an empty log',
    file: `${CLUSTER}/server-changes.ts`,
    from: 'peer.match >= commit && ',
    to: '',
  },
  {
    title: "takes the leader's own vote",
    file: `${CLUSTER}/server-changes.ts`,
    from: '.filter(({ id }) => id !== serverId)',
    to: '',
  },
  {
    title: 'does not remove a server that leaves',
    file: `${CLUSTER}/server-changes.ts`,
    from: 'return member !== undefined && isGoing(member);',
    to: 'return false;',
  },
  {
    title: 'removes a server that is silent for a moment',
    file: `${CLUSTER}/server-changes.ts`,
    from: 'const goneAt = contactAt + settings.goneMs;',
    to: 'const goneAt = now;',
  },
  {
    title: 'never removes a server whose pod is gone',
    file: `${CLUSTER}/server-changes.ts`,
    from: 'removeGone(step, folder, raft) ??',
    to: '',
  },
  {
    title: 'removes a voter that gossip reaches',
    file: `${CLUSTER}/server-changes.ts`,
    from: 'if (isHeard(state, server) || state.pods === undefined) return true;',
    to: 'if (state.pods === undefined) return true;',
  },
  {
    title: 'keeps a voter whose address belongs to another pod',
    file: `${CLUSTER}/server-changes.ts`,
    from: 'member.podIp === ip && ',
    to: "member.podIp === '' && ",
  },
  {
    title: 'never replaces a cluster whose data is lost',
    file: `${CLUSTER}/bootstrapping.ts`,
    from: 'Math.min(signs.allEmpty + goneMs, signs.noneHas + noDataMs)',
    to: 'Infinity',
  },
  {
    title: 'leaves without handing over',
    file: `${CLUSTER}/leaving.ts`,
    from: 'return findServer(raft.configuration, folder.serverId) !== undefined;',
    to: 'return false;',
  },
  {
    title: 'marks its cluster as ended though others stay',
    file: `${CLUSTER}/leaving.ts`,
    from: 'isTooLate || !hasSuccessors(state, folder)',
    to: 'true',
  },
  {
    title: 'does not mark its cluster as ended',
    file: `${CLUSTER}/leaving.ts`,
    from: "isTooLate || !hasSuccessors(state, folder) ? { kind: 'end' } : undefined",
    to: 'undefined',
  },
]);

import { noticedBy } from '../support/planted-fault/planted-fault.ts';

const LEASE = 'src/election/lease';
const CLAIM = 'src/raft/election/claim.ts';
/** Enough to notice each fault. */
const FEW = { SEEDS: '10' };

noticedBy('simulation/fleet-storm', FEW, [
  {
    title: 'takes the Lease from a holder that Raft did not elect',
    file: `${LEASE}/roles.ts`,
    from: 'if (claim === undefined || holders === undefined) return false;',
    to: 'if (claim === undefined) return false;\n  if (holders === undefined) return true;',
  },
]);

noticedBy('unit/election/lease/rules', {}, [
  {
    title: 'waits for the Lease to expire although Raft has elected it',
    file: `${LEASE}/roles.ts`,
    from: "if (isSuperseded(settings, claim, lease?.claim)) return { at: 0, kind, cause: 'superseded' };",
    to: '',
  },
  {
    title: 'takes the Lease from the leader of another epoch',
    file: CLAIM,
    from: ' && own.epoch === held.epoch',
    to: '',
  },
  {
    title: 'takes the Lease from a leader that was elected later',
    file: CLAIM,
    from: 'own.term > held.term',
    to: 'own.term !== held.term',
  },
  {
    title: 'does not remove the claim of the holder before',
    file: `${LEASE}/requests.ts`,
    from: 'return state.known?.lease?.claim === undefined ? {} : { claim: null };',
    to: 'return {};',
  },
  {
    title: 'goes on leading by a write of an earlier term',
    file: `${LEASE}/roles.ts`,
    from: "if ('claim' in state.role && state.role.claim !== claim) endTerm(step, 'deposed');",
    to: '',
  },
  {
    title: 'lets a write of an earlier term start a later one',
    file: `${LEASE}/roles.ts`,
    from: "if ('claim' in role && role.claim !== claim) return;",
    to: '',
  },
  {
    title: 'does not mark the Lease after an election that a report of peers started',
    file: `${LEASE}/requests.ts`,
    from: "cause === 'probe' || (cause === 'superseded' && isHolderGone(state))",
    to: "cause === 'probe'",
  },
  {
    title: 'passes reports of peers on to Raft although the Lease is marked',
    file: `${LEASE}/roles.ts`,
    from: 'claim !== undefined && isHolderGone(state)',
    to: 'claim !== undefined',
  },
  {
    title: 'does not tell Raft that the process of its leader has ended',
    file: `${LEASE}/roles.ts`,
    from: "actions.push({ kind: 'leader-gone', claim });",
    to: 'return;',
  },
  {
    title: 'never campaigns again after it stepped down',
    file: `${LEASE}/roles.ts`,
    from: "release(step, 'watching');",
    to: "release(step, 'ended');",
  },
  {
    title: 'keeps the Lease after it stepped down',
    file: `${LEASE}/roles.ts`,
    from: "release(step, 'watching');",
    to: "step.state.role = { kind: 'watching' };",
  },
  {
    title: 'goes on leading after it stepped down',
    file: `${LEASE}/roles.ts`,
    from: "endTerm(step, 'deposed');\n  release",
    to: 'release',
  },
]);

noticedBy('unit/election/lease/terms', {}, [
  {
    title: 'considers a term valid that Raft has ended',
    file: `${LEASE}/lease-election.ts`,
    from: ' && mayLead(now)',
    to: '',
  },
]);

import type { PlantedFault } from '../../support/planted-fault/planted-fault.ts';

/** Leaves out one rule by which the Lease depends on Raft. */
export interface FenceFault extends PlantedFault {
  readonly title: string;
  /** The fastest tests that notice it. By default the simulation. */
  readonly shownBy?: 'scripts' | 'terms';
}

const LEASE = 'src/election/lease';
const CLAIM = 'src/raft/election/claim.ts';

export const FAULTS: readonly FenceFault[] = [
  {
    title: 'waits for the Lease to expire although Raft has elected it',
    file: `${LEASE}/roles.ts`,
    from: "if (isSuperseded(settings, claim, lease?.claim)) return { at: 0, kind, cause: 'superseded' };",
    to: '',
    shownBy: 'scripts',
  },
  {
    title: 'takes the Lease from the leader of another epoch',
    file: CLAIM,
    from: ' && own.epoch === held.epoch',
    to: '',
    shownBy: 'scripts',
  },
  {
    title: 'takes the Lease from a leader that was elected later',
    file: CLAIM,
    from: 'own.term > held.term',
    to: 'own.term !== held.term',
    shownBy: 'scripts',
  },
  {
    title: 'takes the Lease from a holder that Raft did not elect',
    file: `${LEASE}/roles.ts`,
    from: 'if (claim === undefined || holders === undefined) return false;',
    to: 'if (claim === undefined) return false;\n  if (holders === undefined) return true;',
  },
  {
    title: 'does not remove the claim of the holder before',
    file: `${LEASE}/requests.ts`,
    from: 'return state.known?.lease?.claim === undefined ? {} : { claim: null };',
    to: 'return {};',
    shownBy: 'scripts',
  },
  {
    title: 'goes on leading by a write of an earlier term',
    file: `${LEASE}/roles.ts`,
    from: "if ('claim' in state.role && state.role.claim !== claim) endTerm(step, 'deposed');",
    to: '',
    shownBy: 'scripts',
  },
  {
    title: 'lets a write of an earlier term start a later one',
    file: `${LEASE}/roles.ts`,
    from: "if ('claim' in role && role.claim !== claim) return;",
    to: '',
    shownBy: 'scripts',
  },
  {
    title: 'does not mark the Lease after an election that a report of peers started',
    file: `${LEASE}/requests.ts`,
    from: "cause === 'probe' || (cause === 'superseded' && isHolderGone(state))",
    to: "cause === 'probe'",
    shownBy: 'scripts',
  },
  {
    title: 'passes reports of peers on to Raft although the Lease is marked',
    file: `${LEASE}/roles.ts`,
    from: 'claim !== undefined && isHolderGone(state)',
    to: 'claim !== undefined',
    shownBy: 'scripts',
  },
  {
    title: 'does not tell Raft that the process of its leader has ended',
    file: `${LEASE}/roles.ts`,
    from: "actions.push({ kind: 'leader-gone', claim });",
    to: 'return;',
    shownBy: 'scripts',
  },
  {
    title: 'never campaigns again after it stepped down',
    file: `${LEASE}/roles.ts`,
    from: "release(step, 'watching');",
    to: "release(step, 'ended');",
    shownBy: 'scripts',
  },
  {
    title: 'keeps the Lease after it stepped down',
    file: `${LEASE}/roles.ts`,
    from: "release(step, 'watching');",
    to: "step.state.role = { kind: 'watching' };",
    shownBy: 'scripts',
  },
  {
    title: 'goes on leading after it stepped down',
    file: `${LEASE}/roles.ts`,
    from: "endTerm(step, 'deposed');\n  release",
    to: 'release',
    shownBy: 'scripts',
  },
  {
    title: 'considers a term valid that Raft has ended',
    file: `${LEASE}/lease-election.ts`,
    from: ' && mayLead(now)',
    to: '',
    shownBy: 'terms',
  },
];

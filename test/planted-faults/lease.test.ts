import { noticedBy } from '../support/planted-fault/planted-fault.ts';

const LEASE = 'src/controller/election/lease';
const CLAIM = 'src/controller/raft/election/claim.ts';
/** Enough to notice each fault. */
const FEW = { SEEDS: '10' };

noticedBy('simulation/fleet-storm', FEW, [
  {
    title: 'takes the Lease from a holder that Raft did not elect',
    file: `${LEASE}/lease-view.ts`,
    from: 'if (claim === undefined || holders === undefined) return false;',
    to: 'if (claim === undefined) return false;\n  if (holders === undefined) return true;',
  },
]);

noticedBy('unit/controller/election/lease/rules', {}, [
  {
    title: 'waits for the Lease to expire although Raft has elected it',
    file: `${LEASE}/lease-view.ts`,
    from: "if (this.#supersedes(claim, lease?.claim)) return { at: 0, cause: 'superseded' };",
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
    from: 'return lease?.claim === undefined ? {} : { claim: null };',
    to: 'return {};',
  },
  {
    title: 'goes on leading by a write of an earlier term',
    file: `${LEASE}/core.ts`,
    from: "if ('claim' in this.#role && this.#role.claim !== claim) this.#endTerm('deposed', now);",
    to: '',
  },
  {
    title: 'lets a write of an earlier term start a later one',
    file: `${LEASE}/core.ts`,
    from: "if ('claim' in role && role.claim !== claim) return;",
    to: '',
  },
  {
    title: 'does not mark the Lease after an election that a report of peers started',
    file: `${LEASE}/requests.ts`,
    from: "cause === 'probe' || (cause === 'superseded' && isHolderGone)",
    to: "cause === 'probe'",
  },
  {
    title: 'passes reports of peers on to Raft although the Lease is marked',
    file: `${LEASE}/core.ts`,
    from: 'claim !== undefined && view.isHolderGone',
    to: 'claim !== undefined',
  },
  {
    title: 'does not tell Raft that the process of its leader has ended',
    file: `${LEASE}/core.ts`,
    from: "this.#actions.push({ kind: 'leader-gone', claim });",
    to: 'return;',
  },
  {
    title: 'never campaigns again after it stepped down',
    file: `${LEASE}/core.ts`,
    from: "this.#release('watching', now);",
    to: "this.#release('ended', now);",
  },
  {
    title: 'keeps the Lease after it stepped down',
    file: `${LEASE}/core.ts`,
    from: "return this.#release('watching', now);",
    to: "this.#role = { kind: 'watching' };\n        return;",
  },
  {
    title: 'goes on leading after it stepped down',
    file: `${LEASE}/core.ts`,
    from: "this.#endTerm('deposed', now);\n        return this.#release",
    to: 'return this.#release',
  },
]);

noticedBy('unit/controller/election/lease/terms', {}, [
  {
    title: 'considers a term valid that Raft has ended',
    file: `${LEASE}/lease-election.ts`,
    from: ' && mayLead(now)',
    to: '',
  },
]);

const FITNESS = 'src/controller/election/fitness';

noticedBy('simulation/fleet-fitness', { SEEDS: '1' }, [
  {
    title: 'never replaces an unfit leader',
    file: `${LEASE}/lease-view.ts`,
    from: 'lease.holder === this.fitness.replaces',
    to: 'false',
  },
  {
    title: 'takes a free Lease before a fit standby can',
    file: `${LEASE}/lease-view.ts`,
    from: 'this.fitness.unfit !== undefined && claim === undefined',
    to: 'false',
  },
  {
    title: 'replaces a leader although it has the same problem',
    file: `${FITNESS}/monitor.ts`,
    from: 'severity(this.unfitness?.reason) < severity(leader.reason)',
    to: 'true',
  },
  {
    title: 'gives a leader no time to notice the end of an outage',
    file: `${FITNESS}/monitor.ts`,
    from: 'const PATIENCE_MS = 10_000;',
    to: 'const PATIENCE_MS = 0;',
  },
  {
    title: 'asks for the lead without the API server',
    file: `${FITNESS}/monitor.ts`,
    from: "election.check.state() === 'ok'",
    to: 'true',
  },
  {
    title: 'takes a rate limit for an outage',
    file: `${FITNESS}/vault-contact.ts`,
    from: " || error.kind === 'throttled'",
    to: '',
  },
  {
    title: 'lets a controller on the same node vouch for it',
    file: `${FITNESS}/peer-contact.ts`,
    from: 'if (this.#isElsewhere(peer)) this.#silentSince',
    to: 'this.#silentSince',
  },
  {
    title: 'blames its own watch for what an overloaded API server does',
    file: `${FITNESS}/watch-progress.ts`,
    from: "report.error.kind === 'throttled' || ",
    to: '',
  },
  {
    title: 'believes the note of a former leader',
    file: 'src/shared/kube/leader-lease.ts',
    from: 'author === holder && ',
    to: '',
  },
]);

noticedBy('unit/controller/election/fitness', {}, [
  {
    title: 'wins by luck while Vault fails now and then',
    file: `${FITNESS}/monitor.ts`,
    from: ' || vault.hasFailedSince(ahead.since)',
    to: '',
  },
]);

import type { Fault } from '../../embedded/faults.ts';
import type { Fleet } from './fleet.ts';
import type { LinkState } from './sim-link.ts';
import type { Member } from './sim-member.ts';

type Happening = readonly [chance: number, happen: (fleet: Fleet, one: Member) => void];

const MAX_MEMBERS = 5;
const FORGED_CLAIM = { 'lease.boostport.com/raft-term': 'c/1/1000' };
const FAULTS: readonly Fault[] = [
  { kind: 'drop' },
  { kind: 'lose' },
  { kind: 'hang' },
  { kind: 'delay', ms: 2_000 },
  { kind: 'answer', status: 500, body: '{"message":"internal error"}' },
  { kind: 'answer', status: 429, body: '{"message":"slow down"}' },
  { kind: 'answer', status: 403, body: '{"message":"forbidden"}' },
];

/** The possible events, and how likely each is in a round. */
const HAPPENINGS: readonly Happening[] = [
  [0.2, (fleet) => fleet.candidates().length < MAX_MEMBERS && fleet.start()],
  [0.04, (_, one) => one.kill()],
  [0.02, (_, one) => one.restart()],
  [0.03, (_, one) => one.vanish()],
  [0.04, (_, one) => one.terminate()],
  [0.04, (_, { process }) => process.stop()],
  [0.2, (_, { process }) => process.resume()],
  [0.04, (fleet, { link }) => link.become(fleet.pick(['cut', 'deaf', 'refused']))],
  [0.3, (_, { link }) => link.become('open')],
  [0.01, (fleet) => everywhere(fleet, 'refused')],
  [0.01, (fleet) => everywhere(fleet, 'cut')],
  [0.05, (fleet) => everywhere(fleet, 'open')],
  [0.04, (fleet, { link }) => (link.slowMs = fleet.random() ** 3 * 6_000)],
  [0.1, (_, { link }) => (link.slowMs = 0)],
  [0.04, (fleet, one) => orderFault(one, fleet.pick(FAULTS), fleet.random() * 0.5)],
  [0.1, (_, { faults }) => faults.clear()],
  [0.03, (fleet) => fleet.endWatches()],
  [0.03, (fleet) => fleet.api.expireHistory()],
  [0.04, (fleet) => fleet.peers.resetAll()],
  [0.02, (fleet) => Object.assign(fleet.peers.weather, { forged: fleet.random() })],
  [0.02, (fleet) => Object.assign(fleet.peers.weather, { silent: fleet.random() })],
  [0.1, (fleet) => Object.assign(fleet.peers.weather, { forged: 0, silent: 0 })],
  [0.03, (fleet, { lost }) => lost.add(fleet.pick(['vault', 'nodes']))],
  [0.03, (_, { lost }) => lost.clear()],
  [0.02, (fleet) => fleet.deleteLease()],
  [0.02, (fleet) => fleet.editLease({ spec: { holderIdentity: '' } })],
  [0.01, (fleet) => fleet.editLease({ spec: { holderIdentity: 'someone' } })],
  [0.01, (fleet) => fleet.editLease({ spec: { leaseDurationSeconds: 86_400 } })],
  [0.01, (fleet) => fleet.editLease({ metadata: { annotations: null } })],
  [0.01, (fleet) => fleet.editLease({ metadata: { annotations: FORGED_CLAIM } })],
];

function orderFault({ faults }: Member, fault: Fault, probability: number): void {
  faults.order({ fault, probability });
}

function everywhere(fleet: Fleet, state: LinkState): void {
  for (const { link } of fleet.alive()) link.become(state);
}

/** A minute of faults for one to five controllers. `round` lets time pass between the faults. */
export async function stormOfFleet(
  fleet: Fleet,
  seed: number,
  round: () => Promise<void>,
): Promise<void> {
  for (let n = 0; n <= seed % MAX_MEMBERS; n += 1) fleet.start();
  while (fleet.clock.now() < 60_000) {
    await round();
    fleet.noteLeaders();
    for (const [chance, happen] of HAPPENINGS) {
      const alive = fleet.alive();
      if (alive.length === 0) fleet.start();
      else if (fleet.random() < chance) happen(fleet, fleet.pick(alive));
    }
  }
  fleet.becomeGood();
  if (fleet.candidates().length === 0) fleet.start();
}

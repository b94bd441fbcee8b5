import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { askMembers } from '../../src/controller/raft/members/run-members.ts';
import { systemClock } from '../../src/shared/base/clock.ts';
import type { Machine } from '../../test/support/network/machine.ts';
import { until } from '../../test/support/until.ts';
import type { Program } from '../rig/program.ts';
import type { Rig } from '../rig/rig.ts';
import type { RaftEnvironment, Subject } from '../subjects/subject.ts';

const PORTS = { metrics: 9_090, health: 8_080, peer: 45_680 };
const READY_WITHIN_MS = 60_000;
/** The time limit of a readiness request. */
const ANSWER_WITHIN_MS = 1_000;

export interface MemberDeps {
  readonly rig: Rig;
  readonly subject: Subject;
  readonly machine: Machine;
  /** Adds the pod to the controllers' Service, or removes it. */
  readonly setListed: (isListed: boolean) => Promise<void>;
  /** Set if it elects by Raft. */
  readonly raft: RaftEnvironment | undefined;
  /** For configurations and logs. */
  readonly folder: string;
}

/** A machine on which controllers run one after another, like a pod. */
export interface Member {
  readonly name: string;
  readonly machine: Machine;
  /** Starts a controller, and waits until it leads, or is ready to. */
  start(): Promise<void>;
  /**
   * Waits until it is ready and, with Raft, knows all voters. Earlier, a controller that ends could take the
   * majority with it.
   */
  settled(voters: number): Promise<void>;
  /**
   * Ends it with that signal, unless another one was sent before. Resolves when it has ended. After any
   * signal but SIGTERM, its pod still exists.
   */
  end(signal: NodeJS.Signals): Promise<void>;
  /** After any fault: connects its network, starts a new controller, and waits until it is ready. */
  revive(): Promise<void>;
  /** Rejects when a controller ends unexpectedly. */
  readonly failed: Promise<never>;
}

export function createMember(deps: MemberDeps): Member {
  const { rig, subject, machine, setListed, raft, folder } = deps;
  const { name, address, enter } = machine;
  const readyUrl = `http://${address}:${PORTS.health}/readyz`;
  const failure = Promise.withResolvers<never>();
  failure.promise.catch(() => {});
  let program: Program | undefined;
  let ended = Promise.resolve();
  let starts = 0;
  const isReady = async () => {
    return (await fetch(readyUrl, { signal: AbortSignal.timeout(ANSWER_WITHIN_MS) })).ok;
  };
  const ready = () =>
    Promise.race([until(`${name} is ready`, isReady, READY_WITHIN_MS), failure.promise]);
  const stop = async (running: Program, signal: NodeJS.Signals) => {
    await running.end(signal);
    if (signal === 'SIGTERM') await setListed(false);
  };
  const member: Member = {
    name,
    machine,
    async start() {
      starts += 1;
      const own = join(folder, `${name}-${starts}`);
      mkdirSync(own, { recursive: true });
      const pod = { name, ip: address, enter };
      const environment = { ...(await rig.environment(own)), ports: PORTS, pod, raft };
      await setListed(true);
      program = await subject.startController(environment);
      program.died.catch(failure.reject);
      await ready();
    },
    async settled(voters) {
      await ready();
      if (raft === undefined) return;
      const knowsAll = async () => (await votersKnownIn(raft.raftDir)) === voters;
      await until(`${name} knows of ${voters} voters`, knowsAll, READY_WITHIN_MS);
    },
    end(signal) {
      if (program !== undefined) ended = stop(program, signal);
      program = undefined;
      return ended;
    },
    async revive() {
      await member.end('SIGKILL');
      await machine.heal();
      await machine.plugIn();
      await member.start();
    },
    failed: failure.promise,
  };
  return member;
}

async function votersKnownIn(raftDir: string): Promise<number> {
  const { members } = await askMembers(raftDir, systemClock);
  return members.filter(({ role }) => role === 'leader' || role === 'voter').length;
}

import type { ClusterName } from '../consensus/raft-messages.ts';
import { planBootstrap, type Signs, trackSigns } from './bootstrapping.ts';
import type { ClusterAction, ClusterInput, ClusterSettings, Description } from './cluster-io.ts';
import {
  type Ask,
  type ClusterState,
  type ClusterStep,
  folderIfOpen,
  hasData,
  initialClusterState,
  isSameCluster,
  leads,
  leaseSays,
  report,
  scheduleWake,
} from './cluster-view.ts';
import { beginRequest, observeLease, takeLeaseAnswer } from './lease-requests.ts';
import { leaveCluster, planEnd } from './leaving.ts';
import { planChange } from './server-changes.ts';
import { opened, rememberData, serve, takeStatus } from './serving.ts';

/**
 * Decides which Raft cluster this process joins and when a new cluster must start. While its server leads, it
 * also decides which servers belong to the cluster. Pure: no I/O, no clock (docs/adr/0015).
 */
export interface ClusterCore {
  /** `now` in monotonic milliseconds, never less than before; `random` from 0 to 1. */
  step(input: ClusterInput, now: number, random: number): ClusterAction[];
  /** When to call `step` with `wake`, if there is no other input before. Undefined: never. */
  nextWake(): number | undefined;
}

/** @param kept the newest cluster that the disk has data of */
export function createClusterCore(
  settings: ClusterSettings,
  kept: ClusterName | undefined,
): ClusterCore {
  const state = initialClusterState(kept);
  return {
    step(input, now, random) {
      if (state.hasLeft) return [];
      const step: ClusterStep = { state, settings, now, random, actions: [] };
      state.wakeAt = Number.POSITIVE_INFINITY;
      take(step, input);
      rememberData(step);
      serve(step);
      describe(step);
      tend(step);
      leaveCluster(step);
      write(step);
      return step.actions;
    },
    nextWake() {
      return state.hasLeft || state.wakeAt === Number.POSITIVE_INFINITY ? undefined : state.wakeAt;
    },
  };
}

function take(step: ClusterStep, input: ClusterInput): void {
  const { state, settings, now } = step;
  switch (input.kind) {
    case 'wake':
      return;
    case 'seen':
      return observeLease(step, input.sight);
    case 'pods':
      state.pods = input.ips && new Set(input.ips);
      return;
    case 'members':
      state.members = input.members.filter(({ node }) => node !== settings.node);
      return;
    case 'opened':
      return opened(step, input);
    case 'raft':
      return takeStatus(step, input.status);
    case 'leave':
      state.leaving ??= { since: now, offeredAt: Number.NEGATIVE_INFINITY };
      return;
    default:
      return takeLeaseAnswer(step, input);
  }
}

/** A change that the status does not show after this time is requested again. */
const ASKED_MS = 500;

/** Requests the next change of the servers. Raft allows one at a time. */
function tend(step: ClusterStep): void {
  const { state, now, actions } = step;
  const { raft, asked } = state;
  const folder = folderIfOpen(state);
  if (folder === undefined || raft?.canChange !== true) return;
  const isNew = raft.configurationIndex !== asked?.configurationIndex;
  const askAt = asked === undefined || isNew ? now : asked.at + ASKED_MS;
  scheduleWake(step, askAt);
  if (now < askAt) return;
  const change = planChange(step, folder, raft);
  if (change === undefined) return;
  state.asked = { configurationIndex: raft.configurationIndex, at: now };
  actions.push({ kind: 'change', change });
  report(step, { kind: 'changing', change });
}

function write(step: ClusterStep): void {
  const { state } = step;
  const signs = trackSigns(step, leaseSays(state));
  if (state.hasLeft || state.request !== undefined) return;
  scheduleWake(step, state.pausedUntil);
  if (step.now < state.pausedUntil) return;
  const ask = planRequest(step, signs);
  if (ask !== undefined) beginRequest(step, ask);
}

function planRequest(step: ClusterStep, signs: Signs): Ask | undefined {
  const { readAt } = step.state;
  if (readAt !== undefined) {
    scheduleWake(step, readAt);
    return step.now >= readAt ? { kind: 'read' } : undefined;
  }
  return repair(step) ?? planEnd(step) ?? planBootstrap(step, signs);
}

function describe({ state, actions }: ClusterStep): void {
  const description = descriptionOf(state);
  if (state.described !== undefined && isSame(description, state.described)) return;
  state.described = description;
  actions.push({ kind: 'describe', description });
}

function isSame(one: Description, other: Description): boolean {
  return (
    one.serverId === other.serverId &&
    one.hasData === other.hasData &&
    one.isLeaving === other.isLeaving &&
    isSameCluster(one.cluster, other.cluster)
  );
}

function descriptionOf(state: ClusterState): Description {
  const folder = folderIfOpen(state);
  return {
    serverId: folder?.serverId,
    cluster: folder?.cluster,
    hasData: folder !== undefined && hasData(state),
    isLeaving: state.leaving !== undefined,
  };
}

/** A leader repairs a Lease that is missing, damaged or outdated, and refutes that its cluster is lost. */
function repair({ state }: ClusterStep): Ask | undefined {
  const folder = folderIfOpen(state);
  if (!leads(state) || folder === undefined) return undefined;
  const { cluster } = folder;
  const says = leaseSays(state);
  switch (says.kind) {
    case 'vacant':
    case 'behind':
      return { kind: 'repair', cluster };
    case 'ended':
      return state.leaving === undefined ? { kind: 'repair', cluster } : undefined;
    case 'named':
      return state.known?.lease?.suspectedBy === undefined ? undefined : { kind: 'refute' };
    default:
      return undefined;
  }
}

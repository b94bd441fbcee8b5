import type { KubeError } from '../../../shared/kube/api/kube-error.ts';
import { isNewerVersion } from '../../../shared/kube/lease-api.ts';
import type { ClusterInput, ClusterReport, ClusterSight } from './cluster-io.ts';
import type { ClusterLease, ClusterLeaseChange } from './cluster-lease.ts';
import {
  type Ask,
  type ClusterStep,
  isSameCluster,
  type PendingRequest,
  report,
  type Write,
} from './cluster-view.ts';

type Answer = Extract<ClusterInput, { request: number }>;

/** After a conflict, the watch has this long to show the newer version, before a read is sent. */
const WATCH_MS = 250;
/** For errors that a person must fix, as missing permissions. Also the longest pause that the server can ask for. */
const SLOW_RETRY_MS = 2_000;

/** Sends a request that is based on what is known now. */
export function beginRequest(step: ClusterStep, ask: Ask): void {
  const { state, actions } = step;
  const id = ++state.requests;
  state.request = { id, knew: state.known, ask };
  if (ask.kind === 'read') {
    actions.push({ kind: 'read', request: id });
    return;
  }
  const lease = state.known?.lease;
  report(step, reportOf(ask, lease));
  const change = changeOf(step, ask);
  if (lease === undefined) actions.push({ kind: 'create', request: id, change });
  else {
    const of = { uid: lease.uid, version: lease.version };
    actions.push({ kind: 'update', request: id, of, change });
  }
}

function changeOf({ settings }: ClusterStep, ask: Write): ClusterLeaseChange {
  const { identity } = settings;
  switch (ask.kind) {
    case 'bootstrap':
      return { cluster: ask.cluster, holder: identity, suspectedBy: null, isNew: true };
    case 'repair':
      return { cluster: ask.cluster, holder: identity, suspectedBy: null };
    case 'refute':
      return { suspectedBy: null };
    case 'suspect':
      return { suspectedBy: identity };
    case 'end':
      return { holder: null, suspectedBy: null };
  }
}

function reportOf(ask: Write, lease: ClusterLease | undefined): ClusterReport {
  switch (ask.kind) {
    case 'bootstrap':
      return { kind: 'bootstrapping', cluster: ask.cluster, cause: ask.cause };
    case 'suspect':
      return { kind: 'suspecting', cluster: ask.cluster, cause: ask.cause };
    case 'repair':
      return { kind: 'repairing', cluster: ask.cluster };
    case 'refute':
      return { kind: 'refuting', suspectedBy: lease?.suspectedBy };
    case 'end':
      return { kind: 'ending', cluster: lease?.cluster };
  }
}

export function takeLeaseAnswer(step: ClusterStep, answer: Answer): void {
  const { state, settings, now } = step;
  const { request } = state;
  if (request === undefined || request.id !== answer.request) return;
  state.request = undefined;
  if (answer.kind === 'failed') return takeFailure(step, request, answer.error);
  recover(step);
  // An admission webhook may have undone the write: without a pause, it would be repeated in a loop.
  if (answer.kind === 'written') state.pausedUntil = now + settings.retryMs;
  state.readAt = undefined;
  const { lease } = answer;
  if (lease === undefined) adoptAbsence(step, request);
  else adoptAnswer(step, request, { version: lease.version, lease });
}

function takeFailure(step: ClusterStep, request: PendingRequest, error: KubeError): void {
  const { state, settings, now, random } = step;
  if (error.kind === 'conflict') {
    recover(step);
    if (state.known === request.knew) state.readAt = now + WATCH_MS;
    return;
  }
  if (error.kind === 'notFound' && request.ask.kind !== 'read') {
    recover(step);
    return adoptAbsence(step, request);
  }
  const asked = error.retryable ? Math.max(settings.retryMs, error.retryAfterMs) : SLOW_RETRY_MS;
  state.pausedUntil = now + Math.min(asked, SLOW_RETRY_MS) * (1 + random / 4);
  if (state.failing?.kind !== error.kind) report(step, { kind: 'failing', error });
  state.failing = error;
}

function recover(step: ClusterStep): void {
  if (step.state.failing === undefined) return;
  step.state.failing = undefined;
  report(step, { kind: 'recovered' });
}

/** Takes what the watch shows, unless something newer is known. */
export function observeLease(step: ClusterStep, sight: ClusterSight): void {
  const { known } = step.state;
  if (known !== undefined && !isNewerVersion(sight.version, known.version)) return;
  adopt(step, sight);
}

/** Takes the result of a request. Its version matters only if the watch was faster. */
export function adoptAnswer(step: ClusterStep, request: PendingRequest, sight: ClusterSight): void {
  if (step.state.known === request.knew) adopt(step, sight);
  else observeLease(step, sight);
}

/** The API server has no such Lease. Its answer has no version. */
export function adoptAbsence(step: ClusterStep, request: PendingRequest): void {
  const { known } = step.state;
  if (known === request.knew) adopt(step, { version: known?.version ?? '0', lease: undefined });
}

function adopt({ state, now }: ClusterStep, sight: ClusterSight): void {
  const before = state.known?.lease;
  const { lease } = sight;
  state.known = sight;
  if (before?.uid === lease?.uid && before?.version === lease?.version) return;
  state.readAt = undefined;
  if (before?.suspectedBy === lease?.suspectedBy) return;
  // Each suspicion has its own deadline, and a refuted one is not repeated soon.
  state.since.delete('suspected');
  if (lease?.suspectedBy === undefined && isSameCluster(before?.cluster, lease?.cluster)) {
    state.refutedAt = now;
  }
}

/**
 * Which pods may be stopped, by cause, method and state. The expectations don't come from `RULES`, and the last test
 * names each rule and exception that none of them depends on.
 *
 * For a new rule, add a row to `TABLE`. For a new cause, add its column to `DELETIONS` or `ROLLOUTS`, and its pod to `usual`.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import type { Replica } from '../../../../src/controller/pods/replica.ts';
import type { Limits } from '../../../../src/controller/workloads/act/limits.ts';
import type {
  Cause,
  Disruption,
  History,
  ReplacementPlan,
  WorkloadState,
} from '../../../../src/controller/workloads/decide/disruption/disruption.ts';
import type { Hold } from '../../../../src/controller/workloads/decide/disruption/holds.ts';
import {
  findHold,
  RULES,
  type Rule,
} from '../../../../src/controller/workloads/decide/disruption/rules.ts';
import { lifeFrom } from '../../../../src/shared/wire/life.ts';

type Column = `${Cause} ${Disruption['method']}`;
type Change = (disruption: Disruption) => Partial<Disruption>;
/** A pod may be stopped in each column that `holds` doesn't list. */
type Row = [state: string, changes: Change[], holds: Partial<Record<Hold['reason'], Column[]>>];

/** The deletions that have a `ReplacementPlan`. */
const PLANNED: Column[] = ['expiry deletion', 'revocation deletion', 'correction deletion'];
const UNPLANNED: Column[] = ['missed deletion', 'obsolete deletion'];
const DELETIONS = [...UNPLANNED, ...PLANNED];
/** The deletions of a pod that is up, unless the row says otherwise. */
const OF_SERVING: Column[] = ['missed deletion', ...PLANNED];
const ROLLOUTS: Column[] = [
  'expiry rollout',
  'revocation rollout',
  'change rollout',
  'correction rollout',
];
const ALL = [...DELETIONS, ...ROLLOUTS];
const EXPIRY: Column[] = ['expiry deletion', 'expiry rollout'];
const REVOCATION: Column[] = ['revocation deletion', 'revocation rollout'];

const but = (columns: Column[], ...left: Column[]) => columns.filter((one) => !left.includes(one));

const MINUTE = 60_000;
const NOW = Date.UTC(2026, 2, 2);
const ago = (minutes: number) => NOW - minutes * MINUTE;

const OWNER = { namespace: 'shop', kind: 'Deployment', name: 'web' };
const PLAN = { equalRevisions: ['a'], patienceMs: MINUTE, difference: undefined, generation: 1 };

/** The first of a Deployment's three ready pods, which are two hours old. Any lease has 10 minutes left. An obsolete pod has never started. */
function usual(column: Column): Disruption {
  const [cause, method] = column.split(' ') as [Cause, Disruption['method']];
  const request = { annotations: [], isAnnotatedLate: false };
  const missed = { request, isHelped: true, started: 'app' } as const;
  const pod = {
    ...replica(0),
    ...(cause === 'missed' && { hasSecrets: false, missed }),
    ...(cause === 'obsolete' && { hasSecrets: false, ...unreadyFor(120) }),
  };
  const hasLease = method === 'rollout' || cause === 'expiry' || cause === 'revocation';
  return {
    cause,
    method,
    pod,
    targets: [pod],
    pods: [pod, replica(1), replica(2)],
    life: hasLease ? lifeFrom(ago(50), 60 * MINUTE) : undefined,
    plan: PLANNED.includes(column) ? PLAN : undefined,
    facts: {
      desiredPods: 3,
      existingPods: 3,
      maxUnavailable: 1,
      generation: 1,
      blockedBy: undefined,
      updatedPods: 'all',
      minReadyMs: 0,
      refusedAt: undefined,
    },
    limits: {
      namedVersions: 'readable',
      hasVault: true,
      lacksPolicy: false,
      otherAddress: false,
      podWithBadInitImage: false,
      isLoginRefused: false,
      isNodeTainted: false,
      exceededQuotas: [],
      budgets: [],
      isGuarded: true,
      arePodsConfirmed: true,
    },
    now: NOW,
  };
}

function replica(ordinal: number): Replica {
  return {
    uid: `uid-${ordinal}`,
    name: `web-${ordinal}`,
    owner: OWNER,
    revision: 'a',
    resourceVersion: '1',
    createdAt: ago(120),
    hasNode: true,
    isReady: true,
    since: ago(119),
    unreadySince: undefined,
    isTerminating: false,
    gracePeriodEndsAt: undefined,
    hasSecrets: true,
  };
}

const pod =
  (fields: Partial<Replica>): Change =>
  (old) => {
    const changed = { ...old.pod, ...fields };
    return { pod: changed, targets: [changed], pods: old.pods.with(0, changed) };
  };
const otherPod =
  (fields: Partial<Replica>): Change =>
  ({ pods }) => ({ pods: pods.with(2, { ...replica(2), ...fields }) });
const workload =
  (fields: Partial<WorkloadState>): Change =>
  ({ facts }) => ({ facts: facts && { ...facts, ...fields } });
const limits =
  (fields: Partial<Limits>): Change =>
  (old) => ({ limits: { ...old.limits, ...fields } });
const plan =
  (fields: Partial<ReplacementPlan>): Change =>
  (old) => ({ plan: old.plan && { ...old.plan, ...fields } });
const lease =
  (startedAt: number, lifetimeMs: number): Change =>
  ({ life }) => ({ life: life && lifeFrom(startedAt, lifetimeMs) });
const history =
  (fields: Partial<History>): Change =>
  () => ({
    history: { last: undefined, isMissedAgain: false, isThrottled: false, ...fields },
  });

const ownedBy = (kind: string) => pod({ owner: { ...OWNER, kind } });
const unreadyFor = (minutes: number) => ({
  isReady: false,
  since: ago(minutes),
  unreadySince: ago(minutes),
});
const newPod = (minutes: number, fields: Partial<Replica> = {}) =>
  otherPod({ createdAt: ago(minutes), ...unreadyFor(minutes), ...fields });
const deleted = (minutes: number) =>
  history({
    last: { uid: 'gone', workload: OWNER, at: ago(minutes), wasReady: true, desiredPods: 3 },
  });
const budget = (disruptionsAllowed: number, heldByOthers = 0) =>
  limits({ budgets: [{ name: 'web', state: '', selector: {}, disruptionsAllowed, heldByOthers }] });

const DOWN = pod(unreadyFor(90));
const JUST_UNREADY: Change = (old) => (old.pod.isReady ? pod(unreadyFor(1))(old) : {});
const MEMBER_DOWN = [ownedBy('StatefulSet'), otherPod(unreadyFor(90))];
const ALONE: Change = (old) => ({
  ...workload({ desiredPods: 1, existingPods: 1 })(old),
  pods: [old.pod],
});
const NOT_STARTED: Change = (old) =>
  old.pod.missed ? pod({ missed: { ...old.pod.missed, started: 'nothing' } })(old) : {};
const NOT_DUE: Change = ({ life }) => (life ? { plan: { ...PLAN, replaceAt: NOW + MINUTE } } : {});

// biome-ignore format: a table
const TABLE: Row[] = [
  ['nothing is in the way', [], {}],

  // The pod itself
  ['an operator owns the pod', [ownedBy('Kafka')], { 'not-recreated': ALL }],
  ['its Job has started', [ownedBy('Job')], { 'job-started': but(ALL, 'obsolete deletion') }],
  ["a missed pod's Job has not started", [ownedBy('Job'), NOT_STARTED], { 'job-started': but(ALL, ...UNPLANNED) }],
  ["a newer pod's secret ends at the same time", [plan({ hasFixedEnd: true })], { 'same-end': PLANNED }],
  ['its lease lasts 30 seconds', [lease(ago(0.25), 30_000)], { 'too-short': ['expiry deletion', 'revocation deletion'] }],
  ['the plan shows another release', [plan({ difference: 'other-release' })], { 'other-release': PLANNED }],
  ['the plan shows a bad version', [plan({ difference: 'bad-version' })], { 'bad-version': PLANNED }],
  ['OnDelete defers a template, in which a plan sees no other release', [workload({ updatesOnDelete: true, updatedPods: 'none' })], { 'other-release': UNPLANNED }],
  ['Velero is restoring the pod', [pod({ isBeingRestored: true })], { restoring: ALL }],
  ['Velero is restoring another pod', [otherPod({ isBeingRestored: true })], { restoring: [...UNPLANNED, 'correction deletion'] }],

  // Its workload
  ['the workload is exempt', [workload({ blockedBy: 'exempt' })], { exempt: ALL }],
  ['the app must never run twice', [workload({ neverRunsTwice: true })], { recreate: OF_SERVING }],
  ["the app must never run twice, and a missed pod's has not started", [workload({ neverRunsTwice: true }), NOT_STARTED], { recreate: PLANNED }],
  ['the API server rejects new pods', [workload({ refusedAt: ago(5) })], { 'pod-refused': ALL }],
  ['the API server has admitted a pod since it rejected one', [workload({ refusedAt: ago(5) }), otherPod({ createdAt: ago(4), since: ago(3) })], {}],
  ['the Job has no retries left', [workload({ isLastAttempt: true })], { 'last-attempt': ALL }],
  ['the workload has not been fetched', [() => ({ facts: undefined })], { 'not-checked': ALL }],
  ['the workload has changed since the plan', [workload({ generation: 2 })], { changed: PLANNED }],

  // Earlier deletions
  ['a replacement was missed too', [history({ isMissedAgain: true })], { 'missed-again': DELETIONS }],
  ['many young pods have been deleted', [history({ isThrottled: true })], { 'too-often': DELETIONS }],
  ['a pod has just been deleted', [deleted(1)], { 'in-progress': DELETIONS }],
  ['a pod was deleted long ago, and has no replacement', [deleted(10)], { 'no-replacement': DELETIONS }],
  ['another pod is terminating', [otherPod({ isTerminating: true, gracePeriodEndsAt: NOW })], { 'in-progress': DELETIONS }],

  // The other pods
  ['a new pod is starting', [newPod(0.5, { hasSecrets: false })], { 'in-progress': OF_SERVING }],
  ['a new pod gets no secrets', [newPod(10, { hasSecrets: false })], { 'no-secrets': OF_SERVING }],
  ['a new pod gets no secrets, and the pod is down', [newPod(10, { hasSecrets: false }), DOWN], { 'no-secrets': OF_SERVING }],
  ['a new pod of another release gets no secrets', [newPod(10, { hasSecrets: false, revision: 'b' })], { 'no-secrets': ['missed deletion', 'revocation deletion'] }],
  ['a new pod stays unready', [newPod(10)], { 'not-ready': OF_SERVING }],
  ['a new pod stays unready, and the pod is down', [newPod(10), DOWN], {}],
  ['a member of a parallel StatefulSet is down', MEMBER_DOWN, { 'not-ready': but(ALL, 'obsolete deletion', 'correction deletion', 'correction rollout') }],
  ['a member of an ordered StatefulSet is down', [...MEMBER_DOWN, workload({ isOrdered: true })], { 'not-ready': but(OF_SERVING, 'correction deletion') }],
  ['a member of a StatefulSet is down, and so is the pod', [...MEMBER_DOWN, DOWN], {}],
  ['a replica is missing', [workload({ desiredPods: 4 })], { 'no-replacement': but(OF_SERVING, 'correction deletion') }],

  // Vault and the cluster
  ['no limit has been fetched', [() => ({ limits: {} })], { 'not-checked': ALL }],
  ['Vault is down', [limits({ hasVault: false })], { 'no-vault': DELETIONS }],
  ['Vault has lost a named version', [limits({ namedVersions: 'lost' })], { 'bad-version': DELETIONS }],
  ["Vault doesn't answer about a named version", [limits({ namedVersions: 'unknown' })], { 'no-vault': DELETIONS }],
  ['the admission policy is missing', [limits({ lacksPolicy: true })], { 'no-policy': ALL }],
  ['new pods get another Vault address', [limits({ otherAddress: 'https://valut' })], { 'other-address': DELETIONS }],
  ["a new pod can't pull the init image", [limits({ podWithBadInitImage: 'job' })], { 'no-init-image': but(ALL, 'obsolete deletion') }],
  ["a new pod can't pull the init image, and the pod is down and expired", [limits({ podWithBadInitImage: 'job' }), DOWN, lease(ago(61), 60 * MINUTE)], { 'no-init-image': but(ALL, 'obsolete deletion') }],
  ["Vault refuses a new pod's token", [limits({ isLoginRefused: true })], { 'no-login': ALL }],
  ["Vault refuses a new pod's token, and the pod is down and expired", [limits({ isLoginRefused: true }), DOWN, lease(ago(61), 60 * MINUTE)], { 'no-login': [...UNPLANNED, 'correction deletion'] }],
  ['the node is tainted', [limits({ isNodeTainted: true })], { 'tainted-node': DELETIONS }],
  ['a quota would refuse the replacement', [limits({ exceededQuotas: ['compute'] })], { 'over-quota': ALL }],
  ['the watch is behind', [limits({ arePodsConfirmed: false })], { 'stale-watch': DELETIONS }],
  ['the guard is missing', [limits({ isGuarded: false })], { unguarded: DELETIONS }],

  // Disruption budgets
  ['a budget allows one disruption', [budget(1)], {}],
  ['a budget allows one, and a rollout stops two', [budget(1), workload({ maxUnavailable: 2 })], { budget: ['revocation rollout'] }],
  ['a budget allows two, and another workload holds one', [budget(2, 1)], {}],
  ['a budget allows one, which another workload holds', [budget(1, 1)], { 'shared-budget': ['missed deletion', ...EXPIRY, ...REVOCATION, 'change rollout'] }],
  ['another workload holds the budget, and the pod is down', [budget(1, 1), DOWN], {}],
  ['another workload holds the budget, and the lease is about to expire', [budget(1, 1), lease(ago(59), 60 * MINUTE)], { 'shared-budget': ['missed deletion'] }],
  ['a budget allows none', [budget(0)], { budget: ['missed deletion', 'expiry deletion', ...REVOCATION] }],
  ['a budget allows none, and the pod has just turned unready', [budget(0), JUST_UNREADY], { budget: ['missed deletion', 'expiry deletion'] }],
  ['a budget allows none, and the pod is down', [budget(0), DOWN], {}],
  ['a budget allows none, and the lease has expired', [budget(0), lease(ago(61), 60 * MINUTE)], { budget: ['missed deletion'] }],

  // Time
  ['it is the only pod', [ALONE], { 'last-replica': ['missed deletion'], 'last-call': EXPIRY, 'last-pod': REVOCATION }],
  ['it is the only pod, and young', [ALONE, pod({ createdAt: ago(50), since: ago(49) })], { 'last-call': EXPIRY, 'last-pod': REVOCATION }],
  ['it is the only pod, and down', [ALONE, DOWN], { 'last-call': EXPIRY }],
  ['it is the only pod, and its lease has four minutes left', [ALONE, lease(ago(56), 60 * MINUTE)], { 'last-replica': ['missed deletion'] }],
  ['the lease is not close to expiry', [NOT_DUE], { later: ['expiry deletion'] }],
  ['the lease is not close to expiry, and the pod is down', [NOT_DUE, DOWN], {}],
];

function disruptionOf(column: Column, changes: Change[]): Disruption {
  return changes.reduce((old, change) => Object.assign(old, change(old)), usual(column));
}

/** Returns the columns in which the pod is kept, each with the reason. */
function holdsFound([, changes]: Row, rules = RULES) {
  const found = ALL.map((column) => [
    column,
    findHold(disruptionOf(column, changes), rules)?.reason,
  ]);
  return Object.fromEntries(found.filter(([, reason]) => reason));
}

function holdsExpected([, , holds]: Row) {
  const cells = Object.entries(holds).flatMap(([reason, columns]) =>
    columns.map((one) => [one, reason]),
  );
  return Object.fromEntries(cells);
}

for (const row of TABLE)
  test(`which pods are kept if ${row[0]}`, () =>
    assert.deepEqual(holdsFound(row), holdsExpected(row)));

test('the table notices the loss of any rule, and of any exception', () => {
  const isNoticed = (rules: readonly Rule[]) =>
    TABLE.some((row) => !isDeepStrictEqual(holdsFound(row, rules), holdsFound(row)));
  const unnoticed = RULES.flatMap((rule, at) => {
    const exceptions = Object.entries(rule.except ?? {});
    const without = (name: string) =>
      RULES.with(at, {
        ...rule,
        except: Object.fromEntries(exceptions.filter(([one]) => one !== name)),
      });
    return [
      ...(isNoticed(RULES.toSpliced(at, 1)) ? [] : [String(rule.test)]),
      ...exceptions.flatMap(([name]) =>
        isNoticed(without(name)) ? [] : `${String(rule.test)}: except ${name}`,
      ),
    ];
  });
  assert.deepEqual(unnoticed, []);
});

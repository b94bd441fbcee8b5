import { sanitize } from '../../shared/base/sanitize.ts';
import { oldKubeletProblem } from '../../shared/wire/old-kubelet.ts';
import { InitError } from '../../shared/wire/termination.ts';
import type {
  LastingOutput,
  PodSecrets,
  PodSecretsDeps,
  SecretsSummary,
  VaultAccess,
  WaitAfter,
  WrittenSecrets,
} from '../context/pod-secrets.ts';
import { hasSidecar } from '../settings/settings.ts';
import type { Problem } from '../settings/variables.ts';
import { awaitOutputs, readOutputs, STALE_AFTER_MS } from './first-outputs.ts';
import { KUBELET_ENV_FILE } from './plan/annotations.ts';
import { planSecrets, type SecretPlan } from './plan/plan.ts';
import type { SecretAnswer } from './read/answer.ts';
import { type KeptVersions, loadKeptVersions } from './read/kept-versions.ts';
import { kvTurns } from './read/kv-turns.ts';
import { SecretReader } from './read/reader.ts';
import { emptyVariables } from './refresh/app-variables.ts';
import { expiresAt, replacedExpireAt } from './refresh/due-time.ts';
import { extendLeases, isRevocable } from './refresh/leases.ts';
import { RefreshRequests } from './refresh/refresh-requests.ts';
import { reportVersions } from './refresh/report-versions.ts';
import { Restarts } from './refresh/restarts.ts';
import { type InitialWrite, Rotation } from './refresh/rotation.ts';
import { type SecretsStore, secretsStore } from './refresh/saved-secrets.ts';
import { replaceDeadSecrets } from './restored-outputs.ts';
import { discardFiles } from './write/discard-files.ts';
import {
  answersIn,
  caProblemsIn,
  filesOf,
  findOutput,
  hasSameContent,
  keepLastValues,
  type Output,
  type OutputDeps,
  renderOutputs,
} from './write/outputs.ts';
import { SizeLimit } from './write/size-limit.ts';
import { blockAppStarts, writeFiles } from './write/write-files.ts';

/**
 * The entry point of this folder. It parses which secrets the pod requests in its variables and annotations, and
 * returns either the operations on those secrets or all problems in the settings.
 */
export function planPodSecrets(deps: PodSecretsDeps): PodSecrets | readonly Problem[] {
  const plan = planSecrets(deps.environment, deps.settings);
  if (plan.problems.length > 0) return plan.problems;
  const store = secretsStore(deps);
  const restarts = new Restarts(
    deps,
    plan.restartableContainers,
    deps.settings.credentialsPath,
    store.blockedSince,
  );
  const envFile = plan.files.find(({ source }) => source.kind === 'variables');
  const origin = envFile?.path === KUBELET_ENV_FILE ? 'vault-env' : 'secretKeyRef';
  const kept = loadKeptVersions(deps);
  const requests = new RefreshRequests(deps);
  const writeDeps = { ...deps, plan, kept, restarts, requests, store, run: { hasWritten: false } };
  blockAppStarts(writeDeps);
  return {
    write: (...args) => writeSecrets(writeDeps, ...args),
    endLeasesOf: store.endLeasesOf,
    lastingOutputs: () => lastingOutputs(writeDeps),
    keepSaved: () => keepSaved(writeDeps),
    pauseUntilRequest: (ms, signal) => {
      requests.follow(signal);
      return requests.pauseFor(signal)(ms);
    },
    discard: () => discardFiles(writeDeps),
    answerProbe: (container, request) => restarts.answerProbe(container, request),
    restartsApp: plan.restartableContainers.length > 0,
    appHasDeadSecret: () => restarts.hasDeadSecret(),
    recordKubelet: () => restarts.recordKubelet(),
    kubeletProblem: (version) => {
      const text = envFile && oldKubeletProblem(version, origin);
      return text === undefined
        ? undefined
        : new InitError('bad-settings', { text, cause: 'old-kubelet' });
    },
  };
}

interface WriteDeps extends PodSecretsDeps {
  readonly plan: SecretPlan;
  readonly kept: KeptVersions;
  readonly restarts: Restarts;
  readonly requests: RefreshRequests;
  readonly store: SecretsStore;
  /** Whether this run of the container has written the files, with any token. */
  readonly run: { hasWritten: boolean };
}

/**
 * Reads the secrets and writes their files, once after each login. If the sidecar has restarted or logged in again, the
 * files already exist and the app may be running. A secret that fails then keeps its last value and does not cause an
 * error, unless this run is starting and that value no longer works.
 */
async function writeSecrets(
  deps: WriteDeps,
  access: VaultAccess,
  deadlineAt: number,
  waitAfter?: WaitAfter,
): Promise<WrittenSecrets> {
  const { clock, log, plan, restarts, store, run, settings } = deps;
  const { token } = access.login;
  const { serviceAccountLogin } = settings;
  const inKvTurn = kvTurns(clock);
  const reader = new SecretReader(deps, { ...access, serviceAccountLogin, inKvTurn }, deps.kept);
  const restored = store.restore(token);
  for (const [key, answer] of restored.latest) reader.answers.set(key, answer);
  const sizeLimit = new SizeLimit(deps, reader.answers, restored.outputs);
  reader.onAnswer = sizeLimit.admitAnswer.bind(sizeLimit);

  const save = (outputs: readonly Output[]) => {
    const tokenEndsAt = clock.now() + access.login.leaseDurationSeconds * 1_000;
    store.save({ ...restored, latest: reader.answers, outputs }, token, tokenEndsAt);
  };

  const reading = { ...deps, reader, onRender: sizeLimit.admitOutput.bind(sizeLimit) };
  const read = (part: SecretPlan) => {
    // A lease is saved as it arrives, so that the next run knows of it even if this one fails.
    reader.onLoad = (answer) => answer && isRevocable(answer) && save(restored.outputs);
    if (restored.outputs.length > 0) save(restored.outputs);
    return waitAfter
      ? awaitOutputs(reading, part, waitAfter)
      : readOutputs({ ...reading, plan: part }, deadlineAt);
  };
  const isAppStopped = store.isInNewSandbox && !run.hasWritten;
  const isNewPod = restored.outputs.length === 0;
  const last =
    isNewPod || run.hasWritten
      ? restored.outputs
      : await replaceDeadSecrets(reading, restored.outputs, read);
  const rendered = await (isNewPod ? read(plan) : renderOutputs(reading));
  reader.onLoad = undefined;
  const outputs = keepLastValues(rendered, last);

  const files = filesOf(plan, outputs);
  // The last run may have been killed after it replaced the files, and before it told the app.
  const isReplaced = (old: Output) => !hasSameContent(old, findOutput(outputs, old) ?? old);
  const hasReplaced = writeFiles(deps, files) || restored.outputs.some(isReplaced);
  run.hasWritten = true;
  const changed = hasReplaced && !isAppStopped;
  // An app that has yet to start holds no old value.
  const known = isAppStopped
    ? { ...restored, outputs, replacedValues: [], pendingNotifications: [] }
    : restored;
  log.info({ files: files.map(({ path }) => path) }, 'the secrets are written');
  restarts.resume(
    changed,
    outputs.map(({ name }) => name),
  );
  restarts.recordDeadAt(replacedExpireAt(restored.outputs, outputs));
  if (!hasSidecar(settings)) warnAboutExpiry(deps, outputs);
  // This is an ordinary init container that a sidecar follows, as in a Job. The sidecar continues from this state.
  else if (!settings.keepRenewing) save(outputs);

  if (settings.reportVersions) await extendLeases(deps, reader.access, answersIn(outputs));
  return {
    summary: summarize(deps, reader, outputs),
    keepFresh: handOver(reading, { restored: known, rendered, outputs, changed }),
  };
}

/** The caller holds this function for as long as the sidecar runs, so it must let go of the first values. */
function handOver(
  deps: WriteDeps & OutputDeps,
  initial: InitialWrite | undefined,
): WrittenSecrets['keepFresh'] {
  return (tokenState, signal) => {
    if (initial === undefined) throw new Error('the secrets are already being kept fresh');
    const rotation = new Rotation({ ...deps, tokenState, signal }, initial);
    initial = undefined;
    return rotation;
  };
}

function lastingOutputs({ clock, store }: WriteDeps): LastingOutput[] | undefined {
  const outputs = store.outputs();
  if (outputs.length === 0 || answersIn(outputs).some(isRevocable)) return undefined;
  const lasting = outputs.map((output) => ({
    name: output.name,
    endsAt: Math.min(...answersIn([output]).map((answer) => expiresAt(answer))),
  }));
  return lasting.every(({ endsAt }) => endsAt > clock.now()) ? lasting : undefined;
}

/** From now on the app may be running, so this run's first token is treated like one that replaces another. */
function keepSaved(deps: WriteDeps): void {
  const { plan, restarts, store, run } = deps;
  const outputs = store.outputs();
  const changed = writeFiles(deps, filesOf(plan, outputs)) && !store.isInNewSandbox;
  run.hasWritten = true;
  restarts.resume(
    changed,
    outputs.map(({ name }) => name),
  );
}

function summarize(
  { clock, environment, settings }: PodSecretsDeps,
  reader: SecretReader,
  outputs: readonly Output[],
): SecretsSummary {
  const answers = answersIn(outputs);
  const reportFrom = clock.now();
  // A lease has less than its TTL left after a wait, and more after an extension.
  const ttlOf = ({ lifetime: { ms }, endsAt }: SecretAnswer) =>
    Math.abs(endsAt - reportFrom - ms) > STALE_AFTER_MS ? endsAt - reportFrom : ms;
  const empty = emptyVariables(outputs, environment).map((name) => ({
    reason: 'variable-empty' as const,
    name,
  }));
  const ofCas = caProblemsIn(outputs, clock);
  return {
    shortestTtlMs: Math.min(...answers.map(ttlOf)),
    expiring: outputs.filter(hasExpiringSecret).map(({ name }) => name),
    hasLeases: answers.some(({ lifetime }) => lifetime.kind === 'leased'),
    isOnlyKv: answers.every(({ engine }) => engine?.kvVersion !== undefined),
    problems: [...empty, ...ofCas].map((problem) => ({ ...problem, reportFrom })),
    versions: settings.reportVersions
      ? reportVersions(outputs, reader.mounts, settings, reportFrom)
      : undefined,
  };
}

function hasExpiringSecret(output: Output): boolean {
  return answersIn([output]).some(({ lifetime }) => lifetime.kind !== 'lasting');
}

function warnAboutExpiry(deps: PodSecretsDeps, outputs: readonly Output[]): void {
  const { log, environment, settings } = deps;
  // `reportVersions` is set by `vault-on-change: rollout`. The leading controller then replaces the pod before its
  // secrets expire, or reports why it cannot.
  if (settings.reportVersions) return;
  const expiring = outputs.flatMap(({ sources }) =>
    sources.filter(({ answer }) => answer && answer.lifetime.ms < Infinity),
  );
  const paths = [...new Set(expiring.map(({ request }) => sanitize(request.path)))];
  if (paths.length === 0) return;
  const isAnnotated = Boolean(environment['ANNOTATIONS_PATH']);
  const setting = isAnnotated ? 'the annotation vault-renew to "true"' : 'KEEP_RENEWING=true';
  log.warn({ paths }, `these secrets expire, and nothing renews them: set ${setting}`);
}

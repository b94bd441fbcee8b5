import { messageOf } from '../src/shared/base/errors.ts';
import { pageOf, statusCommand } from '../test/support/installation/status.ts';
import { ScratchFolder } from '../test/support/real/scratch-folder.ts';
import { CAST, NAMESPACES, TEAM_WITHOUT_ANNOTATIONS } from './cast.ts';
import type { Cluster } from './cluster.ts';
import { startControllers } from './controllers.ts';
import { embeddedCluster } from './embedded-cluster.ts';
import { hold } from './hold.ts';
import { PATIENCE_MS } from './patience.ts';
import { perform } from './play.ts';
import { admitTeams, type PodOnStage } from './pod-on-stage.ts';
import { realCluster } from './real-cluster.ts';
import { createScreen, type Screen } from './screen.ts';
import { annotationsOf, passwordOf, prepareVault, REFERENCE, tryKeys } from './secrets.ts';
import { createStage, type Scene, type Stage } from './stage.ts';
import {
  attemptSummary,
  podSummary,
  shortened,
  takeoverSummary,
  troubleSummary,
  withoutValues,
} from './summary.ts';
import { causeTroubles } from './troubles.ts';

const screen = createScreen(process.stdout);
const isSet = (name: string) => !['', '0', undefined].includes(process.env[name]);
const [real, holds] = [isSet('REAL'), isSet('HOLD')];
const engine = process.env['ELECTION'] === 'raft' ? 'raft' : 'lease';
// LIKE_MACOS has Linux behave as macOS does, for tests.
const isMac = process.platform === 'darwin' || Boolean(process.env['LIKE_MACOS']);
if (isMac && engine === 'raft') {
  console.error(
    'ELECTION=raft needs Linux: each controller needs its own loopback address, and macOS has only 127.0.0.1',
  );
  process.exitCode = 1;
} else {
  process.exitCode = (await demo().catch(explainFailure)) ? 0 : 1;
}

/** The demo is the first thing that a user runs, and a stack trace would only hide what did not start. */
function explainFailure(error: unknown): false {
  console.error(`The demo has stopped: ${messageOf(error)}`);
  return false;
}

/** Starts the servers, and ends them after the demo; whether all went as it should. */
async function demo(): Promise<boolean> {
  const { paint, line } = screen;
  line('');
  line(`  ${paint('bold', 'kubernetes-vault')} · every pod gets its own credential from Vault`);
  if (real) line(paint('dim', '  starting kube-apiserver, etcd and OpenBao (about 10 s)'));
  const cluster = await startCluster();
  try {
    return await showDelivery(cluster);
  } finally {
    await cluster.stop();
  }
}

/** Shows how pods come to their tokens, and a takeover; whether all went as it should. */
async function showDelivery(cluster: Cluster): Promise<boolean> {
  const { paint, line } = screen;
  const folder = new ScratchFolder('demo');
  const controllers = await startControllers(cluster, engine, folder.path);
  const cast = `${CAST.length} pods of ${NAMESPACES.length} teams`;
  const election = { lease: 'elected by a Lease', raft: 'elected by Raft' }[engine];
  line(paint('dim', `  ${cluster.title} · three controllers, ${election} · ${cast}`));
  const web = statusCommand(['--web', ...controllers.statusUrls.map((url) => `--url=${url}`)]);
  try {
    const page = await pageOf(web, PATIENCE_MS);
    line(paint('dim', `  status page: ${page}${holds ? '' : ' (make demo HOLD=1 keeps it open)'}`));
    line('');
    const stage = createStage(cluster, controllers, folder.file('volumes'));
    const scene = await perform(stage, screen);
    const troubles = causeTroubles({ cluster, volumes: folder.file('volumes'), page });
    // A failure is reported below, where this is awaited.
    troubles.catch(() => undefined);
    const served = scene.pods.flatMap(({ state, part }) =>
      state === 'served' ? (stage.podOf(part) ?? []) : [],
    );
    const annotated = served.find(({ part }) => part.namespace !== TEAM_WITHOUT_ANNOTATIONS);
    const isIsolated = annotated !== undefined && (await showOnePod(annotated, cluster, screen));
    const plain = served.find(({ part }) => part.namespace === TEAM_WITHOUT_ANNOTATIONS);
    const hasPassword = plain !== undefined && (await showReference(plain, cluster, screen));
    tellEnd(stage, scene, screen);
    for (const text of troubleSummary(await troubles, paint)) line(text && `  ${text}`);
    if (holds) {
      line(`  More pods are starting, and one is stuck. Find out why at ${paint('bold', page)}`);
      line('  Ctrl-C ends the demo.');
      await hold(cluster, folder.file('volumes'));
    }
    const isTakenOver = scene.controllers.some(
      ({ tookOverAfterMs }) => tookOverAfterMs !== undefined,
    );
    return isIsolated && hasPassword && isTakenOver && served.length === CAST.length;
  } finally {
    web.signal('SIGTERM');
    await controllers.stop();
    folder.remove();
  }
}

async function startCluster(): Promise<Cluster> {
  const start = real ? realCluster : embeddedCluster;
  const servers = await start(NAMESPACES);
  try {
    const prepared = await prepareVault(servers.vault);
    return { ...servers, ...prepared, admitted: await admitTeams(servers) };
  } catch (error) {
    await servers.stop();
    throw error;
  }
}

/** Shows what a pod has asked for and received, and what its keys open; whether they open no more than they should. */
async function showOnePod(
  pod: PodOnStage,
  cluster: Cluster,
  { line, paint }: Screen,
): Promise<boolean> {
  const { namespace, name } = pod.part;
  const dim = (text: string) => line(paint('dim', `    ${text}`));
  line('');
  line(`  ${paint('bold', `${namespace}/${name}`)} has one annotation:`);
  for (const annotation of Object.entries(annotationsOf(namespace))) dim(annotation.join(': '));
  line('  Its app gets this variable, and a token of its own (both shortened here):');
  dim(withoutValues(pod.variables()));
  for (const text of shortened(pod.tokenFile()).split('\n')) dim(text);
  line(
    `  The controller has created the role ${namespace}, and the pod has logged in with two keys:`,
  );
  dim('1. a single-use secret_id, which the controller has pushed');
  dim('2. the role_id, which the pod has fetched with its service account token');
  const attempts = await tryKeys(cluster, namespace, JSON.parse(pod.tokenFile()).clientToken);
  line('');
  for (const text of attemptSummary(attempts, paint)) line(`  ${text}`);
  return attempts.every(({ shouldWork, hasWorked }) => shouldWork === hasWorked);
}

/** Shows a pod that names a Secret from-vault.NAME; whether its app gets the password that Vault has. */
async function showReference(
  pod: PodOnStage,
  cluster: Cluster,
  { line, paint }: Screen,
): Promise<boolean> {
  const { namespace, name } = pod.part;
  const { name: secret, key } = REFERENCE.valueFrom.secretKeyRef;
  const isEqual = pod.variables()[REFERENCE.name] === (await passwordOf(cluster, namespace));
  line('');
  line(
    `  ${paint('bold', `${namespace}/${name}`)} has no annotation. It names a Secret, as most charts do:`,
  );
  line(paint('dim', `    ${REFERENCE.name}: secretKeyRef { name: ${secret}, key: ${key} }`));
  line(
    isEqual
      ? `  ${paint('green', '✔')} its app gets the password of ${namespace} from Vault, and no Secret was created`
      : `  ${paint('red', '✘')} its app does not get the password that Vault has`,
  );
  return isEqual;
}

function tellEnd(stage: Stage, { controllers, pods }: Scene, { line, paint }: Screen): void {
  line('');
  for (const { part, state } of pods.filter(({ state }) => state !== 'served')) {
    const words = stage.podOf(part)?.printed().trimEnd().split('\n').at(-1);
    line(
      `  ${paint('red', `${part.namespace}/${part.name}`)} ${state}: ${words ?? 'never started'}`,
    );
  }
  const lines = [...podSummary(pods, paint), ...takeoverSummary(controllers, paint)];
  for (const text of lines) line(`  ${text}`);
  line('');
}

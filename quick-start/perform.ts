import type { Kind, Request } from './command-line.ts';
import { type Kubectl, output, readable, Trouble } from './kubectl.ts';
import { down, NAMESPACES } from './namespaces.ts';
import { status } from './status.ts';
import { carryOut, heading, type World } from './steps.ts';
import { ANNOTATED_APP, up } from './up.ts';
import { getWorkload } from './workloads.ts';

/** Runs the command, and returns the exit code of the program. */
export async function perform(request: Request, world: World): Promise<number> {
  try {
    if (request.verb === 'status') return request.isDryRun ? 0 : await showStatus(world);
    await change(request, world);
    return 0;
  } catch (error) {
    if (!(error instanceof Trouble)) throw error;
    world.say([`\n✗ ${error.message}`, ...error.remedies].join('\n  → '));
    return 1;
  }
}

async function showStatus(world: World): Promise<number> {
  await findCluster(world);
  let code = 0;
  for await (const [what, ...remedies] of status(world.kubectl, world.clock.wallClock())) {
    world.say(remedies.length === 0 ? `✓ ${what}` : [`✗ ${what}`, ...remedies].join('\n    → '));
    if (remedies.length > 0) code = 1;
  }
  return code;
}

async function change(request: Request, world: World): Promise<void> {
  const isUp = request.verb === 'up';
  const steps = [...(isUp ? up(request) : down())];
  if (request.isDryRun) return world.say(steps.map(heading).join('\n'));
  const server = await findCluster(world);
  if (!request.isAgreed) await confirm(isUp ? 'create' : 'remove', server, world);
  if (isUp) await requireRights(world.kubectl, request.kind);
  await carryOut(steps, world, request.timeoutMs);
  if (!isUp) return world.say('\nEverything was removed.');
  await showOnePod(world);
  world.say('\n`status` shows how it is doing, and `down` removes everything.');
}

/** Checks that the cluster answers, names it, and returns its address. */
async function findCluster({ kubectl, say }: World): Promise<string> {
  const view = await kubectl(['config', 'view', '--minify', '-o', 'json']);
  const config = view.code === 0 ? JSON.parse(view.stdout) : {};
  await output(kubectl, 'version -o json --request-timeout=10s');
  const server: string = config.clusters?.[0]?.cluster.server ?? 'its default';
  say(`Cluster: ${server} (context ${config['current-context'] || 'none'})\n`);
  return server;
}

async function confirm(verb: string, server: string, { agree }: World): Promise<void> {
  const question = `This will ${verb} the namespaces ${NAMESPACES.join(', ')} there. Continue?`;
  if (agree === undefined) {
    const remedies = ['agree in advance: --yes', 'see what it would do: --dry-run'];
    throw new Trouble(`there is no terminal to ask on: ${question}`, ...remedies);
  }
  if (await agree(question)) return;
  throw new Trouble(`nothing was changed in ${server}`, 'choose another cluster: --context NAME');
}

const CREATED = [
  'namespaces',
  'deployments.apps -n vault',
  'pods/exec -n vault',
  'secrets -n kubernetes-vault',
  'roles.rbac.authorization.k8s.io -n kubernetes-vault',
  'networkpolicies.networking.k8s.io -n kubernetes-vault',
  'poddisruptionbudgets.policy -n kubernetes-vault',
];
const CREATED_IF_SECURED = [
  ...CREATED,
  'clusterroles.rbac.authorization.k8s.io',
  'clusterrolebindings.rbac.authorization.k8s.io',
];

/** Checks all needed rights at once, before anything is changed. */
async function requireRights(kubectl: Kubectl, kind: Kind): Promise<void> {
  const missing: string[] = [];
  for (const resource of kind === 'secured' ? CREATED_IF_SECURED : CREATED) {
    const words = resource.split(' ');
    const { stdout } = await kubectl(['auth', 'can-i', 'create', ...words]);
    if (stdout.trim() !== 'yes') missing.push(`create ${words[0]}`);
  }
  if (missing.length === 0) return;
  throw new Trouble(
    `you don't have these required permissions: ${missing.join(', ')}`,
    'use the credentials of a cluster admin: --context NAME',
    'check who you are logged in as: kubectl auth whoami',
  );
}

/** Shows the first things to check: a pod's Events, and the credential of its app. */
async function showOnePod({ kubectl, say }: World): Promise<void> {
  const apps = await getWorkload(kubectl, 'sample-app').catch(() => undefined);
  const name = apps?.pods[0]?.metadata.name;
  if (name === undefined) return;
  const { stdout } = await kubectl(['describe', 'pod', '-n', 'sample-app', name]);
  const events = stdout.slice(Math.max(0, stdout.indexOf('\nEvents:')));
  say(`\n$ kubectl describe pod -n sample-app ${name}\n…\n${readable(events)}`);
  const log = await kubectl(['logs', '-n', 'sample-app', name, '-c', 'sample-app']);
  say(`\n$ kubectl logs -n sample-app ${name}\n${readable(log.stdout)}`);
  const words = ['logs', '-n', 'sample-app', `deploy/${ANNOTATED_APP}`, '-c', 'app'];
  const annotated = await kubectl(words);
  if (annotated.code === 0) say(`\n$ kubectl ${words.join(' ')}\n${readable(annotated.stdout)}`);
}

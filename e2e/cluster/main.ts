/** A Kubernetes cluster for the end-to-end tests: see USAGE. */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { Failure } from '../../tools/servers/failure.ts';
import { step } from '../../tools/servers/step.ts';
import { isOwnCluster } from '../support/own-cluster.ts';
import { anotherCluster, loadInto, runFor } from './another-cluster.ts';
import { bringUp, builtArchives, isUp, load, runOnNode, takeDown } from './cluster.ts';
import { FIRST_NODE, files, workerNamed } from './layout.ts';
import { entering } from './namespaces.ts';
import { cutNamed, cutOff, heal } from './network.ts';
import { enforceNetworkPolicies } from './network-policies.ts';
import { powerOff, powerOn, setWorkers } from './workers.ts';

const USAGE = `Usage: tools/node e2e/cluster/main.ts COMMAND
  up                  start a cluster with the images of dist/images, and keep it
  down                stop the cluster, and remove all of its files
  run PROGRAM ...     run a program on its first node with KUBECONFIG set, such as kubectl, helm or a shell
  load [ARCHIVE ...]  load images into the cluster (default: those of dist/images)
  env                 print the commands that give access to the cluster
  test [FILE ...]     run end-to-end tests, on the running cluster or on a temporary one

  workers COUNT       add or remove workers (node-2 and so on), which get all new pods, and copy node-1's images to them
  cut WORKER FROM     drop its packets to api-server, vault (any other server on node-1) or nodes
  heal WORKER         end its cuts
  off WORKER          cut its power
  on WORKER           boot it again
  enforce             enforce NetworkPolicies on all nodes, until this command is interrupted

E2E_KUBECONFIG=FILE   test on this cluster instead. The command E2E_LOAD loads each image archive, or the
                      cluster has the images already, with the prefix E2E_IMAGE_PREFIX.
E2E_STATE=FOLDER      the folder for the cluster's files (default: in TMPDIR); not on overlayfs, if possible
E2E_IPV6=1            the cluster has only IPv6; set it for every command
`;

const TESTS = join(import.meta.dirname, '..', '*.test.ts');
const REPORTER = `--test-reporter=${join(import.meta.dirname, '../../tools/file-times.ts')}`;
const another = anotherCluster();

type Command = (args: readonly string[]) => Promise<number | undefined>;
const commands: Readonly<Record<string, Command>> = {
  up,
  down,
  run,
  load: loadAll,
  env,
  test,
  workers: onFirstNode(([count]) => setWorkers(Number(count))),
  cut: onFirstNode(([name, from]) => cutOff(workerNamed(name), cutNamed(from))),
  heal: onFirstNode(([name]) => heal(workerNamed(name))),
  off: onFirstNode(([name]) => powerOff(workerNamed(name))),
  on: onFirstNode(([name]) => powerOn(workerNamed(name))),
  enforce: onFirstNode(enforceNetworkPolicies),
};

const [name = '', ...args] = process.argv.slice(2);
const chosen = Object.hasOwn(commands, name) ? commands[name] : undefined;
try {
  if (chosen) process.exitCode = (await chosen(args)) ?? 0;
  else {
    console.error(USAGE);
    process.exitCode = 2;
  }
} catch (error) {
  if (!(error instanceof Failure)) throw error;
  console.error(`e2e: ${error.message}`);
  process.exitCode = 1;
}

/** Workers and their links exist only inside the first node, so this command line is run again there. */
function onFirstNode(work: (args: readonly string[]) => Promise<unknown>): Command {
  return async (args) => {
    if (!isOwnCluster()) return runOnNode([process.execPath, ...process.argv.slice(1)]);
    await work(args);
    return 0;
  };
}

async function up(): Promise<undefined> {
  if (!isUp()) await bringUpInSight(true);
  await loadAll([]);
  await env();
}

async function down(): Promise<undefined> {
  await takeDown();
}

async function env(): Promise<undefined> {
  console.log(`export KUBECONFIG=${files.adminKubeconfig()}  # only on the node:`);
  console.log(entering(FIRST_NODE).join(' '));
}

async function loadAll(archives: readonly string[]): Promise<undefined> {
  for (const archive of archives.length > 0 ? archives : builtArchives()) {
    await (another ? loadInto(another, archive) : load(archive));
  }
}

async function run(words: readonly string[]): Promise<number> {
  return another ? runFor(another, words) : runOnNode(words);
}

async function test(files: readonly string[]): Promise<number> {
  if (another || isUp()) return testOn(files);
  takeDownWhenInterrupted();
  // A cluster that does not start leaves its logs.
  await bringUpInSight(false);
  try {
    return await testOn(files);
  } finally {
    await takeDown();
  }
}

async function testOn(files: readonly string[]): Promise<number> {
  await loadAll([]);
  const chosen = files.length > 0 ? files : globSync(TESTS);
  return run([process.execPath, '--test', '--test-concurrency=1', REPORTER, ...chosen]);
}

async function bringUpInSight(outliving: boolean): Promise<void> {
  await step('Starting a cluster: about 20 seconds', 'cluster', () => bringUp(outliving));
}

function takeDownWhenInterrupted(): void {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.once(signal, () => {
      void takeDown().finally(() => process.exit(1));
    });
  }
}

/** A Kubernetes cluster of one node for the end-to-end tests: see USAGE. */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { Failure } from '../../tools/servers/failure.ts';
import { step } from '../../tools/servers/step.ts';
import { anotherCluster, loadInto, runFor } from './another-cluster.ts';
import { bringUp, builtArchives, isUp, load, runOnNode, takeDown } from './cluster.ts';
import { files } from './layout.ts';
import { entering } from './namespaces.ts';

const USAGE = `Usage: tools/node e2e/cluster/main.ts COMMAND
  up                  start a cluster with the images of dist/images, and keep it
  down                stop the cluster, and remove all of its files
  run PROGRAM ...     run a program on its node with KUBECONFIG set, such as kubectl, helm or a shell
  load [ARCHIVE ...]  load images into the cluster (default: those of dist/images)
  env                 print the commands that give access to the cluster
  test [FILE ...]     run end-to-end tests, on the running cluster or on a temporary one

E2E_KUBECONFIG=FILE   test on this cluster instead. The command E2E_LOAD loads each image archive, or the
                      cluster has the images already, with the prefix E2E_IMAGE_PREFIX.
E2E_STATE=FOLDER      the folder for the cluster's files (default: in TMPDIR); not on overlayfs, if possible
`;

const TESTS = join(import.meta.dirname, '..', '*.test.ts');
/** These need older programs, which `make e2e-older` chooses. */
const OLDER_TESTS = join(import.meta.dirname, '..', 'older-*');
const REPORTER = `--test-reporter=${join(import.meta.dirname, '../../tools/file-times.ts')}`;
const another = anotherCluster();

type Command = (args: readonly string[]) => Promise<number | undefined>;
const commands: Readonly<Record<string, Command>> = { up, down, run, load: loadAll, env, test };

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
  console.log(entering().join(' '));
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
  const chosen = files.length > 0 ? files : globSync(TESTS, { exclude: [OLDER_TESTS] });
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

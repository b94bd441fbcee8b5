/** The quick start: check the machine and the cluster, ask, and run the steps of up.ts or down.ts. */
import { createInterface } from 'node:readline/promises';
import { messageOf } from '../src/shared/base/errors.ts';
import { adviceFromPods } from './advice.ts';
import { FILES } from './apply.ts';
import { abilitiesOf, NAMESPACES, ownUnmarkedRoles, requireRoom } from './cluster.ts';
import { HELP, type Options, readCommandLine } from './command-line.ts';
import { down } from './down.ts';
import { commandsFor, outputOf, run, type Step, succeeds, Trouble } from './shell.ts';
import { showStatus } from './status.ts';
import { up } from './up.ts';

const BUILD: Step = {
  title: 'Build the CLI, with libraries from npm',
  commands: 'make build > /dev/null',
};

async function main(given: Options): Promise<void> {
  if (given.isDryRun) return printSteps(given);
  requirePrograms('kubectl');
  const options = { ...given, context: findContext(given) };
  const { kubectl } = commandsFor(options);

  if (options.verb === 'status') {
    if (!succeeds('test -f dist/command.mjs')) runSteps([BUILD], kubectl);
    showStatus(options);
  } else if (options.verb === 'down') {
    const unmarkedRoles = ownUnmarkedRoles(kubectl);
    await confirm('remove', options);
    runSteps(down(options, unmarkedRoles), kubectl);
    console.log('\nEverything was removed.');
  } else {
    outputOf(
      `${kubectl} auth can-i create clusterrolebindings --all-namespaces`,
      "use a cluster administrator's credentials: --context NAME",
    );
    const cluster = abilitiesOf(kubectl);
    requirePrograms('make', 'npm');
    if (cluster.supportsApply) requirePrograms('helm');
    if (options.kind === 'secured') requirePrograms('openssl');
    requireRoom(kubectl, options, cluster);
    await confirm('create', options);
    runSteps([BUILD, ...up(options, cluster)], kubectl);
    if (cluster.supportsApply) console.log(`\nThe access file is ${FILES}/access.yaml.`);
    console.log('`status` shows the state of the installation, and `down` removes everything.');
  }
}

/** Doesn't contact the cluster, so it shows the steps for a current version of Kubernetes. */
function printSteps(options: Options): void {
  const current = { supportsApply: true, hasAdmissionPolicies: true };
  const unmarkedRoles = options.kind === 'secured' ? ['vault-token-review'] : [];
  const steps = {
    up: [BUILD, ...up(options, current)],
    down: [...down(options, unmarkedRoles)],
    status: [],
  };
  for (const { title, commands } of steps[options.verb]) console.log(`\n== ${title}\n${commands}`);
}

function requirePrograms(...names: readonly string[]): void {
  const missing = names.find((name) => !succeeds(`command -v ${name}`));
  if (missing) throw new Trouble(`${missing} is not on the PATH`, 'install it, and run this again');
}

/** Every later command names the context, because another terminal may switch the current one. */
function findContext(options: Options): string {
  const { kubectl } = commandsFor(options);
  const advice = [
    'list the contexts with kubectl config get-contexts, and choose one: --context NAME',
    'or create a cluster, for example: kind create cluster',
  ];
  const config = JSON.parse(outputOf(`${kubectl} config view --minify -o json`, ...advice));
  const context: string = config['current-context'];
  console.log(`Cluster: ${config.clusters?.[0]?.cluster.server} (context ${context})`);
  outputOf(`${kubectl} get --raw /version --request-timeout=10s`, ...advice);
  return context;
}

async function confirm(verb: string, { isAgreed }: Options): Promise<void> {
  if (isAgreed) return;
  const question = `This will ${verb} the namespaces ${NAMESPACES.join(', ')} there, and their cluster-wide roles and admission policies. Continue?`;
  if (!process.stdin.isTTY) {
    const advice = ['agree in advance: --yes', 'see what it would do: --dry-run'];
    throw new Trouble(`there is no terminal to ask on: ${question}`, ...advice);
  }
  using terminal = createInterface({ input: process.stdin, output: process.stdout });
  const answer = await terminal.question(`${question} [y/N] `).catch(() => 'no');
  if (!/^y(?:es)?$/i.test(answer.trim()))
    throw new Trouble('nothing was changed', 'choose another cluster: --context NAME');
}

function runSteps(steps: Iterable<Step>, kubectl: string): void {
  for (const { title, commands, advice = [] } of steps) {
    console.log(`\n== ${title}`);
    if (run(commands)) continue;
    const again = 'then run this again';
    throw new Trouble(`this step failed: ${title}`, ...adviceFromPods(kubectl), ...advice, again);
  }
}

function readOrExplain(): Options | undefined {
  try {
    const options = readCommandLine(process.argv.slice(2));
    if (options !== 'help') return options;
    console.log(HELP);
  } catch (error) {
    console.error(`${messageOf(error)}\n\n${HELP}`);
    process.exitCode = 2;
  }
  return undefined;
}

try {
  const options = readOrExplain();
  if (options) await main(options);
} catch (error) {
  if (!(error instanceof Trouble)) throw error;
  console.error(`\n✗ ${error.message}`);
  process.exitCode = 1;
}

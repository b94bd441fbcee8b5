/**
 * Runs the doctor in a controller's pod, which has the controllers' configuration, credentials and network. The report
 * travels as JSON and is printed here, so that it gets this terminal's colours and the user's `--context`.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { codeOf, messageOf } from '../../../shared/base/errors.ts';
import { fieldsIn } from '../../../shared/base/json.ts';
import { escapeControls } from '../../../shared/base/sanitize.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { choiceFlags } from '../../../shared/kube/api/kubeconfig-choice.ts';
import {
  type ControllerChoice,
  ControllerFinder,
  type ControllerPod,
  isForbidden,
  SearchError,
  USUAL_SELECTOR,
} from '../../common/controllers/finder.ts';
import { findingName, hasFailed } from '../../common/findings/report.ts';
import type { DoctorCommand } from '../deps.ts';
import type { Finding } from '../finding.ts';
import { type Progress, startProgress } from '../progress.ts';
import { type DoctorEnvironment, EXIT, printReport } from '../run-doctor.ts';
import { type ControllerContainer, controllerContainer } from './controller-container.ts';
import { networkObjects } from './network-objects.ts';
import { examineRealSecrets, examineVaultSecretsOf } from './vault-secrets.ts';
import { examineWorkloads } from './workloads.ts';

interface RemoteEnvironment extends DoctorEnvironment {
  readonly connect: () => KubeClient;
}

interface Report {
  readonly findings: readonly Finding[];
  readonly code: number;
}

/** Prints the report, and returns the exit code. */
export async function runRemotely(
  command: DoctorCommand,
  choice: ControllerChoice,
  environment: RemoteEnvironment,
): Promise<number> {
  try {
    const { findings, code } = await examine(command, choice, environment);
    printReport(command, findings, environment);
    return code;
  } catch (error) {
    environment.complain(`kubernetes-vault: ${explainFailure(error, choice)}\n`);
    return EXIT.notExamined;
  }
}

/** `status -n` accepts a team's namespace, so users try the same here. That says nothing about the controllers' health. */
function explainFailure(error: unknown, choice: ControllerChoice): string {
  const { namespace, selector } = choice;
  const foundNone = error instanceof SearchError && error.reason === 'not-found';
  if (!foundNone || !namespace || selector !== USUAL_SELECTOR) return messageOf(error);
  return (
    `no controller runs in ${namespace}. For the doctor, --namespace is the controllers' namespace, so leave it out to search all namespaces. ` +
    `To see only the pods of ${namespace}, run: kubernetes-vault${choiceFlags(choice)} status -n ${namespace}`
  );
}

/** @throws Error that says why the doctor could not run, and what to do */
async function examine(
  command: DoctorCommand,
  choice: ControllerChoice,
  environment: RemoteEnvironment,
): Promise<Report> {
  const { clock, complain, showsProgress } = environment;
  // Each new client would run the kubeconfig's login command again.
  let client: KubeClient | undefined;
  const connect = () => {
    client ??= environment.connect();
    return client;
  };
  const finder = new ControllerFinder(choice, 'doctor', new AbortController().signal);
  // The search comes before the progress line, because kubectl may ask the user to log in.
  const containers = (await finder.find()).map(controllerContainer);
  const running = containers.filter(({ problem }) => problem === undefined);
  if (running.length === 0)
    return { findings: containers.flatMap(({ problem }) => problem ?? []), code: EXIT.failed };

  const output = { complain, showsProgress: showsProgress && command.output !== 'json' };
  using progress = startProgress(undefined, clock, output);
  const ofPod = command.pod && (await examineVaultSecretsOf(connect, command.pod));
  const own = ofPod?.findings ?? [];
  const ownCode = hasFailed(own) ? EXIT.failed : EXIT.fine;
  if (ofPod?.needsNothingElse) return { findings: own, code: ownCode };
  const input = command.pod && (await networkObjects(command, finder, progress.note));
  const ofCluster = command.pod ? [] : [examineWorkloads(connect), examineRealSecrets(connect)];
  const failures: string[] = [];
  // The pod of a dead node still looks as if it were running.
  for (const container of running.toSorted((a, b) => Number(b.isReady) - Number(a.isReady))) {
    const args = execArguments(container, command, input !== undefined);
    const { stdout, stderr, code } = await exec([...finder.flags, ...args], input, progress);
    const { findings } = fieldsIn(stdout);
    if (Array.isArray(findings)) {
      const stopped = containers.flatMap(({ problem }) => problem ?? []);
      const more = [...stopped.map(asWarning), ...(await Promise.all(ofCluster)).flat()];
      return { findings: [...merged(findings, own), ...more], code: Math.max(code, ownCode) };
    }
    if (isForbidden(stderr)) throw finder.missingPermission('run a command in a controller');
    failures.push(`${nameOf(container.pod)}: ${stderr || 'the doctor printed no report'}`);
  }
  throw new Error(['cannot run the doctor in a controller', ...failures].join('\n  '));
}

/** A VaultSecret's status says more than the leader knows about the same Secret. */
function merged(findings: readonly Finding[], own: readonly Finding[]): Finding[] {
  const problems = own.filter(({ result }) => result !== 'ok').map(findingName);
  return [...findings.filter((one) => !problems.includes(findingName(one))), ...own];
}

/** No app depends on one controller while another one runs. */
function asWarning(finding: Finding): Finding {
  return 'remedy' in finding ? { ...finding, result: 'warning' } : finding;
}

function nameOf({ namespace, name }: Pick<ControllerPod, 'namespace' | 'name'>): string {
  return `${namespace}/${name}`;
}

function execArguments(
  { pod, name, config }: ControllerContainer,
  command: DoctorCommand,
  hasInput: boolean,
): string[] {
  const kubectl = ['exec', `--namespace=${pod.namespace}`, `--container=${name}`, pod.name];
  return [
    ...kubectl,
    ...(hasInput ? ['--stdin'] : []),
    ...['--', 'kubernetes-vault', 'doctor'],
    ...(command.pod ? ['pod', nameOf(command.pod)] : []),
    ...(hasInput ? ['--network-policies=-'] : []),
    ...command.roles.map((role) => `--role=${role}`),
    ...(command.as ? [`--as=${command.as}`] : []),
    ...(config ? [`--config=${config}`] : []),
    '--output=json',
  ];
}

/** The doctor in the pod begins its own lines of progress with this. Any other line is an error, or kubectl's. */
const OWN_LINE = 'kubernetes-vault: ';

function exec(args: readonly string[], input: string | undefined, progress: Progress) {
  return new Promise<{ stdout: string; stderr: string; code: number }>((resolve, reject) => {
    const child = spawn('kubectl', args);
    const stdout: Buffer[] = [];
    const stderr: string[] = [];
    child.stdout.on('data', (data: Buffer) => stdout.push(data));
    createInterface(child.stderr).on('line', (text) => {
      const line = escapeControls(text);
      if (line.startsWith(OWN_LINE)) progress.note(line.slice(OWN_LINE.length));
      else if (line !== '') stderr.push(line);
    });
    // The doctor doesn't read its input if it stops at an earlier step.
    child.stdin.on('error', () => {}).end(input);
    child.on('error', (error) => reject(new Error(`cannot run kubectl (${codeOf(error)})`)));
    child.on('close', (code) =>
      resolve({
        stdout: Buffer.concat(stdout).toString(),
        stderr: stderr.slice(-3).join('; '),
        code: code ?? EXIT.failed,
      }),
    );
  });
}

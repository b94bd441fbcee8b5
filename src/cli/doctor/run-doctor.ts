import { eligibilityOptions } from '../../controller/delivery/eligibility.ts';
import { isOfLeader } from '../../controller/status/status.ts';
import type { Clock } from '../../shared/base/clock.ts';
import { type Environment, readTextSync } from '../../shared/base/user-text.ts';
import { type LoadedSettings, loadSettings } from '../../shared/config/load-settings.ts';
import type { ControllerSettings } from '../../shared/config/settings.ts';
import {
  findCredentials,
  type KubeCredentials,
  usesServiceAccount,
} from '../../shared/kube/api/credentials.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { isKubeError, type KubeError } from '../../shared/kube/api/kube-error.ts';
import { choiceIn } from '../../shared/kube/api/kubeconfig.ts';
import { PolicyProbe } from '../../shared/kube/policy-probe.ts';
import { parseRoleName } from '../../shared/wire/role-name.ts';
import {
  hasFailed,
  renderJson,
  renderTable,
  withChoiceInAdvice,
} from '../common/findings/report.ts';
import { examineKubelets } from './cluster/api-server.ts';
import { type Election, examineElection, examineRaftDir } from './cluster/election.ts';
import { examineHealing } from './cluster/healing.ts';
import { examineInjection } from './cluster/injection.ts';
import { examineKubernetes } from './cluster/kubernetes.ts';
import { examineRollouts } from './cluster/rollouts.ts';
import { examineSpread } from './cluster/spread.ts';
import type { DoctorCommand, DoctorDeps } from './deps.ts';
import { about, type Finding, podHeadline } from './finding.ts';
import { examinePod } from './pod/one-pod.ts';
import { examinePods, type PodSummary, summarizePods } from './pod/pod-summary.ts';
import { examineTokens } from './pod/tokens.ts';
import { examineUnwatchedPods } from './pod/unwatched-pods.ts';
import { examineRefusedPods } from './pod/variables.ts';
import { startProgress } from './progress.ts';
import { askControllers } from './status/ask-controllers.ts';
import { statusFindings } from './status/status-findings.ts';
import { examineAuthentication } from './vault/authentication.ts';
import { examineLeaseMounts } from './vault/metadata-rights.ts';
import { examineNamespaceRoles } from './vault/namespace-roles.ts';
import { VaultPace } from './vault/pace.ts';
import { examineVault } from './vault/vault.ts';
import { examineAppRole, examineKeepAlive, examinePki } from './vault/vault-policy.ts';

export interface DoctorEnvironment {
  readonly variables: Environment;
  /** Whether the output goes to a terminal. */
  readonly isTerminal: boolean;
  /** Whether standard error is a terminal. */
  readonly showsProgress: boolean;
  readonly clock: Clock;
  readonly print: (text: string) => void;
  /** For progress, which must not get into the JSON. */
  readonly complain: (text: string) => void;
}

export const EXIT = { fine: 0, failed: 1, notExamined: 2 } as const;

/** Runs the doctor, prints its findings, and returns the exit code. */
export async function runDoctor(
  command: DoctorCommand,
  { configName, configText }: { readonly configName: string; readonly configText: string },
  environment: DoctorEnvironment,
): Promise<number> {
  const loaded = loadSettings(configText, environment.variables, readTextSync);
  const findings = configFindings(configName, loaded);
  if (loaded.ok) findings.push(...(await examine(command, loaded.settings, environment)));
  printReport(command, findings, environment);
  if (!loaded.ok) return EXIT.notExamined;
  return hasFailed(findings) ? EXIT.failed : EXIT.fine;
}

export function printReport(
  { pod, output }: DoctorCommand,
  findings: readonly Finding[],
  { variables, isTerminal, print }: DoctorEnvironment,
): void {
  const choice = choiceIn(variables);
  const found = findings.map((finding) => withChoiceInAdvice(finding, choice));
  const colours = isTerminal && !variables['NO_COLOR'];
  const first = pod && podHeadline(`${pod.namespace}/${pod.name}`, found);
  print(
    output === 'json'
      ? renderJson(found)
      : renderTable(found, { headline: first, colours, choice }),
  );
}

function configFindings(name: string, loaded: LoadedSettings): Finding[] {
  if (loaded.ok) {
    const warnings = loaded.warnings.map(({ key, text }) =>
      about('config', key).warning(text, 'change it, unless that is what you want'),
    );
    return [about('config').ok(`${name} is valid`), ...warnings];
  }
  return loaded.problems.map(({ at, key, message, remedy }) =>
    about('config', key).failed(`${name}:${at.line}:${at.column}: ${message}`, remedy),
  );
}

async function examine(
  command: DoctorCommand,
  settings: ControllerSettings,
  { variables, clock, complain, showsProgress }: DoctorEnvironment,
): Promise<Finding[]> {
  const vaultPace = new VaultPace(clock);
  // With `kubectl exec --tty`, standard error arrives in the same stream as the JSON.
  const output = { complain, showsProgress: showsProgress && command.output !== 'json' };
  using progress = startProgress(vaultPace, clock, output);
  await using atEnd = new AsyncDisposableStack();
  const deps = {
    atEnd,
    command,
    settings,
    variables,
    eligibility: {
      ...eligibilityOptions(settings, variables),
      setup: settings.namespaceRoles,
    },
    inPod: usesServiceAccount(variables),
    credentials: credentialsFrom(variables, clock),
    clock,
    progress: progress.note,
    vaultPace,
  };
  const findings = await (command.pod ? examinePod(deps, command.pod) : examineAll(deps));
  return vaultPace.reportIn(findings, settings.vault.address);
}

/** Missing credentials become a finding, and do not end the examination. */
function credentialsFrom(variables: Environment, clock: Clock): KubeCredentials {
  try {
    return findCredentials(variables, clock);
  } catch (error) {
    return { access: () => Promise.reject(error), refused: () => {} };
  }
}

/** Checks everything that pods need to get their credentials. Pushes nothing, and leaves nothing behind in Vault. */
async function examineAll(deps: DoctorDeps): Promise<Finding[]> {
  const { settings, command, clock } = deps;
  const [cluster, vault] = await Promise.all([examineCluster(deps), examineVault(deps)]);
  const pods = isKubeError(cluster.pods) ? undefined : cluster.pods;
  const named = command.roles.map(parseRoleName).filter((role) => role !== undefined);
  const roles = [...new Set([...named, ...(pods?.waiting.roles() ?? [])])].map(async (role) => {
    const finding = await examineAppRole(vault.client, settings.vault.appRoleMount, role);
    // A pod can name any role. The pod's own finding says whether that is its error or the platform's.
    const isOfPod = finding.result === 'failed' && !named.includes(role);
    return isOfPod ? { ...finding, result: 'warning' as const } : finding;
  });
  return [
    ...cluster.findings,
    ...vault.findings,
    ...(await examineAuthentication(vault, settings)),
    ...(await examineNamespaceRoles(vault.client, cluster.client, settings, {
      clock,
      inUse: pods?.namespaceRoles,
    })),
    ...(await examineLeaseMounts(vault.client, settings)),
    ...(await Promise.all(roles)),
    ...(settings.tokens.keepAlive
      ? [await examineKeepAlive(vault.client, settings.namespaceRoles)]
      : []),
    ...(await examinePki(vault.client, settings.prometheus)),
    ...cluster.podFindings,
    ...(await examineTokens(deps, cluster.pods, vault.client)),
  ];
}

interface Cluster {
  readonly findings: readonly Finding[];
  readonly podFindings: readonly Finding[];
  readonly client: KubeClient | undefined;
  readonly pods: PodSummary | KubeError | undefined;
}

/** The checks that don't need Vault. They run while the doctor waits for Vault, so the two waits don't add up. */
async function examineCluster(deps: DoctorDeps): Promise<Cluster> {
  const { settings, command, inPod, clock } = deps;
  const kubernetes = await examineKubernetes(deps);
  const client = kubernetes.clients?.controller;
  const leader = command.pre
    ? undefined
    : await examineElection(client, settings.kubernetes, clock);
  const { election } = settings;
  const raftDir = election.kind === 'raft' ? [await examineRaftDir(election.raftDir, inPod)] : [];
  const pods =
    client && !command.pre ? await summarizePods(client, settings.kubernetes, deps) : undefined;
  const podFindings = leader ? await examineAllPods(client, pods, leader, deps) : [];
  const workloads = isKubeError(pods) ? [] : [...(pods?.workloadByKind.values() ?? [])];
  const findings = [
    ...kubernetes.findings,
    ...(await examineKubelets(
      kubernetes.clients?.own,
      client && new PolicyProbe({ ...deps, client }).isInstalled,
    )),
    ...(await examineRollouts(client, deps, workloads)),
    ...(await examineHealing(client, deps)),
    ...(leader ? [leader.finding] : []),
    ...(command.pre ? [] : await examineSpread(kubernetes.clients?.own, settings.kubernetes)),
    ...raftDir,
  ];
  return { findings, podFindings, client, pods };
}

/** The admission policy, the pods that have no credential, and whatever else the controllers report. */
async function examineAllPods(
  client: KubeClient | undefined,
  pods: PodSummary | KubeError | undefined,
  election: Election,
  deps: DoctorDeps,
): Promise<Finding[]> {
  if (client === undefined || pods === undefined) {
    return [about('pods').skipped('cannot query the API server')];
  }
  const { kubernetes } = deps.settings;
  const policy = new PolicyProbe({ ...deps, client });
  const namespaces = isKubeError(pods) ? [] : [...pods.namespaces];
  const [injection, { status, gaps }] = await Promise.all([
    examineInjection(policy, kubernetes.watch, namespaces),
    askControllers(deps, client, election),
  ]);
  return [
    ...injection,
    ...(await examinePods(pods, policy, status && isOfLeader(status))),
    ...(status
      ? statusFindings(status, isKubeError(pods) ? undefined : pods.withExpiringVariables)
      : []),
    ...gaps,
    ...(await examineUnwatchedPods(client, kubernetes)),
    ...(await examineRefusedPods(client, kubernetes.watch)),
  ];
}

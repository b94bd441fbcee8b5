/**
 * Helm gives the pods a new address or CA at once, and running controllers load a new CA by themselves. So a changed
 * connection is tried in the cluster before Helm runs. docs/adr/0040-apply.md has the alternatives.
 */
import type { Fields } from '../../shared/base/json.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { asKubeError, isKubeError } from '../../shared/kube/api/kube-error.ts';
import { namesRisk, Refusal, Stop } from '../common/configure/refusal.ts';
import type { Run } from '../common/configure/situation.ts';
import { valueAt } from '../common/configure/values-files.ts';
import type { Finding } from '../common/findings/report.ts';
import type { DoctorDeps, DoctorPod, DoctorResult } from './doctor-pod.ts';
import { OF_PODS, withPodsConnection } from './pods-connection.ts';
import type { Rendering } from './rendering.ts';
import { changedKeys } from './review.ts';

/** The values that decide which Vault the controllers reach, and how. `extraEnv` can name a proxy. */
const OF_CONNECTION = /^(?:vault|config\.vault|extraEnv)(?:\.|$)/;
/** The doctor's checks that need no token. An address without TLS has no certificate. */
const REACHING = ['vault.reachable', 'vault.certificate', 'vault.sealed'];
const LOGIN = 'vault.token';

const FOR_CONTROLLERS = [
  'Check pod-vault-addr, pod-vault-cacert and pod-vault-server-name in the access file. Their defaults are your VAULT_ADDR, VAULT_CACERT and VAULT_TLS_SERVER_NAME.',
  'If they are right, check that no NetworkPolicy or firewall blocks that address (docs/start/install.md#special-cases).',
];
const FOR_LOGIN = [
  'Check that pod-vault-addr in the access file leads to the same Vault as your VAULT_ADDR, and not to another one.',
];

export function changesConnection(before: Fields, after: Fields): boolean {
  return changedKeys(before, after).some((key) => OF_CONNECTION.test(key) || OF_PODS.includes(key));
}

/**
 * Comes before any change. Returns whether the login remains to be tried, because it may need this run's changes in Vault.
 * @throws Stop
 */
export async function tryToReach(
  doctor: DoctorPod,
  rendering: Rendering,
  run: Run,
  deps: DoctorDeps,
): Promise<boolean> {
  deps.progress('trying the connection to Vault from a pod');
  const isNewNamespace = await createNamespace(deps.client, deps.namespace);
  const result = await doctor.run('planned');
  const ofControllers = problemsIn(result, REACHING, FOR_CONTROLLERS);
  const problems =
    ofControllers.length > 0 ? ofControllers : await problemsOfPods(doctor, rendering, run);
  if (problems.length === 0)
    return problemsIn(result, [LOGIN], FOR_LOGIN).length > 0 && (await doctor.hasAccount());
  if (!isNewNamespace) throw new Refusal(...problems);
  throw new Stop(
    ...problems,
    `Nothing was changed, except that the empty namespace ${deps.namespace} now exists.`,
  );
}

/** Unlike the controllers' trial, this one can be wrong, because it doesn't run in an app's namespace. So a flag skips it. */
async function problemsOfPods(
  doctor: DoctorPod,
  { controllers, values }: Rendering,
  run: Run,
): Promise<string[]> {
  const asPods = controllers && withPodsConnection(controllers, values);
  if (asPods === undefined || namesRisk(run.asGiven, 'settings')) return [];
  const keys = OF_PODS.filter((key) => valueAt(values, key)).join(' and ');
  return problemsIn(await doctor.run('planned', asPods), REACHING, [
    `Apps would get that connection from ${keys}. Correct that in values.own.yaml.`,
    `If it works only in the apps' own pods, run: ${run.thisRun} --as-given=settings`,
  ]);
}

/**
 * Shows that the pods' address leads to the Vault that this run has configured, and not to another one.
 * @throws Stop
 */
export async function tryToLogIn(doctor: DoctorPod, { progress }: DoctorDeps): Promise<void> {
  progress("trying the controllers' login from a pod");
  const problems = problemsIn(await doctor.run('planned'), [...REACHING, LOGIN], FOR_LOGIN);
  if (problems.length > 0)
    throw new Stop(
      ...problems,
      'Vault is up to date. Helm was not run, so the cluster keeps its connection.',
    );
}

function problemsIn(
  result: DoctorResult,
  checks: readonly string[],
  advice: readonly string[],
): string[] {
  if ('problem' in result) {
    return [
      'Cannot try the connection to Vault, because the pod for that has not run:',
      ...result.problem.map((line) => `  ${line}`),
      'If it has no image, push the images to the registry in the access file, or correct the pull secret. Then run the same command again.',
    ];
  }
  // With an invalid configuration, the doctor checks nothing else.
  const relevant = result.findings.filter(
    ({ check }) => check === 'config' || checks.includes(check),
  );
  const withResult = (wanted: Finding['result']) => relevant.filter((one) => one.result === wanted);
  const failed = withResult('failed');
  const unproven = failed.length > 0 ? failed : withResult('skipped');
  if (unproven.length === 0) return [];
  return [
    'A pod with the new settings cannot use Vault:',
    ...unproven.map(({ check, reason }) => `  ${check}: ${reason}`),
    ...advice,
  ];
}

/** Returns false if it exists, or if the user may not look. */
async function createNamespace(client: KubeClient, name: string): Promise<boolean> {
  const path = '/api/v1/namespaces';
  const found = await client
    .json({ name: `get the namespace ${name}`, path: `${path}/${name}` })
    .catch(asKubeError);
  if (!isKubeError(found) || found.kind !== 'notFound') return false;
  const body = { contentType: 'application/json', value: { metadata: { name } } };
  await client.json({ name: `create the namespace ${name}`, method: 'POST', path, body });
  return true;
}

import { messageOf } from '../base/errors.ts';
import { type Fields, fields } from '../base/json.ts';
import type { KubeClient } from '../kube/api/kube-client.ts';
import { isKubeError } from '../kube/api/kube-error.ts';
import { collectionAt, listAll } from '../kube/collections.ts';
import { type ConfigMaps, usesConfigMaps } from './foresight.ts';
import { InputError } from './input-error.ts';
import { type Manifest, parseManifest } from './manifests.ts';
import {
  type App,
  applyPatch,
  type Policies,
  policiesIn,
  policyForNamespace,
  review,
  vocabularyOf,
} from './policy.ts';
import { migrationReport } from './report.ts';
import { dropEmptyProbes, uninject } from './uninject.ts';
import { findWorkloads, listApps, type Workload } from './workloads.ts';

export interface InjectCommand {
  /** `-` is the standard input. */
  readonly filename?: readonly string[];
  /** A file with the policies, instead of the cluster's. */
  readonly policy?: string;
  /** For objects that name none, or the namespace to report on. */
  readonly namespace?: string;
  readonly agentAnnotations?: boolean;
  readonly report?: boolean;
  /** For the report: the mount of this cluster's Kubernetes auth method, without `auth/`. */
  readonly authPath?: string;
}

interface InjectParts {
  readonly read: (file: string) => Promise<string>;
  /** Called only if the cluster has to be asked. */
  readonly connect: () => KubeClient;
  /** The namespace that kubectl would use. Called only if it is needed. */
  readonly currentNamespace: () => string;
  readonly print: (text: string) => void;
  readonly complain: (text: string) => void;
}

const EXIT = { done: 0, noCluster: 1, badInput: 2 } as const;

const ASKS_US = ['approle', 'role', 'env', 'secrets', 'templates'].map(
  (key) => `pod.boostport.com/vault-${key}`,
);
const ASKS_AGENT = 'vault.hashicorp.com/agent-inject';

const ADVICE =
  'Save the output of `helm template` with your values and injection.enabled=true, and name that file with --policy';
const UNWATCHED =
  'no controller watches its namespace: name the right one with --namespace, or add it to watchNamespace';
const NO_AGENT_POLICY =
  "the policy for the Vault Agent Injector's annotations is switched off: set injection.agentAnnotations=true in the chart, or remove the component without-agent-annotations";
const NO_WARNING_POLICY =
  'the ValidatingAdmissionPolicy of kubernetes-vault was not found, so some mistakes in the annotations go unreported: get the right to list validatingadmissionpolicies, or name the whole output of `helm template` with --policy';

/** `kubernetes-vault inject`: runs the admission policies on manifests. Prints all of them or none. */
export async function runInject(command: InjectCommand, parts: InjectParts): Promise<number> {
  try {
    const policies = await findPolicies(command.policy, parts);
    parts.print(await (command.report ? report : inject)(command, parts, policies));
    return EXIT.done;
  } catch (error) {
    if (!(error instanceof InputError || isKubeError(error))) throw error;
    parts.complain(`${error.message.replace(/^/gm, 'error: ')}\n`);
    return isKubeError(error) ? EXIT.noCluster : EXIT.badInput;
  }
}

async function inject(command: InjectCommand, parts: InjectParts, policies: Policies) {
  const { filename = ['-'], agentAnnotations = false } = command;
  const warn = (warning: string) => parts.complain(`warning: ${warning}\n`);
  if (agentAnnotations && policies.agent.length === 0) throw new InputError(NO_AGENT_POLICY);
  if (policies.warning.length === 0) warn(NO_WARNING_POLICY);
  const manifests = await readManifests(filename, parts);
  const { workloads, misplaced } = findWorkloads(
    manifests.flatMap(({ objects }) => objects),
    defaultNamespace(command, parts),
    agentAnnotations ? [...ASKS_US, ASKS_AGENT] : ASKS_US,
  );
  for (const sentence of misplaced) warn(`${sentence}, so nothing is added there`);
  const mistakes: string[] = [];
  for (const workload of workloads) {
    const notes = bringUpToDate(workload, policies, agentAnnotations);
    mistakes.push(...notes.mistakes.map((mistake) => `${workload.title}: ${mistake}`));
    for (const warning of notes.warnings) warn(`${workload.title}: ${warning}`);
  }
  if (mistakes.length > 0) throw new InputError(mistakes.join('\n'));
  return manifests.map((manifest) => manifest.print()).join('');
}

/** Gives the pod what the policies add today, in place of what an earlier run has added. */
function bringUpToDate(workload: Workload, policies: Policies, agentAnnotations: boolean): Notes {
  const earlier = uninject(workload.pod, vocabularyOf(policies));
  // An app that has moved off the injector must not go back to it because an option was forgotten.
  if (earlier?.wasAgent && policyForNamespace(policies.agent, workload.namespace) === undefined) {
    return { mistakes: [policies.agent.length > 0 ? UNWATCHED : NO_AGENT_POLICY], warnings: [] };
  }
  const hasLabel = agentAnnotations || earlier?.wasAgent === true;
  const admission = admit({ ...workload, hasLabel }, policies);
  applyPatch(workload.pod, admission.patch);
  if (earlier === undefined) return admission;
  dropEmptyProbes(workload.pod);
  return {
    mistakes: [...earlier.mistakes, ...admission.mistakes],
    warnings: [...earlier.warnings, ...admission.warnings],
  };
}

interface Notes {
  /** Reasons to print no manifest at all. */
  readonly mistakes: readonly string[];
  readonly warnings: readonly string[];
}

interface Admission extends Notes {
  readonly patch: readonly Fields[];
}

const UNCHANGED: Admission = { mistakes: [], warnings: [], patch: [] };

/** What the API server would do with the app's pods, except that a warning about our own annotations is a mistake. */
function admit(app: App, policies: Policies): Admission {
  const own = policyForNamespace(policies.own, app.namespace);
  if (own === undefined) {
    const isAnnotated = policies.own.some((policy) => review<'own'>(policy, app).asksUs);
    return isAnnotated ? { ...UNCHANGED, mistakes: [UNWATCHED] } : UNCHANGED;
  }
  const ours = review<'own'>(own, app);
  const warning = policyForNamespace(policies.warning, app.namespace);
  const { warnings, remarks = [] } = warning ? review<'warning'>(warning, app) : {};
  if (ours.asksUs) {
    const mistakes = warnings ?? ours.problems;
    return { mistakes, warnings: remarks, patch: mistakes.length > 0 ? [] : ours.patch };
  }
  const agent = policyForNamespace(policies.agent, app.namespace);
  const patch = agent === undefined ? [] : review<'agent'>(agent, app).patch;
  return { ...UNCHANGED, warnings: [...(warnings ?? []), ...remarks], patch };
}

async function report(command: InjectCommand, parts: InjectParts, { agent: [policy] }: Policies) {
  if (policy === undefined) throw new InputError(NO_AGENT_POLICY);
  const { filename, authPath = 'kubernetes' } = command;
  const namespace = defaultNamespace(command, parts);
  const objects = filename
    ? await readObjects(filename, parts)
    : await listApps(parts.connect(), namespace());
  const { workloads, misplaced } = findWorkloads(objects, namespace, [ASKS_AGENT]);
  // The report is about the time after its own commands, when the label and any AppRoles exist.
  const labelled = workloads.map((workload) => ({ ...workload, hasLabel: true }));
  const keepRoles = labelled.some((app) => review<'agent'>(policy, app).login?.mount);
  const created = { ...policy, variables: { ...policy.variables, roleId: "'created'" } };
  const apps = labelled.map((app) => ({
    ...app,
    review: review<'agent'>(keepRoles ? policy : created, app),
  }));
  const configMaps =
    filename === undefined && apps.some(usesConfigMaps)
      ? await listConfigMaps(parts.connect(), namespace())
      : { objects: objects.filter(({ kind }) => kind === 'ConfigMap'), areAll: false };
  const scriptMount = keepRoles ? undefined : authPath;
  return migrationReport({ apps, misplaced, configMaps, scriptMount });
}

/** Without the right to list them, the report names the templates that it could not check. */
async function listConfigMaps(client: KubeClient, namespace: string): Promise<ConfigMaps> {
  const path = `/api/v1/namespaces/${namespace}/configmaps`;
  const objects = await listAll(collectionAt(client, path, fields)).catch(unlessForbidden);
  // Kubernetes puts one into every namespace.
  return { objects, areAll: objects.length > 0 };
}

function unlessForbidden(error: unknown): Fields[] {
  if (isKubeError(error) && error.kind === 'forbidden') return [];
  throw error;
}

function defaultNamespace(command: InjectCommand, parts: InjectParts): () => string {
  let { namespace } = command;
  return () => {
    try {
      namespace ??= parts.currentNamespace();
      return namespace;
    } catch (error) {
      throw new InputError(`${messageOf(error)}. Name the namespace with --namespace`);
    }
  };
}

async function findPolicies(file: string | undefined, parts: InjectParts): Promise<Policies> {
  const objects = file === undefined ? await readCluster(parts) : await readObjects([file], parts);
  const policies = policiesIn(objects);
  if (policies.own.length > 0) return policies;
  throw new InputError(`${file ?? 'the cluster'} has no kubernetes-vault policy. ${ADVICE}`);
}

/** The cluster's admission policies. Kubernetes has no mutating ones before 1.36. */
async function readCluster({ connect }: InjectParts): Promise<readonly Fields[]> {
  try {
    const client = connect();
    const list = (kind: string) => {
      const path = `/apis/admissionregistration.k8s.io/v1/${kind}admissionpolicies`;
      return listAll(collectionAt(client, path, fields));
    };
    // The right to list the mutating policies is enough to add the init container.
    return [...(await list('mutating')), ...(await list('validating').catch(unlessForbidden))];
  } catch (error) {
    const problem = `cannot read the policy from the cluster (${messageOf(error)})`;
    throw new InputError(`${problem}. ${ADVICE}`);
  }
}

async function readObjects(files: readonly string[], parts: InjectParts): Promise<Fields[]> {
  return (await readManifests(files, parts)).flatMap(({ objects }) => objects);
}

async function readManifests(files: readonly string[], { read }: InjectParts): Promise<Manifest[]> {
  const manifests: Manifest[] = [];
  for (const file of files) {
    const source = await read(file).catch((error: unknown) => {
      throw new InputError(`cannot read ${file}: ${messageOf(error)}`);
    });
    manifests.push(parseManifest(source, file === '-' ? 'the input' : file));
  }
  return manifests;
}

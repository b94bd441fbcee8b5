import { messageOf } from '../base/errors.ts';
import { type Fields, fields } from '../base/json.ts';
import type { KubeClient } from '../kube/api/kube-client.ts';
import { isKubeError } from '../kube/api/kube-error.ts';
import { collectionAt, listAll } from '../kube/collections.ts';
import { InputError, type Manifest, POD_PATHS, parseManifests, workloadsOf } from './manifests.ts';
import { applyPatch, appOf, type Policies, policiesIn } from './policy.ts';
import { migrationReport } from './report.ts';

export interface InjectCommand {
  /** `-` is the standard input. */
  readonly filename?: readonly string[];
  /** A file with the policy, instead of the cluster's. */
  readonly policy?: string;
  /** For objects that name none, or the namespace to report on. */
  readonly namespace: string;
  readonly agentAnnotations?: boolean;
  readonly report?: boolean;
}

interface InjectParts {
  readonly read: (file: string) => Promise<string>;
  /** Called only if the cluster has to be asked. */
  readonly connect: () => KubeClient;
  readonly print: (text: string) => void;
  readonly complain: (text: string) => void;
}

const EXIT = { done: 0, noCluster: 1, badInput: 2 } as const;

/** `kubernetes-vault inject`: runs the admission policy on manifests. Prints all of them or none. */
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
  const { filename = ['-'], namespace, agentAnnotations = false } = command;
  const manifests = await readManifests(filename, parts);
  const mistakes: string[] = [];
  for (const object of manifests.flatMap(({ objects }) => objects)) {
    const path = POD_PATHS.get(object['kind']);
    if (path === undefined) continue;
    const { title, isWatched, review } = appOf(object, policies, namespace, agentAnnotations);
    const warnings = review.warnings.map((warning) => `${title}: ${warning}`);
    if (!isWatched) {
      const advice = 'name the right one with --namespace, or add it to watchNamespace';
      if (review.asksUs) mistakes.push(`${title}: no controller watches its namespace: ${advice}`);
    } else if (review.asksUs && warnings.length > 0) {
      mistakes.push(...warnings);
    } else {
      for (const warning of warnings) parts.complain(`warning: ${warning}\n`);
      applyPatch(object, path, review.patch);
    }
  }
  if (mistakes.length > 0) throw new InputError(mistakes.join('\n'));
  return manifests.map((manifest) => manifest.print()).join('');
}

async function report(command: InjectCommand, parts: InjectParts, [policy]: Policies) {
  const { filename, namespace } = command;
  const objects = filename
    ? await readObjects(filename, parts)
    : await workloadsOf(parts.connect(), namespace);
  // The report is about the time after its own commands, when the AppRoles exist.
  const prepared = { ...policy, variables: { ...policy.variables, roleId: "'created'" } };
  const apps = objects
    .filter((object) => POD_PATHS.has(object['kind']))
    .map((object) => appOf(object, [prepared], namespace, true));
  return migrationReport(apps);
}

const POLICIES = '/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies';
const ADVICE =
  'Save the output of `helm template` with your values and injection.enabled=true, and name that file with --policy';

async function findPolicies(file: string | undefined, parts: InjectParts): Promise<Policies> {
  const objects = file === undefined ? await readCluster(parts) : await readObjects([file], parts);
  const [first, ...others] = policiesIn(objects);
  if (first !== undefined) return [first, ...others];
  throw new InputError(`${file ?? 'the cluster'} has no kubernetes-vault policy. ${ADVICE}`);
}

/** The cluster's admission policies. Kubernetes has none before 1.36. */
async function readCluster({ connect }: InjectParts): Promise<readonly Fields[]> {
  try {
    return await listAll(collectionAt(connect(), POLICIES, fields));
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
    manifests.push(...parseManifests(source, file === '-' ? 'the input' : file));
  }
  return manifests;
}

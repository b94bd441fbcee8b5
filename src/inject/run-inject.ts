import { messageOf } from '../base/errors.ts';
import { type Fields, fields, text } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import type { KubeClient } from '../kube/api/kube-client.ts';
import { isKubeError } from '../kube/api/kube-error.ts';
import { CelError } from './cel.ts';
import { installedPolicies, workloadsOf } from './cluster.ts';
import { applyPatch, InputError, type Manifest, parseManifests } from './manifests.ts';
import { covers, POD_PATHS, type Policy, policiesIn, review } from './policy.ts';
import { type App, migrationReport } from './report.ts';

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

export interface InjectParts {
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
    const policies = await findPolicies(command, parts);
    parts.print(await (command.report ? report : inject)(command, parts, policies));
    return EXIT.done;
  } catch (error) {
    if (!(error instanceof InputError || error instanceof CelError || isKubeError(error)))
      throw error;
    parts.complain(`${error.message.replace(/^/gm, 'error: ')}\n`);
    return isKubeError(error) ? EXIT.noCluster : EXIT.badInput;
  }
}

async function inject(
  command: InjectCommand,
  parts: InjectParts,
  policies: Policies,
): Promise<string> {
  const manifests = await readManifests(command.filename ?? ['-'], parts);
  const mistakes: string[] = [];
  for (const object of manifests.flatMap(({ objects }) => objects)) {
    const path = POD_PATHS.get(object['kind']);
    if (path === undefined) continue;
    const { title, namespace, review } = appOf(object, command, policies);
    const warnings = review.warnings.map((warning) => `${title}: ${warning}`);
    if (!policies.some((policy) => covers(policy, namespace))) {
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

async function report(
  command: InjectCommand,
  parts: InjectParts,
  [policy]: Policies,
): Promise<string> {
  const objects =
    command.filename === undefined
      ? await workloadsOf(parts.connect(), command.namespace)
      : (await readManifests(command.filename, parts)).flatMap((manifest) => manifest.objects);
  // The report is about the time after its own commands, when the AppRoles exist.
  const prepared = { ...policy, variables: { ...policy.variables, roleId: "'created'" } };
  const apps = objects
    .filter((object) => POD_PATHS.has(object['kind']))
    .map((object) => appOf(object, { ...command, agentAnnotations: true }, [prepared]));
  return migrationReport(apps);
}

function appOf(object: Fields, command: InjectCommand, policies: Policies): App {
  const metadata = fields(object['metadata']);
  const namespace = text(metadata['namespace']) ?? command.namespace;
  const name = text(metadata['name'] ?? metadata['generateName']) ?? '';
  const title = sanitize(`${text(object['kind'])} ${namespace}/${name}`);
  const policy = policies.find((one) => covers(one, namespace)) ?? policies[0];
  const agentAnnotations = command.agentAnnotations ?? false;
  return {
    title,
    namespace,
    review: review(policy, object, { name: namespace, agentAnnotations }),
  };
}

type Policies = readonly [Policy, ...Policy[]];

async function findPolicies(
  { policy: file }: InjectCommand,
  parts: InjectParts,
): Promise<Policies> {
  const advice =
    'Save the output of `helm template` with your values and injection.enabled=true, and name that file with --policy';
  let found: Policy[];
  if (file !== undefined) {
    found = policiesIn((await readManifests([file], parts)).flatMap(({ objects }) => objects));
  } else {
    try {
      found = await installedPolicies(parts.connect());
    } catch (error) {
      throw new InputError(
        `cannot read the policy from the cluster (${messageOf(error)}). ${advice}`,
      );
    }
  }
  const [first, ...others] = found;
  if (first !== undefined) return [first, ...others];
  throw new InputError(`${file ?? 'the cluster'} has no kubernetes-vault policy. ${advice}`);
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

/**
 * Finds the workloads of a cluster that the policy for errors would deny if they were created again. They keep running,
 * but a forced apply or a reinstallation would delete them, and then fail.
 */
import { type Fields, fields, listOf, text } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { asKubeError } from '../../../shared/kube/api/kube-error.ts';
import { collectionAt, listAll } from '../../../shared/kube/collections.ts';
import { checkRequirements } from '../../../shared/kube/label-selector.ts';
import { WORKLOAD_KINDS } from '../../../shared/kube/workloads/kinds.ts';
import type { KubeObject, StringMap } from '../../../shared/wire/kubernetes.ts';
import { InputError } from '../manifests/input-error.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { APP_KINDS, BUILT_IN_KINDS, type Kind, listKind } from '../model/kinds.ts';
import { titleOf } from '../model/workloads.ts';
import { evaluate } from './cel.ts';
import { emptyIfForbidden } from './cluster-policies.ts';
import { activationFor, expressionsIn } from './policy.ts';

export interface DeniedWorkload {
  /** Such as `Deployment shop/web`. */
  readonly title: string;
  /** The API server's message, which has the remedy. */
  readonly message: string;
}

/** A Git repository doesn't have this label, so it doesn't excuse the next creation. */
const RESTORE_LABEL = 'velero.io/restore-name';

const LONGEST_MESSAGE = 1_000;

/** An installation can give its policies any name, so the policy for errors is recognized by this condition. */
export const CONDITION_OF_ERRORS = 'watched-workload';

export function isPolicyForErrors({ spec }: ManifestObject): boolean {
  return CONDITION_OF_ERRORS in expressionsIn(fields(spec), 'matchConditions');
}

/**
 * @param policies the policies for errors, which are installed or about to be
 * @throws KubeError
 */
export async function findDeniedWorkloads(
  client: KubeClient,
  policies: readonly ManifestObject[],
): Promise<DeniedWorkload[]> {
  if (policies.length === 0) return [];
  const labels = await labelsOfNamespaces(client);
  const denied: DeniedWorkload[] = [];
  // Each workload is judged as it arrives, because a cluster can have more than fit into memory.
  const judge = (kind: Kind) => (listed: KubeObject) => {
    const object = { ...listed, ...kind };
    const namespaceLabels = labels.get(object.metadata?.namespace ?? '') ?? {};
    delete object.metadata?.labels?.[RESTORE_LABEL];
    const denials = policies.flatMap(({ spec }) => denialOf(fields(spec), object, namespaceLabels));
    if (denials[0])
      denied.push({
        title: titleOf(object, ''),
        message: sanitize(denials[0], [], LONGEST_MESSAGE),
      });
    return false;
  };
  await Promise.all(
    DENIABLE_KINDS.map((kind) =>
      listKind(client, kind, undefined, judge(kind)).catch((error: unknown) => {
        // Most clusters don't have Argo Rollouts.
        const isOptional = !BUILT_IN_KINDS.includes(kind);
        if (!(isOptional && ['notFound', 'forbidden'].includes(asKubeError(error).kind)))
          throw error;
      }),
    ),
  );
  return denied.toSorted((a, b) => a.title.localeCompare(b.title));
}

const DENIABLE_KINDS: readonly Kind[] = APP_KINDS.filter((name) => name !== 'Pod').flatMap(
  (name) => [...BUILT_IN_KINDS, ...WORKLOAD_KINDS].find(({ kind }) => kind === name) ?? [],
);

/** Without the labels, only the errors in the Injector's annotations go unnoticed. */
async function labelsOfNamespaces(client: KubeClient): Promise<Map<string, StringMap>> {
  const labelled = collectionAt(
    client,
    '/api/v1/namespaces',
    ({ metadata }: KubeObject) => [metadata?.name ?? '', metadata?.labels ?? {}] as const,
  );
  return new Map(await listAll(labelled).catch(emptyIfForbidden));
}

/** The message with which the API server would deny the object's creation. The list is empty if it would admit it. */
function denialOf(policy: Fields, object: KubeObject, labels: StringMap): string[] {
  const namespace = object.metadata?.namespace ?? '';
  const selector = fields(fields(policy['matchConstraints'])['namespaceSelector']);
  const allLabels = { ...labels, 'kubernetes.io/metadata.name': namespace };
  if (!checkRequirements(selector, allLabels).every(({ isMet }) => isMet)) return [];
  const variables = expressionsIn(policy, 'variables');
  const activation = activationFor(variables, { object, namespace, labels, operation: 'CREATE' });
  const resultOf = (expression: unknown) => evaluate(String(expression), activation);
  try {
    if (!Object.values(expressionsIn(policy, 'matchConditions')).every(resultOf)) return [];
    return listOf(policy, 'validations')
      .filter(({ expression }) => !resultOf(expression))
      .flatMap(
        ({ messageExpression, message }) =>
          text(messageExpression ? resultOf(messageExpression) : message) ?? [],
      );
  } catch (error) {
    // The policy denies nothing if one of its expressions fails.
    if (error instanceof InputError) return [];
    throw error;
  }
}

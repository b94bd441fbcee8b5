/** Checks that the admission policy is in effect. Without it, new pods start without their secrets. */

import { advise, runnable } from '../../../shared/base/advice.ts';
import type { WatchedNamespaces } from '../../../shared/base/pattern.ts';
import { asKubeError, isKubeError, type KubeError } from '../../../shared/kube/api/kube-error.ts';
import { EVENTS_RBAC_RULE } from '../../../shared/kube/events/events-api.ts';
import type { PolicyProbe, PolicyState } from '../../../shared/kube/policy-probe.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import { OLDER_CLUSTERS_GUIDE } from '../../../shared/wire/old-kubelet.ts';
import { SEPARATE_INSTALLATIONS_GUIDE } from '../../common/access/plan.ts';
import { mapInPool } from '../../common/caller/pool.ts';
import { about, type Finding } from '../finding.ts';

const it = about('injection');

/** These keep the search for a second installation within seconds, and its finding within a line or two. */
const MAX_ASKED = 1_000;
const AT_ONCE = 8;
const NAMED = 5;

/**
 * An installation without the policy has no finding.
 * @param withPods the watched namespaces that have pods. The controllers may not list namespaces.
 */
export async function examineInjection(
  policy: PolicyProbe,
  watch: WatchedNamespaces,
  withPods: readonly string[],
): Promise<Finding[]> {
  const namespaces = new Set([...withPods, ...likelyNamespaces(watch)]);
  const finding = await tryInFirstOf(namespaces, policy);
  if (finding.result === 'ok') return [finding, ...(await findOverlap([...namespaces], policy))];
  return policy.isInstalled ? [finding] : [];
}

/**
 * Asks in each namespace, because the controllers must not read the policies themselves, which can have role_ids. It is
 * no failure, because the doctor can't tell which Vault is the right one, and a failed test would make Flux roll back the
 * very upgrade that separates the two.
 */
async function findOverlap(namespaces: readonly string[], policy: PolicyProbe): Promise<Finding[]> {
  const overlap = about('injection.overlap');
  const asked = namespaces.slice(0, MAX_ASKED);
  const answers = await mapInPool(
    asked,
    async (namespace) => ({
      namespace,
      addresses: await policy.addressesIn(namespace).catch(asKubeError),
    }),
    AT_ONCE,
  );
  const shared = answers.flatMap(({ namespace, addresses }) =>
    !isKubeError(addresses) && addresses.length > 1 ? { namespace, addresses } : [],
  );
  if (shared.length === 0) {
    const left = `only ${asked.length} of ${namespaces.length} namespaces were checked for a second installation`;
    return asked.length < namespaces.length ? [overlap.skipped(left)] : [];
  }
  const names = shared.map(({ namespace }) => namespace);
  const where =
    names.slice(0, NAMED).join(', ') +
    (names.length > NAMED ? `, and ${names.length - NAMED} more` : '');
  const vaults = [...new Set(shared.flatMap(({ addresses }) => addresses))].toSorted();
  const chance =
    vaults.length > 1
      ? `whether a pod gets its secrets from ${vaults.join(' or ')}`
      : 'whose settings a pod gets';
  return [
    overlap.warning(
      `another installation's admission policy also changes new pods in ${where}, so chance decides ${chance}`,
      advise`list the installations with ${runnable('kubectl get mutatingadmissionpolicies')}, and uninstall one, or give each its own watchNamespace (${SEPARATE_INSTALLATIONS_GUIDE})`,
    ),
  ];
}

async function tryInFirstOf(namespaces: Iterable<string>, policy: PolicyProbe): Promise<Finding> {
  for (const namespace of namespaces) {
    const state = await policy.stateFor(namespace, [ANNOTATION.approle]);
    if (state === 'namespace-excluded' || (isKubeError(state) && isGone(state))) continue;
    return checkState(state, namespace);
  }
  return it.skipped(
    'no watched namespace has a pod yet, so there is none to try the admission policy in',
  );
}

function checkState(state: PolicyState | KubeError, namespace: string): Finding {
  if (state === 'serves') return it.ok(`the admission policy is in effect in ${namespace}`);
  if (isKubeError(state)) {
    return it.failed(
      `cannot find out whether the admission policy is in effect: ${state.message}`,
      `the dry run needs the rule ${EVENTS_RBAC_RULE}, and must not be rejected by a webhook or policy`,
    );
  }
  if (state === 'unsupported') {
    return it.failed(
      'the admission policy requires Kubernetes 1.36, and this cluster is older, so new pods start without their secrets',
      advise`set injection.enabled=false and injection.manual=true in the chart, and pass manifests through ${runnable('kubernetes-vault inject')}: ${OLDER_CLUSTERS_GUIDE}`,
    );
  }
  return it.failed(
    `the admission policy is not in effect in ${namespace}, so new pods start without their secrets`,
    'if the chart was just installed, try again in a minute. Otherwise, apply the chart or the overlay again to restore the MutatingAdmissionPolicy and its binding, and check that the policy covers this namespace. Before Kubernetes 1.36, the API server also needs the feature gate MutatingAdmissionPolicy',
  );
}

function isGone(error: KubeError): boolean {
  return error.kind === 'notFound' || error.reason === 'namespace-terminating';
}

/** The names in a list or a pattern, and the namespace that every cluster has. */
function likelyNamespaces(watch: WatchedNamespaces): string[] {
  if (watch.kind === 'one') return [watch.name];
  const words = watch.regex.source.match(/[a-z0-9][a-z0-9-]*/g) ?? [];
  return ['default', ...words].filter((name) => watch.regex.test(name));
}

/** What each feature needs from Kubernetes, and what a cluster has. docs/reference/versions-and-limits.md has the same table. */

import { sanitize } from '../base/sanitize.ts';
import { FIRST_KUBELET_WITH_VARIABLES } from '../wire/old-kubelet.ts';
import type { KubeClient } from './api/kube-client.ts';
import { isKubeError } from './api/kube-error.ts';

/** The first minor version of Kubernetes 1 in which each feature works without a feature gate. */
export const FIRST_MINOR = {
  sidecars: 29,
  /** With `injection.manual`, the chart stores the policies for `inject` in ValidatingAdmissionPolicies. */
  storedPolicies: 30,
  /** Their guard needs this version. So does `setup`, which turns them on. */
  rollouts: 33,
  /** Both the API server and the kubelet need it. */
  variables: FIRST_KUBELET_WITH_VARIABLES,
  /** 1.34 can serve the beta API too, but lacks functions of CEL that our policies use, such as flatten and sort. */
  betaPolicies: 35,
  policies: 36,
} as const;

export type Feature = keyof typeof FIRST_MINOR;

/** Whether a version such as `v1.33.4-eks-1a2b3c` is too old for a feature. A version that cannot be read is not. */
export function isTooOldFor(feature: Feature, version: string | undefined): boolean {
  return Number(/^v?1\.(\d+)/.exec(version ?? '')?.[1]) < FIRST_MINOR[feature];
}

/** Returns the API server's version, fit for a message. A server that emulates an older version counts as that one. */
export async function readVersion(client: KubeClient, deadlineMs?: number): Promise<string> {
  const request = { name: 'get the version', path: '/version', deadlineMs };
  const answer = await client.json<{ gitVersion?: string; emulationMinor?: string }>(request);
  const version = answer.gitVersion ?? '';
  const emulated = /^\d+/.exec(answer.emulationMinor ?? '')?.[0];
  const isEmulated = emulated !== undefined && !version.startsWith(`v1.${emulated}.`);
  return isEmulated ? `v1.${emulated}` : sanitize(version);
}

export const POLICY_GROUP = '/apis/admissionregistration.k8s.io';

export type PolicyApi = 'v1' | 'v1beta1';

/**
 * Returns the best API version in which the server takes our MutatingAdmissionPolicies, if any. The server's own version
 * does not tell, because 1.35 serves them only if an administrator has switched them on.
 */
export async function findPolicyApi(client: KubeClient): Promise<PolicyApi | undefined> {
  if (await servesPolicies(client, 'v1')) return 'v1';
  if (!(await servesPolicies(client, 'v1beta1'))) return undefined;
  return isTooOldFor('betaPolicies', await readVersion(client)) ? undefined : 'v1beta1';
}

async function servesPolicies(client: KubeClient, api: PolicyApi): Promise<boolean> {
  const path = `${POLICY_GROUP}/${api}`;
  const group = await client
    .json<{ resources?: { name: string }[] }>({ name: 'list the kinds of policies', path })
    .catch((error: unknown) => {
      if (!isKubeError(error) || error.kind !== 'notFound') throw error;
    });
  return group?.resources?.some(({ name }) => name === 'mutatingadmissionpolicies') ?? false;
}

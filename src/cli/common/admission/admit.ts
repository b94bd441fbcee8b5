/** Evaluates this version's own admission policies, as if the installation had every feature switched on. */
import { text } from '../../../shared/base/json.ts';
import type { Environment } from '../../../shared/base/user-text.ts';
import type { Group } from '../../../shared/wire/access.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import { namespaceFolder } from '../../../shared/wire/namespace-folder.ts';
import type { ContainerInputs } from '../model/pod-model.ts';
import { annotationsOf, serviceAccountOf, type Workload } from '../model/workloads.ts';
import { ownPolicies } from './own-policies.ts';
import {
  evaluatePolicy,
  type Policies,
  type Policy,
  type PolicyVariables,
  policiesIn,
} from './policy.ts';
import { dropEmptyProbes, uninject } from './uninject.ts';

let policies: Policies | undefined;

/** Stands for what only a running pod knows, such as its name. */
export const UNKNOWN = 'UNKNOWN-UNTIL-THE-POD-RUNS';

export interface Admission {
  readonly policy: PolicyVariables['ownNative'];
  readonly warnings: PolicyVariables['ownWarning'];
  readonly inputs: ContainerInputs;
  /** Whether the manifest is the output of `inject`, which needs no admission policy. */
  readonly wasInjected: boolean;
}

interface Installation {
  /** Its `injection.env`. */
  readonly env?: Environment | undefined;
  /** The group of the pod's namespace. */
  readonly group?: Group | undefined;
}

/**
 * Removes what `inject` has added to the pod.
 * @throws InputError, also when the caller reads a policy's variable
 */
export function admit(
  workload: Workload,
  layout: string,
  { env, group }: Installation = {},
): Admission {
  const { pod, namespace } = workload;
  policies ??= policiesIn(ownPolicies());
  const wasInjected = uninject(pod, policies.additions) !== undefined;
  if (wasInjected) dropEmptyProbes(pod);
  const login = { mount: 'any', audience: 'any' };
  const settings = {
    login: JSON.stringify(login),
    namespaceRoles: JSON.stringify({ ...login, loginMount: 'any', folder: layout }),
    fromVault: JSON.stringify(namespaceFolder(layout, namespace)),
    groups: JSON.stringify(group ? [{ namespace, name: group.name, folder: group.folder }] : []),
    roleId: "'any'",
  };
  const configured = ([own]: readonly Policy[]): Policy => ({
    watched: 'true',
    variables: { ...own?.variables, ...settings },
  });
  const app = { ...workload, hasAgentLabel: false };
  const policy = evaluatePolicy<'ownNative'>(configured(policies.native), app);
  const warnings = evaluatePolicy<'ownWarning'>(configured(policies.warning), app);
  const environment = {
    ...Object.fromEntries(Object.keys(policy.podFields).map((name) => [name, UNKNOWN])),
    POD_NAMESPACE: namespace,
    POD_SERVICE_ACCOUNT: serviceAccountOf(pod),
    ...env,
    ...Object.fromEntries(
      Object.entries(policy.asksUs ? policy.initEnv : {}).filter(([, value]) => value),
    ),
  };
  const annotations = policy.projectedAnnotations;
  const templates = text(annotationsOf(pod)[ANNOTATION.templates])?.trim();
  return { policy, warnings, wasInjected, inputs: { environment, annotations, templates } };
}

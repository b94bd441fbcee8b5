/** Finds the folder that `./` means for each app. A pod shows it, but a pod template doesn't. */
import { elements, fields, text } from '../../shared/base/json.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { asKubeError } from '../../shared/kube/api/kube-error.ts';
import { findPolicyApi } from '../../shared/kube/versions.ts';
import { type Group, groupOf } from '../../shared/wire/access.ts';
import {
  NAMESPACE_PLACEHOLDER,
  namespaceFolder,
  parseLayout,
} from '../../shared/wire/namespace-folder.ts';
import { ownerOfRole } from '../../shared/wire/role-name.ts';
import { evaluate } from '../common/admission/cel.ts';
import { listPolicies } from '../common/admission/cluster-policies.ts';
import { type Policy, policiesIn, policyForNamespace } from '../common/admission/policy.ts';
import { ourContainer } from '../common/model/our-container.ts';
import { namesRole } from '../common/model/workloads.ts';
import { type Home, referencesOf, settingOf } from '../common/readers/plan-app.ts';
import type { Reader } from '../common/readers/reads.ts';

export const UNKNOWN_FOLDER = 'UNKNOWN-FOLDER';

export interface FolderSources {
  /** From `--folder`. */
  readonly layout?: string | undefined;
  /** The admission policies that add our container. Most teams may not list them. */
  readonly policies?: readonly Policy[];
}

/** Returns none if they can't be listed, because the ClusterRole `view` must be sufficient for the search. */
export async function readPolicies(client: KubeClient): Promise<readonly Policy[]> {
  try {
    return policiesIn(await listPolicies(client, await findPolicyApi(client))).native;
  } catch (error) {
    asKubeError(error);
    return [];
  }
}

/** An app that doesn't show its folder has the one from the admission policy, or else the one on which other pods agree. */
export function homesOf(
  apps: readonly Reader[],
  { layout, policies = [] }: FolderSources,
): (app: Reader) => Home {
  const shown = apps.map((app) => ({ namespace: app.owner.namespace, home: shownBy(app) }));
  const byNamespace = Map.groupBy(shown, ({ namespace }) => namespace);
  const near = new Map([...byNamespace].map(([name, some]) => [name, agreedBy(some)]));
  // If some pods have a group's folder, so may a namespace without pods.
  const everywhere = agreedBy(shown)?.layout;
  const settingsIn = settingsOf(policies);
  return (app) => {
    const own = shownBy(app);
    if (own !== undefined) return own;
    const { namespace } = app.owner;
    // Only a group's home spells out its folder, which is all that a VaultSecret needs.
    if (app.folder !== undefined) return { group: { name: namespace, folder: app.folder } };
    const installed = settingsIn(namespace);
    const neighbors = near.get(namespace);
    const group = installed ? groupOf(installed.groups, namespace) : neighbors?.group;
    if (group !== undefined && !namesRole(app.pod)) return { group };
    return {
      layout: layout ?? neighbors?.layout ?? installed?.layout ?? everywhere ?? UNKNOWN_FOLDER,
    };
  };
}

function shownBy({ pod }: Reader): Home | undefined {
  const container = ourContainer(pod);
  const folder = parseLayout(
    settingOf(container, 'VAULT_KV_FOLDER') ?? referencesOf(pod)?.folder ?? '',
  );
  if (folder === undefined) return undefined;
  const owner = ownerOfRole(settingOf(container, 'VAULT_APPROLE') ?? '');
  if (owner.kind === 'group') return { group: { name: owner.name, folder } };
  return { layout: namespaceFolder(folder, NAMESPACE_PLACEHOLDER) };
}

function agreedBy(apps: readonly { readonly home: Home | undefined }[]): Home | undefined {
  const homes = apps.flatMap(({ home }) => home ?? []);
  return new Set(homes.map((home) => JSON.stringify(home))).size === 1 ? homes[0] : undefined;
}

interface PolicySettings {
  readonly layout: string | undefined;
  readonly groups: readonly Group[];
}

function settingsOf(
  policies: readonly Policy[],
): (namespace: string) => PolicySettings | undefined {
  const byPolicy = new Map(policies.map((policy) => [policy, settingsIn(policy)]));
  const byNamespace = new Map<string, PolicySettings | undefined>();
  return (namespace) =>
    byNamespace.getOrInsertComputed(namespace, () => {
      const policy = policyForNamespace(policies, namespace);
      return policy && byPolicy.get(policy);
    });
}

/** The settings are constants. deploy/policies/pieces/assigned-role.yaml describes `groups`. */
function settingsIn({
  variables: { namespaceRoles = '{}', groups = '[]' },
}: Policy): PolicySettings {
  return {
    layout: parseLayout(text(fields(evaluate(namespaceRoles, {}))['folder']) ?? ''),
    groups: elements(evaluate(groups, {}))
      .map(fields)
      .map(({ name, namespace, folder }) => ({
        name: String(name),
        namespaces: [String(namespace)],
        folder: String(folder),
        read: [],
        write: [],
      })),
  };
}

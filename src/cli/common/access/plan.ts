import type { KubeconfigChoice } from '../../../shared/kube/api/kubeconfig.ts';
import type { PolicyApi } from '../../../shared/kube/versions.ts';
import type { Access } from '../../../shared/wire/access.ts';
import { CLUSTER_WRITER } from '../../../shared/wire/vault-secret.ts';
import type { SetupOptions } from './options/options.ts';

/** How `setup` was called. */
export interface Invocation {
  /** The command line, without the flags that choose the cluster or the output. */
  readonly command: string;
  /** The flags about which this run says nothing, not even in its access file. */
  readonly omitted: readonly string[];
}

/** The plan has what follows from these options, in `cluster` and `vault`, or they only choose what is printed. */
type Replaced =
  | 'cluster'
  | 'podVaultAddr'
  | 'podVaultCacert'
  | 'podVaultServerName'
  | 'output'
  | 'import'
  | 'remove';

/**
 * What `apply`, the script and the Terraform file work from: the options of options/table.ts, and the facts of the cluster.
 * Names and paths hold no character that is special to a shell or a policy.
 */
export interface SetupPlan extends Omit<SetupOptions, Replaced> {
  readonly cluster: {
    /** The prefix of the mounts' and policies' names. */
    readonly name: string;
    /** The UID of kube-system, which tells two clusters of the same name apart. Empty for the removal of a cluster that is gone. */
    readonly id: string;
    /** The issuer of its service account tokens. */
    readonly issuer: string;
    /** The keys that verify those tokens, as PEM. */
    readonly keys: readonly string[];
    /** The version in which it takes our MutatingAdmissionPolicies, if it does. */
    readonly policyApi: PolicyApi | undefined;
    /** How the user has named it, for the commands in advice. This alone can hold any character. */
    readonly choice?: KubeconfigChoice;
  };
  readonly vault: {
    /** Where the administrator reaches Vault. */
    readonly address: string;
    /** Where pods reach Vault. */
    readonly addressForPods: string;
    readonly namespace?: string | undefined;
    /** The CA that the controllers and pods trust, as PEM. Without it, the roots in the images verify Vault. */
    readonly ca?: string | undefined;
    /** The name that the controllers and pods expect in Vault's certificate, if that is not the host of `addressForPods`. */
    readonly serverName?: string | undefined;
    /** From the administrator's machine, that CA and name have failed to verify the certificate at the pods' address. */
    readonly isUntrusted?: true | undefined;
  };
  readonly invocation?: Invocation;
  /** When the access file was read, by the API server's clock, as in `2027-01-09T18:00:00.000Z`. */
  readonly madeAt?: string | undefined;
  readonly installed?: Installed | undefined;
  /** The cluster has no controllers, or only this plan's, and those have never become ready. So no pod depends on their Vault. */
  readonly hasNeverWorked?: boolean | undefined;
  /** One for each installation in the cluster. They are left out unless one is in another namespace. */
  readonly admissionPolicies?: readonly InstalledPolicy[] | undefined;
  /** The namespaces from which the controllers move or have moved, while their release is still there. */
  readonly formerNamespaces?: readonly string[] | undefined;
  /** The roles of service accounts that have no grant any more. They stay while pods may have them in their specs. */
  readonly formerServiceAccounts?: readonly string[] | undefined;
  /** For a removal: when the cluster was seen to have no controllers for these mounts, in milliseconds since the Unix epoch. */
  readonly uninstalledAt?: number | undefined;
}

/** What the controllers that the cluster already runs are configured with, as far as that is known. */
export interface Installed {
  /** Where the controllers run. */
  readonly namespace: string;
  /** The prefix of their mounts. Undefined if they serve only named AppRoles. */
  readonly cluster?: string | undefined;
  readonly address?: string | undefined;
  readonly vaultNamespace?: string | undefined;
}

/** An installation, as the admission policy that adds its init container shows it. */
export interface InstalledPolicy extends Installed {
  readonly name: string;
  /** The Helm release, if Helm has created the policy. */
  readonly release?: string | undefined;
  /** The CEL expression that says whether the policy applies in `request.namespace`. */
  readonly watched: string;
  /** The names of the policies that limit its controllers, which Helm keeps at an uninstall. */
  readonly guards: readonly string[];
}

export const SEPARATE_INSTALLATIONS_GUIDE =
  'docs/how-to/access.md#serve-some-namespaces-from-another-vault';

/** The controllers' service account, whatever the release is called. */
export const CONTROLLERS_ACCOUNT = 'kubernetes-vault';
/** The controllers' role at the JWT mount. */
export const CONTROLLERS_ROLE = 'controllers';
/** The role of the cluster's writer at the JWT mount. */
export const WRITER_ROLE = 'writer';
/** Each token is good for one kind of role only, and not for the API server. */
export const AUDIENCES = {
  pods: 'kubernetes-vault',
  controllers: 'kubernetes-vault-controllers',
  writer: CLUSTER_WRITER,
};

/** A layout such as `secret/{namespace}` covers the whole engine, but the manual keeps this folder for all clusters. */
export const SHARED_FOLDER = 'shared';

/** The mounts and policies of a cluster. */
export function namesInVault(cluster: string) {
  return {
    accounts: `${cluster}-accounts`,
    pods: `${cluster}-pods`,
    ownRoleId: `${cluster}-own-role-id`,
    ownFolder: `${cluster}-own-folder`,
    controllers: `${cluster}-controllers`,
    writer: `${cluster}-writer`,
    /** Followed by the role of a namespace, service account or group, this is the policy with its grants. */
    grantsPrefix: `${cluster}-grants.`,
    /** Followed by the role of a service account or group, this is the policy that reads only its role_id. */
    roleIdPrefix: `${cluster}-role-id.`,
  };
}

export function writerRolePath({ accounts }: ReturnType<typeof namesInVault>): string {
  return `auth/${accounts}/role/${WRITER_ROLE}`;
}

/** Whether a policy is one of those that come and go with the entries of the access file. */
export function isPolicyOfRole(names: ReturnType<typeof namesInVault>, policy: string): boolean {
  return policy.startsWith(names.grantsPrefix) || policy.startsWith(names.roleIdPrefix);
}

/** The access file with the mount in each folder, as the controllers get it. */
export function accessIn(
  options: Pick<SetupOptions, 'kv' | 'folder' | 'grants' | 'groups'>,
): Access {
  const { kv, folder, grants = [], groups = [] } = options;
  return {
    folder: `${kv}/${folder}`,
    grants,
    groups: groups.map((group) => ({ ...group, folder: `${kv}/${group.folder}` })),
  };
}

/** Vault and OpenBao limit the size of a request's JSON, and logins wait while a batch is deleted. */
export const ENTITIES_PER_REQUEST = 500;

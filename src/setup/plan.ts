/** Everything that the script is made from. Names and paths hold no character that is special to a shell or a policy. */
export interface SetupPlan {
  readonly cluster: {
    /** Begins the name of every mount and policy. */
    readonly name: string;
    /** The UID of kube-system, which tells two clusters of the same name apart. */
    readonly id: string;
    /** The issuer of its service account tokens. */
    readonly issuer: string;
    /** The keys that verify those tokens, as PEM. */
    readonly keys: readonly string[];
  };
  readonly vault: {
    /** Where the script reaches Vault. */
    readonly address: string;
    /** Where pods reach Vault. */
    readonly addressForPods: string;
    readonly namespace?: string | undefined;
    /** PEM. Without it, the roots in the images verify Vault. */
    readonly ca?: string | undefined;
  };
  /** The mount of the KV engine. */
  readonly kv: string;
  /** Below `kv`; it has a folder for each namespace. */
  readonly folder: string;
  /** The controllers' namespace. */
  readonly namespace: string;
  readonly registry?: string | undefined;
  /** Give Vault a copy of the keys, even if it can reach the issuer. */
  readonly copyKeys?: boolean;
}

/** The controllers' service account, whatever the release is called. */
export const CONTROLLERS_ACCOUNT = 'kubernetes-vault';
/** The controllers' role at the JWT mount. */
export const CONTROLLERS_ROLE = 'controllers';
/** Each token is good for one of the two roles only, and not for the API server. */
export const AUDIENCES = { pods: 'kubernetes-vault', controllers: 'kubernetes-vault-controllers' };

/** The two mounts and the three policies of a cluster. */
export function namesInVault(cluster: string) {
  return {
    accounts: `${cluster}-accounts`,
    pods: `${cluster}-pods`,
    ownRoleId: `${cluster}-own-role-id`,
    ownFolder: `${cluster}-own-folder`,
    controllers: `${cluster}-controllers`,
  };
}

/** The role `role-id` at the JWT mount, with which a pod fetches the role_id of its namespace. */
export function roleIdLogin(cluster: string) {
  return {
    role_type: 'jwt',
    bound_audiences: AUDIENCES.pods,
    user_claim: '/kubernetes.io/namespace',
    user_claim_json_pointer: true,
    token_policies: namesInVault(cluster).ownRoleId,
    token_no_default_policy: true,
    token_type: 'batch',
    token_ttl: '30s',
  };
}

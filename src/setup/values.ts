import {
  AUDIENCES,
  CONTROLLERS_ACCOUNT,
  CONTROLLERS_ROLE,
  namesInVault,
  type SetupPlan,
} from './plan.ts';

/** The chart's values, except for `rollouts`: only the script learns whether the KV engine has versions. */
export function setupValues({ cluster, vault, kv, folder, namespaces, registry }: SetupPlan) {
  const { accounts, pods, ownFolder } = namesInVault(cluster.name);
  const login = { mount: accounts, role: CONTROLLERS_ROLE, audience: AUDIENCES.controllers };
  return {
    ...(registry && { global: { imageRegistry: registry } }),
    vault: {
      addr: vault.addressForPods,
      auth: { kubernetes: login },
      ...(vault.ca && { ca: { pem: vault.ca } }),
    },
    ...(vault.namespace && { config: { vault: { namespace: vault.namespace } } }),
    serviceAccount: { name: CONTROLLERS_ACCOUNT },
    watchNamespace: '*',
    namespaceRoles: {
      enabled: true,
      namespaces: namespaces ?? ['*'],
      folder: `${kv}/${folder}`,
      mount: pods,
      policy: ownFolder,
      loginMount: accounts,
      audience: AUDIENCES.pods,
    },
    injection: { enabled: true, fromVault: true },
    tokens: { keepAlive: true },
  };
}

import { Document, isNode, visit } from 'yaml';
import {
  AUDIENCES,
  accessIn,
  CONTROLLERS_ACCOUNT,
  CONTROLLERS_ROLE,
  namesInVault,
  type SetupPlan,
} from './plan.ts';

/**
 * The chart's values.
 * @param hasVersions whether the KV engine has version 2, which rollouts need
 * @param managedBy what prepares Vault. The remedies in Events and in the doctor's report depend on it.
 */
export function setupValues(
  plan: SetupPlan,
  hasVersions: boolean,
  managedBy: 'script' | 'terraform' = 'script',
) {
  const { cluster, vault, namespaces, databaseRoles = [], registry, secrets = {} } = plan;
  const hasSecrets = Object.keys(secrets).length > 0;
  const { folder, grants, groups } = accessIn(plan);
  const { accounts, pods, ownFolder } = namesInVault(cluster.name);
  const kvEngines = Object.keys(plan.engines ?? {});
  const login = { mount: accounts, role: CONTROLLERS_ROLE, audience: AUDIENCES.controllers };
  return {
    ...(registry && { global: { imageRegistry: registry } }),
    vault: {
      addr: vault.addressForPods,
      ...(vault.serverName && { tlsServerName: vault.serverName }),
      auth: { kubernetes: login },
      ...(vault.ca && { ca: { pem: vault.ca } }),
    },
    ...(vault.namespace && { config: { vault: { namespace: vault.namespace } } }),
    serviceAccount: { name: CONTROLLERS_ACCOUNT },
    watchNamespace: '*',
    namespaceRoles: {
      enabled: true,
      namespaces: namespaces ?? ['*'],
      folder,
      mount: pods,
      policy: ownFolder,
      loginMount: accounts,
      audience: AUDIENCES.pods,
      ...(grants.length > 0 && { grants }),
      ...(groups.length > 0 && { groups }),
      ...(managedBy !== 'script' && { managedBy }),
    },
    injection: {
      ...injectionSwitches(plan),
      fromVault: true,
      ...(kvEngines.length > 0 && { kvEngines }),
    },
    ...(plan.realSecrets && { realSecrets: { enabled: true, ...(hasSecrets && { secrets }) } }),
    healing: { enabled: true },
    tokens: { keepAlive: true },
    rollouts: {
      enabled: hasVersions,
      ...(databaseRoles.length > 0 && { leaseMounts: databaseRoles }),
    },
  };
}

/** The text of values.setup.yaml. Helm reads YAML 1.1, in which a name such as `no` needs quotes. */
export function valuesText(plan: SetupPlan, hasVersions: boolean): string {
  const options = { version: '1.1', aliasDuplicateObjects: false } as const;
  const document = new Document(overridingValues(plan, hasVersions), options);
  const secrets = document.getIn(['realSecrets', 'secrets']);
  // Helm would read some of the users' texts differently, such as 0o17 or a template that begins with a tab.
  visit(isNode(secrets) ? secrets : null, {
    Scalar(place, node) {
      const isWord = place === 'key' && /^[a-z][\w./-]*$/i.test(String(node.value));
      if (!isWord) node.type = 'QUOTE_DOUBLE';
    },
  });
  return document
    .toString({ lineWidth: 0, singleQuote: true, doubleQuotedAsJSON: true })
    .replace(NOT_PLAIN_IN_YAML, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** JSON leaves these as they are, but YAML 1.1 forbids them, or takes them for line breaks. */
const NOT_PLAIN_IN_YAML = /[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]/g;

/**
 * The values for a file that may follow an outdated values.yaml on Helm's command line. It also clears that file's grants,
 * and any other way to log in or to find the CA, because the chart refuses a second one.
 */
function overridingValues(plan: SetupPlan, hasVersions: boolean): object {
  const values = setupValues(plan, hasVersions);
  const { auth, ca } = values.vault;
  const noSecret = { existingSecret: '' };
  return {
    ...values,
    vault: {
      ...values.vault,
      auth: { ...auth, token: noSecret, approle: { roleId: '', ...noSecret } },
      ...(ca && { ca: { ...ca, existingConfigMap: '', ...noSecret } }),
    },
    namespaceRoles: { ...values.namespaceRoles, grants: plan.grants ?? [] },
  };
}

/** The chart finds the policies' API version by itself, so that the values stay right when the cluster is upgraded. */
function injectionSwitches({ cluster }: SetupPlan): { enabled: boolean; manual?: true } {
  return cluster.policyApi === undefined ? { enabled: false, manual: true } : { enabled: true };
}

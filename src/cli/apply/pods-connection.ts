/** The user's own values can give the apps' pods another way to Vault than the controllers have. */
import { type Fields, fields, text } from '../../shared/base/json.ts';
import { CONFIG_FILE } from '../common/configure/installation.ts';
import { parseValues, valueAt } from '../common/configure/values-files.ts';
import type { Controllers } from './rendering.ts';

/** The pods' address, server name and CA. */
export const OF_PODS = [
  'injection.env.VAULT_ADDR',
  'injection.env.VAULT_TLS_SERVER_NAME',
  'injection.ca.pem',
];

const CA_FILE = 'pods-ca.crt';

/** Returns the controllers as if they had the pods' connection, or undefined if the pods have none that a trial could use. */
export function withPodsConnection(
  controllers: Controllers,
  values: Fields,
): Controllers | undefined {
  const [address, serverName, ca] = OF_PODS.map((key) => text(valueAt(values, key)));
  // Only an app's pod has the variable in such an address, or the ConfigMap with its CA.
  const needsAppsPod = address?.includes('$') || text(valueAt(values, 'injection.ca.configMap'));
  if (needsAppsPod || !(address || serverName || ca)) return undefined;

  const { config, networkPolicy } = controllers;
  const settings = parseValues(config.data?.[CONFIG_FILE] ?? '');
  const vault = fields(settings['vault']);
  const addr = address ?? String(vault['addr']);
  const tls = {
    ...fields(vault['tls']),
    ...(serverName && { serverName }),
    ...(ca && {
      caCert: `/kubernetes-vault/${CA_FILE}`,
      vaultCABackends: undefined,
      caSHA256: undefined,
    }),
  };
  const ofPods = {
    ...settings,
    vault: { ...vault, addr, tls: addr.startsWith('https:') ? tls : undefined },
  };
  const data = { ...config.data, [CONFIG_FILE]: JSON.stringify(ofPods), [CA_FILE]: ca ?? '' };
  // The limits on the controllers' egress don't apply to the apps.
  const spec = { podSelector: {}, policyTypes: ['Egress' as const], egress: [{}] };
  return {
    ...controllers,
    config: { ...config, data },
    networkPolicy: networkPolicy && { ...networkPolicy, spec },
  };
}

/** A chart and an app that know nothing of Vault, and take the name of a Secret. */
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { workload } from '../../test/support/inject/pods.ts';
import { keyRef, mounting, podWith } from '../../test/support/inject/references.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { createTestCa } from '../../test/support/real/test-ca.ts';
import { PAUSE } from '../cluster/node-images.ts';
import type { PodSeen } from './pods.ts';
import type { Reader } from './reader.ts';
import { IDLE_APP, inApp } from './shop.ts';

export const CHART = join(import.meta.dirname, '../charts/postgres');

/** Stores the password and a TLS key in Vault, and installs the chart with `from-vault.db`. */
export async function installPostgres(reader: Reader, password: string): Promise<void> {
  const ca = await createTestCa();
  const { certPem, keyPem } = await ca.issue('db', ['db']);
  reader.writes(
    'db.json',
    JSON.stringify({ password, 'tls.crt': certPem, 'tls.key': keyPem, 'ca.crt': ca.caPem }),
  );
  reader.writes('programs.json', JSON.stringify(programValues()));
  await reader.typed(`vault kv put secret/apps/shop/db @db.json
    helm install db '${CHART}' -f programs.json --set existingSecret=from-vault.db -n shop --wait --timeout=3m`);
}

/** The values with which the chart runs this machine's PostgreSQL. */
function programValues(): object {
  const names = ['initdb', 'postgres', 'pgbench'] as const;
  const paths = names.map((name) => findBinary(name));
  const folders = paths.flatMap((path) => [dirname(path), dirname(realpathSync(path))]);
  const system = ['/bin', '/lib', '/lib64', '/usr', '/etc/passwd'].filter(existsSync);
  return {
    image: PAUSE,
    programs: Object.fromEntries(names.map((name, index) => [name, paths[index]])),
    hostPaths: [...new Set([...system, ...folders])],
  };
}

/** A Deployment whose app has the key `key` of a Secret in a variable, in a folder, and in a file mounted by subPath. */
export function appWith(secret: string): KubeObject {
  const volumeMounts = [
    { name: 'files', mountPath: '/files' },
    { name: 'files', mountPath: '/single', subPath: 'key' },
  ];
  const app = { ...IDLE_APP, env: [keyRef('KEY', 'key', { name: secret })], volumeMounts };
  return workload('Deployment', podWith(mounting({ secret: { secretName: secret } }, app)));
}

export function valuesIn(pod: PodSeen): Promise<KubeObject> {
  const files = "['/files/key', '/single'].map((path) => fs.readFileSync(path, 'utf8'))";
  return inApp(pod, `[process.env.KEY, ...${files}]`);
}

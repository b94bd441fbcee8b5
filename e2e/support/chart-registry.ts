/** A real registry with TLS and a login, from which Flux and Argo CD install the charts. */

import { join } from 'node:path';
import { version } from '../../src/shared/base/version.ts';
import { execute } from '../../test/support/execute.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { type Registry, startRegistry } from '../../test/support/real/registry.ts';
import { ScratchFolder } from '../../test/support/real/scratch-folder.ts';
import { ADDRESSES } from '../cluster/layout.ts';

const CHARTS = join(import.meta.dirname, '..', '..', 'deploy', 'helm');

export interface ChartRegistry extends Registry {
  /** What stands for the manual's `registry.example/team/charts`. */
  readonly charts: string;
  /** Pushes a chart of deploy/helm. With another version, the chart names images with that tag. */
  push(chart: 'kubernetes-vault' | 'vault-secrets', chartVersion?: string): Promise<void>;
}

/** Starts it on the first node's address, without any chart. Its clients need `caFile` in `SSL_CERT_FILE`. */
export async function startChartRegistry(): Promise<ChartRegistry> {
  // The Helm 3 of Argo CD uses no TLS with a loopback address.
  const registry = await startRegistry({ address: ADDRESSES.node });
  const folder = new ScratchFolder('charts');
  const charts = `${registry.host}/team/charts`;
  const auths = { [registry.host]: { auth: btoa(`${registry.user}:${registry.password}`) } };
  const env = {
    HOME: folder.path,
    SSL_CERT_FILE: registry.caFile,
    HELM_REGISTRY_CONFIG: folder.write('logins.json', JSON.stringify({ auths })),
  };
  const helm = (...args: string[]) => execute(findBinary('helm'), args, { cwd: folder.path, env });
  return {
    ...registry,
    charts,
    async push(chart, chartVersion = version()) {
      await helm(
        'package',
        join(CHARTS, chart),
        `--version=${chartVersion}`,
        `--app-version=${chartVersion}`,
      );
      await helm('push', `${chart}-${chartVersion}.tgz`, `oci://${charts}`);
    },
  };
}

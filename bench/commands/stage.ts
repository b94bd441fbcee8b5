/** The servers that the commands work on. */
import { dirname } from 'node:path';
import { stringify } from 'yaml';
import { CHART, helmSucceeds } from '../../test/support/chart/helm.ts';
import { forEachAtOnce } from '../../test/support/for-each-at-once.ts';
import type { ControlPlane } from '../../test/support/real/control-plane.ts';
import { createAll } from '../../test/support/real/kube-objects.ts';
import { type OpenBao, startOpenBao } from '../../test/support/real/openbao.ts';
import { Administrator, kvOn } from '../../test/support/setup.ts';
import { REQUESTS_AT_ONCE } from '../operator/stage.ts';
import { type PodLogin, podLoginOn } from '../rig/pod-login.ts';
import { type DistantVault, distantVault } from './distant-vault.ts';
import { SIZES, type Size, secrets, times, workloads } from './inputs.ts';

export const HOME = 'kubernetes-vault';
export const SETUP = 'kubernetes-vault setup -f access.yaml > setup.sh; sh setup.sh';

export interface Stage {
  readonly size: Size;
  /** The folder with the programs that are measured. */
  readonly dist: string;
  readonly plane: ControlPlane;
  readonly vault: OpenBao;
  readonly proxy: DistantVault;
  /** Reaches Vault through the proxy. Its folder has the access file, the values and the rendered chart. */
  readonly administrator: Administrator;
  readonly login: PodLogin;
  /** Ends the servers when the run is over. */
  readonly undo: AsyncDisposableStack;
}

/** No command changes the cluster, so all runs share it. */
export async function fillCluster(plane: ControlPlane): Promise<void> {
  const names = [HOME, ...times(SIZES.large.namespaces, (at) => `team-${at}`)];
  const namespaces = names.map((name) => ({
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name },
  }));
  const metadata = { name: HOME, namespace: HOME };
  const account = { apiVersion: 'v1', kind: 'ServiceAccount', metadata };
  for (const objects of [namespaces, [account, ...workloads(SIZES.large.workloads)]]) {
    await forEachAtOnce(objects, REQUESTS_AT_ONCE, (object) => createAll(plane, [object]));
  }
}

/** Starts a Vault, which this checkout's `setup` configures with a grant for each namespace. */
export async function stageFor(
  given: Pick<Stage, 'size' | 'dist' | 'plane' | 'undo'>,
): Promise<Stage> {
  const { size, plane, undo } = given;
  const vault = undo.use(await startOpenBao());
  const proxy = undo.use(await distantVault(vault.addr));
  const administrator = new Administrator(vault, 'vault', {
    VAULT_ADDR: proxy.url,
    ...plane.laptop(),
  });
  const { folder, environment } = administrator;
  environment['PATH'] = `${dirname(process.execPath)}:${environment['PATH']}`;
  await kvOn(vault);
  const grants = times(size.namespaces, (at) => ({
    namespaces: [`team-${at}`],
    read: ['secret/shared/mail', `secret/services/${at}/*`],
  }));
  const access = {
    cluster: 'prod',
    'pod-vault-addr': 'https://vault.vault:8200',
    'copy-keys': true,
  };
  folder.write('access.yaml', stringify({ ...access, grants }));
  await administrator.types(SETUP);
  const flags = [`--namespace=${HOME}`, `--values=${folder.file('values.setup.yaml')}`];
  folder.write('chart.yaml', await helmSucceeds('template', HOME, CHART, ...flags));
  const condition = { path: 'secret/data/apps/shop/switch', value: 'on' };
  for (const { path, value } of [condition, ...secrets(size.secrets)]) {
    await vault.request('POST', path, { data: { key: value } });
  }
  return { ...given, vault, proxy, administrator, login: await podLoginOn(vault, folder.path) };
}

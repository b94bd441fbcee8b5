import { readFileSync } from 'node:fs';
import { ADDRESSES, API_SERVER, files } from '../../e2e/cluster/layout.ts';
import { kubectlJson } from '../../e2e/support/kubectl.ts';
import { type OpenBao, startOpenBao } from '../../test/support/real/openbao.ts';
import { minorVersionOf } from '../machine.ts';
import type { ApiAccess } from '../rig/api.ts';
import type { Rig } from '../rig/rig.ts';
import { installBoth } from './install.ts';

export interface SideBySide extends AsyncDisposable {
  readonly vault: OpenBao;
  readonly access: ApiAccess;
  readonly versions: Rig['versions'];
}

/** Starts a Vault on the node, with kubernetes-vault and the Vault Agent Injector as its clients. */
export async function startSideBySide(): Promise<SideBySide> {
  await using undo = new AsyncDisposableStack();
  const vault = undo.use(await startOpenBao({ address: ADDRESSES.node, tls: true, audit: true }));
  await installBoth(vault);
  const [access, versions] = [administrator(), await versionsOn(vault)];
  const kept = undo.move();
  return {
    vault,
    access,
    versions,
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

function administrator(): ApiAccess {
  interface Kubeconfig {
    readonly users: readonly [{ readonly user: { readonly token: string } }];
  }
  const { users }: Kubeconfig = JSON.parse(readFileSync(files.adminKubeconfig(), 'utf8'));
  const ca = readFileSync(files.pki('ca.crt'), 'utf8');
  return { url: API_SERVER, ca, token: users[0].user.token };
}

/** The versions of the node's programs, and of this Vault. */
export async function versionsOn(vault: OpenBao): Promise<Rig['versions']> {
  interface Nodes {
    readonly items: readonly [
      {
        readonly status: {
          readonly nodeInfo: {
            readonly kubeletVersion: string;
            readonly containerRuntimeVersion: string;
          };
        };
      },
    ];
  }
  const { items } = await kubectlJson<Nodes>('get', 'nodes');
  const { kubeletVersion, containerRuntimeVersion } = items[0].status.nodeInfo;
  const { version } = await vault.request<{ version: string }>('GET', 'sys/health');
  return [
    ['kubelet', minorVersionOf(kubeletVersion)],
    ['container runtime', containerRuntimeVersion],
    ['OpenBao', version],
  ];
}

/**
 * Starts pods on the node of the end-to-end tests' cluster, where kubernetes-vault and the
 * Vault Agent Injector serve them: `on-node.ts` starts it there.
 */
import { readFileSync } from 'node:fs';
import { ADDRESSES, API_SERVER, files } from '../../e2e/cluster/layout.ts';
import { kubectlJson } from '../../e2e/support/kubectl.ts';
import { startOpenBao } from '../../test/support/real/openbao.ts';
import type { ApiAccess } from '../rig/api.ts';
import { serveParent } from '../rig/serve-parent.ts';
import { installBoth } from './install.ts';
import { podManifests } from './pod-kinds.ts';
import { runWaves, type WaveOrder, type WaveResult } from './wave.ts';

await serveParent<readonly WaveOrder[], WaveResult[]>(async () => {
  await using undo = new AsyncDisposableStack();
  const vault = undo.use(await startOpenBao({ address: ADDRESSES.node, tls: true, audit: true }));
  await installBoth(vault);
  const ground = {
    access: administrator(),
    manifests: await podManifests(),
    auditFile: vault.auditFile,
  };
  const { version } = await vault.request<{ version: string }>('GET', 'sys/health');
  const ofNode = await versions();
  const kept = undo.move();
  return {
    versions: [...ofNode, ['OpenBao', version]],
    answer: (orders) => runWaves(ground, orders),
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
});

function administrator(): ApiAccess {
  interface Kubeconfig {
    readonly users: readonly [{ readonly user: { readonly token: string } }];
  }
  const { users }: Kubeconfig = JSON.parse(readFileSync(files.adminKubeconfig(), 'utf8'));
  const ca = readFileSync(files.pki('ca.crt'), 'utf8');
  return { url: API_SERVER, ca, token: users[0].user.token };
}

async function versions() {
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
  return [
    ['kubelet', kubeletVersion],
    ['container runtime', containerRuntimeVersion],
  ] as const;
}

/** Pods beside software that the other tests' node lacks: a network plugin, and a runc with user namespaces. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { commandsIn } from '../../../test/support/docs/markdown.ts';
import { messageFor } from '../../../test/support/messages.ts';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { type PodSeen, podsOf, readyPods, runIn } from '../../support/pods.ts';
import { passage, Reader } from '../../support/reader.ts';
import {
  ALL_NAMESPACES,
  environmentOf,
  existingVault,
  guide,
  IDLE_APP,
  inApp,
  installBySetup,
  uninstall,
  warningOf,
} from '../../support/shop.ts';
import { deleteNamespaces } from '../../support/users.ts';
import { startKubeRouter } from './kube-router.ts';

const SIDE_BY_SIDE = {
  concurrency: true,
  skip: !isOwnCluster() && "changes the node's packet filter",
};
const NAMESPACES = ['shop', 'mapped', 'hidden'];
const FILE = '/var/run/secrets/boostport.com/password';
const reader = new Reader();
afterEach(reportIfFailed);

/** Creates a pod with a sidecar, which gets its namespace's password as a variable and as a file. */
async function createPod(namespace: string, name: string, spec: object = {}): Promise<void> {
  const annotations = {
    'pod.boostport.com/vault-env': 'PASSWORD = ./db#password',
    'pod.boostport.com/vault-secrets': 'password = ./db#password',
    'pod.boostport.com/vault-refresh': '30s',
  };
  await applyObjects({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace, name, labels: { app: name }, annotations },
    spec: { containers: [IDLE_APP], ...spec },
  });
}

async function servedPod(namespace: string, name: string, spec: object = {}): Promise<PodSeen> {
  await createPod(namespace, name, spec);
  const [pod = assert.fail()] = await readyPods(namespace, `app=${name}`, 1);
  assert.equal((await environmentOf(pod)).PASSWORD, 'first');
  return pod;
}

async function read(pod: PodSeen, file: string): Promise<string> {
  return String(await inApp(pod, `fs.readFileSync('${file}', 'utf8')`));
}

async function followsAChange(pod: PodSeen): Promise<void> {
  await reader.typed(`vault kv put secret/apps/${pod.metadata.namespace}/db password=second`);
  await eventually('the file changes', async () => (await read(pod, FILE)) === 'second', 120_000);
}

/** The guide's command, which hands the NetworkPolicies to the doctor. */
function doctorFor(pod: string): string {
  const section = passage(guide('how-to/network-policies', 'If the pod stays in Init'));
  return commandsIn(section).replace('shop/db-0', pod);
}

describe('under kube-router and a newer runc', SIDE_BY_SIDE, () => {
  const servers = new AsyncDisposableStack();
  let vault: OpenBao;
  before(
    diagnosed(async () => {
      servers.use(await startKubeRouter());
      vault = servers.use(await existingVault(reader));
      for (const name of NAMESPACES) {
        await reader.typed(`kubectl create namespace ${name}`);
        await reader.typed(`vault kv put secret/apps/${name}/db password=first`);
      }
      assert.match(await installBySetup(reader, ALL_NAMESPACES), /\D0 failed/);
    }),
  );
  after(async () => {
    await deleteNamespaces(...NAMESPACES);
    await uninstall(reader);
    await servers.disposeAsync();
  });

  test('the doctor names the default-deny that cuts a sidecar off, and the guide’s rules repair that', async () => {
    const pod = await servedPod('shop', 'old');
    await applyObjects({
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { namespace: 'shop', name: 'deny-all' },
      spec: { podSelector: {}, policyTypes: ['Ingress', 'Egress'] },
    });
    const { hostname, port } = new URL(vault.addr);
    const connect = `net.connect(${port}, '${hostname}', process.exit).on('error', (e) => console.log(e.code))`;
    await eventually(
      'Vault is cut off',
      async () => (await runIn(pod, connect)) === 'ECONNREFUSED',
    );

    const report = await reader.typed(`! ${doctorFor('shop/old')}`);
    assert.match(report, /^shop\/old: pod\.network .*shop\/deny-all/);
    assert.match(report, /✗ pod\.network vault +the NetworkPolicy shop\/deny-all \(egress\)/);
    const plain =
      'kubectl -n kubernetes-vault exec deploy/kubernetes-vault -- kubernetes-vault doctor pod shop/old';
    assert.match(await reader.typed(plain), /^shop\/old: warning: .*\n.* doctor pod shop\/old\n/);

    reader.substitutes(/\b8200\b/g, port);
    await reader.types(
      guide('how-to/network-policies', 'If the namespace denies outgoing traffic'),
    );
    await servedPod('shop', 'new');
    await followsAChange(pod);
    assert.match(
      await reader.typed(doctorFor('shop/old')),
      quoting('src/cli/doctor/finding.ts', /^shop\/old: /, 'nothing is wrong', / [^;\n]*\n/),
    );
  });

  test('a pod in a user namespace gets its variable, and its file is kept current', async () => {
    const pod = await servedPod('mapped', 'web', { hostUsers: false });
    assert.match(await read(pod, '/proc/self/uid_map'), /^ *0 +[1-9]/);
    await followsAChange(pod);
  });

  // To the kubelet, a file that a sandbox hides is a missing file.
  test('an app whose variables the kubelet can’t read is reported', async () => {
    const fileKeyRef = {
      volumeName: 'kubernetes-vault',
      path: 'missing',
      key: 'A',
      optional: true,
    };
    const env = [{ name: 'A', valueFrom: { fileKeyRef } }];
    await createPod('hidden', 'web', { containers: [{ ...IDLE_APP, env }] });
    const [pod = assert.fail()] = await podsOf('hidden', 'app=web');
    await warningOf(
      pod,
      'VaultSecretFailed',
      messageFor('VaultSecretFailed', 'unreadable-variables'),
    );
    assert.match(await reader.typed(`! ${doctorFor('hidden/web')}`), /^hidden\/web: pod\.runtime/);
  });
});

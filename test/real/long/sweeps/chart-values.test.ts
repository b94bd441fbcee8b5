import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { parse } from 'yaml';
import { listWriters } from '../../../../src/controller/freshness/writers/deployments.ts';
import { systemClock } from '../../../../src/shared/base/clock.ts';
import type { WatchedNamespaces } from '../../../../src/shared/base/pattern.ts';
import { findCredentials } from '../../../../src/shared/kube/api/credentials.ts';
import { createKubeClient } from '../../../../src/shared/kube/api/kube-client.ts';
import { podScope } from '../../../../src/shared/kube/follow-pods.ts';
import {
  helmOn,
  isAllowed,
  objectsOfReleases,
  prepareForChart,
  removeGuards,
} from '../../../support/chart/chart-cluster.ts';
import { CHART, helmSucceeds } from '../../../support/chart/helm.ts';
import {
  configOf,
  type KubeObject,
  RELEASE,
  renderedObjects,
  theOnly,
  VALUES_FILES,
} from '../../../support/chart/rendered-chart.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { RequestFailed } from '../../../support/real/admin-client.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { until } from '../../../support/until.ts';
import { kubectl } from '../../manifests/kubectl.ts';

const { namespace } = RELEASE;
const DRY_RUN = 'dryRun=All&fieldValidation=Strict';

const kube = await shared(startControlPlane());
await prepareForChart(kube);
const helm = helmOn(kube);

async function tryPod({ metadata, spec }: KubeObject, where: string): Promise<void> {
  const pod = { metadata: { ...metadata, name: 'tried', namespace: where }, spec };
  await kube.request('POST', `/api/v1/namespaces/${where}/pods?${DRY_RUN}`, pod);
}

function get(path: string): Promise<KubeObject> {
  return kube.request<KubeObject>('GET', path);
}

/** The service account's rights, by the watched namespaces. */
const RIGHTS = [
  { verb: 'watch', resource: 'pods', namespace: 'shop', one: true, many: true },
  { verb: 'patch', resource: 'events', namespace: 'shop', one: true, many: true },
  { verb: 'watch', resource: 'events', namespace: 'shop', one: true, many: true },
  { verb: 'watch', resource: 'pods', namespace: 'default', one: false, many: true },
  {
    verb: 'list',
    group: 'apps',
    resource: 'deployments',
    namespace: 'default',
    one: false,
    many: true,
  },
  { verb: 'get', resource: 'secrets', namespace, one: false, many: false },
  { verb: 'list', resource: 'secrets', namespace: 'shop', one: false, many: false },
  { verb: 'create', resource: 'pods', namespace: 'shop', one: false, many: false },
] as const;

async function assertRights(reach: 'one' | 'many'): Promise<void> {
  const account = 'kv-kubernetes-vault';
  for (const { one, many, ...right } of RIGHTS) {
    const wanted = { one, many }[reach];
    assert.equal(await isAllowed(kube, account, right), wanted, JSON.stringify(right));
  }
  const group = 'coordination.k8s.io';
  const lease = { verb: 'patch', group, resource: 'leases', namespace };
  assert.ok(await isAllowed(kube, account, { ...lease, name: account }));
  assert.ok(await isAllowed(kube, account, { ...lease, name: `${account}-cluster` }));
  assert.ok(!(await isAllowed(kube, account, { ...lease, name: 'another' })));
}

/** The manifest of the pod in the notes. */
function podOf(notes: string): KubeObject {
  return parse(/^ +metadata:\n.*?\n\n/ms.exec(notes)?.[0] ?? '');
}

/** What helm printed when it installed the current release. */
let notes: string;

/** More tests, by the values that are installed while they run. */
const WHILE_INSTALLED: Readonly<Record<string, () => void>> = {
  token() {
    test('the controllers have rights on the pods of one namespace, and on their own Leases', () =>
      assertRights('one'));

    test('the controllers can list the Deployment of the chart vault-secrets, and know it for a writer', async () => {
      const release = ['-n', 'shop', '--kubeconfig', kube.laptop().KUBECONFIG];
      const values = ['--set=image=init', '--set=secrets.db.from=secret/shop/db'];
      await helmSucceeds('install', 'tls', `${CHART}/../vault-secrets`, ...values, ...release);
      const token = await kube.serviceAccountToken(namespace, 'kv-kubernetes-vault');
      const credentials = findCredentials(kube.laptop({ token }), systemClock);
      using stack = new DisposableStack();
      const client = stack.adopt(createKubeClient(credentials, systemClock), (it) => it.close());
      const list = (watched: WatchedNamespaces) =>
        listWriters(client, podScope(watched), new AbortController().signal);
      // The list comes from the API server's cache, which may be a moment behind.
      const found = await until('the writer is listed', async () => {
        return (await list({ kind: 'one', name: 'shop' })).deployments[0];
      });
      assert.deepEqual(
        [found.name, found.release, found.hasReadyPod],
        ['tls-writer', 'tls', false],
      );
      await assert.rejects(list({ kind: 'matching', regex: /./ }), { kind: 'forbidden' });
      await helmSucceeds('uninstall', 'tls', ...release);
    });

    test('S9 the notes warn that without rules every pod is refused', () => {
      assert.match(
        notes,
        quoting(
          'deploy/helm/kubernetes-vault/templates/NOTES.txt',
          /!! .*/,
          'EVERY POD IS REFUSED',
          /.*authorization:\n +rules:\n/s,
        ),
      );
    });

    test('pods with more rights would have been refused', async () => {
      const { spec } = theOnly('Pod', await renderedObjects('token'));
      const asRoot = { metadata: {}, spec: { ...spec, securityContext: { runAsUser: 0 } } };
      await assert.rejects(tryPod(asRoot, namespace), (error) => {
        assert.ok(error instanceof RequestFailed);
        assert.match(error.answer, /violates PodSecurity \\?"restricted/);
        return true;
      });
    });

    test('an upgrade changes the configuration and the pods, and a rollback reverts both', async () => {
      const path = `/apis/apps/v1/namespaces/${namespace}/deployments/kv-kubernetes-vault`;
      const config = `/api/v1/namespaces/${namespace}/configmaps/kv-kubernetes-vault-config`;
      const state = async () => {
        const { metadata } = (await get(path)).spec.template;
        const { authorization } = configOf([await get(config)]);
        return { checksum: metadata.annotations['checksum/config'], rules: authorization.rules };
      };
      const first = await state();
      assert.deepEqual(first.rules, []);
      const rule = { approles: ['web'], namespaces: ['shop'] };
      const set = ['--set-json', `authorization.rules=${JSON.stringify([rule])}`];
      await helm.run('upgrade', CHART, '--reuse-values', ...set);
      const second = await state();
      assert.deepEqual(second.rules, [rule]);
      assert.notEqual(second.checksum, first.checksum);
      await helm.run('rollback', '1');
      assert.deepEqual(await state(), first);
      const history = parse(await helm.run('history', '--output', 'yaml'));
      assert.deepEqual(
        history.map(({ revision }: KubeObject) => revision),
        [1, 2, 3],
      );
    });

    for (const phase of ['Succeeded', 'Failed']) {
      test(`helm test runs the doctor with the controllers' configuration, and reports its result: ${phase}`, async () => {
        const path = `/api/v1/namespaces/${namespace}/pods/kv-kubernetes-vault-doctor`;
        const tested = helm.test();
        const { spec } = await until('the pod is there', () => get(path));
        assert.deepEqual(spec.containers[0].args.slice(0, 2), ['doctor', '--config']);
        assert.ok(
          spec.containers[0].args[2].startsWith(spec.containers[0].volumeMounts[0].mountPath),
        );
        await kube.request('PATCH', `${path}/status`, { status: { phase } });
        assert.equal((await tested).ok, phase === 'Succeeded');
        const pods = await get(`/api/v1/namespaces/${namespace}/pods`);
        assert.equal(pods.items.length, phase === 'Succeeded' ? 0 : 1);
        if (phase === 'Failed') await kube.request('DELETE', path);
      });
    }
  },

  'kubernetes-regex'() {
    test('the controllers have rights on the pods of all namespaces, and on their own Leases', () =>
      assertRights('many'));

    test('the notes show a pod that the API server accepts, and a command that names the leader', async () => {
      assert.match(notes, /kubectl -n kubernetes-vault get lease kv-kubernetes-vault$/m);
      assert.doesNotMatch(notes, /!!/);
      const pod = podOf(notes);
      const [init] = pod.spec.initContainers;
      assert.match(init.image, /^registry\.example\/team\/kubernetes-vault-init@sha256:/);
      assert.equal(pod.metadata.annotations['pod.boostport.com/vault-init-container'], init.name);
      await tryPod(pod, 'default');
    });
  },

  logins() {
    test('after setup, the notes begin with the test, and ask for nothing that exists', () => {
      assert.match(notes, /^ +helm test kv -n kubernetes-vault --logs$/m);
      assert.doesNotMatch(
        notes,
        quoting(
          'deploy/helm/kubernetes-vault/templates/NOTES.txt',
          'controllers need',
          /|kubectl -n/,
        ),
      );
    });

    test('the notes put the namespace where the layout has it', () => {
      assert.match(notes, /vault-env: DB_PASSWORD = kv\/NAMESPACE\/prod\/db#password$/m);
    });

    test('the notes list the namespaces that get a role', () => {
      assert.match(
        notes,
        quoting(
          'deploy/helm/kubernetes-vault/templates/NOTES.txt',
          /^/,
          'Only these namespaces get a role',
          / .*: shop, shape-\*\.$/m,
        ),
      );
    });
  },

  raft() {
    test('the notes explain how to create the keys of Raft and list its members', () => {
      assert.match(notes, /create secret generic kubernetes-vault-cluster --from-file=keyring=/);
      assert.match(
        notes,
        /-- kubernetes-vault members --config \/kubernetes-vault\/kubernetes-vault\.yml$/m,
      );
    });
  },

  everything() {
    test('S24 the pod in the notes has the right pins for its Vault', () => {
      const [{ env }] = podOf(notes).spec.initContainers;
      const pins = env.map(({ name, value }: KubeObject) => [name, value]);
      assert.deepEqual(Object.fromEntries(pins), {
        VAULT_ROLE_ID: '00000000-0000-0000-0000-000000000000',
        VAULT_ADDR: 'https://vault.vault:8200',
        VAULT_APPROLE: 'web',
        VAULT_APPROLE_MOUNT: 'apps/approle',
        VAULT_NAMESPACE: 'team-a',
        VAULT_CACERT: '/vault-ca/ca.crt',
      });
    });
  },
};

for (const values of VALUES_FILES.keys()) {
  describe(`values ${values}`, () => {
    before(async () => {
      notes = await helm.install(values);
    });

    test('a real API server accepts all objects and their pods under Pod Security restricted', async () => {
      const objects = await renderedObjects(values);
      const installed = (await objectsOfReleases(kube)).filter(
        (name) => !/-(rollouts(-record)?|healing|real-secrets)-first$/.test(name),
      ).length;
      assert.equal(installed, objects.filter(({ kind }) => kind !== 'Pod').length);
      if (values === 'policies-alone')
        return assert.match(
          notes,
          quoting('deploy/helm/kubernetes-vault/templates/NOTES.txt', 'without controllers'),
        );
      const { items } = await get(`/apis/apps/v1/namespaces/${namespace}/deployments`);
      for (const { spec } of items) await tryPod(spec.template, namespace);
      await tryPod(theOnly('Pod', objects), namespace);
    });

    WHILE_INSTALLED[values]?.();

    test('an uninstall leaves nothing behind but the guards and the kind VaultSecret', async () => {
      await helm.uninstall();
      await removeGuards(kube);
      const kept = ['crd,clusterroles', '-l', 'app.kubernetes.io/component=vaultsecrets'];
      await kubectl(['delete', ...kept], kube.laptop());
      assert.deepEqual(await objectsOfReleases(kube), []);
      assert.deepEqual((await get(`/api/v1/namespaces/${namespace}/secrets`)).items, []);
    });
  });
}

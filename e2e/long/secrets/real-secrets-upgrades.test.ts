/** Upgrades and rollbacks of the chart vault-secrets, and the manual's tasks that replace its writer. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { after, afterEach, before, describe, test } from 'node:test';
import { stringify } from 'yaml';
import { version } from '../../../src/shared/base/version.ts';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { formerWriterChart, WRITER_CHART } from '../../../test/support/chart/writer-chart.ts';
import { commandsIn } from '../../../test/support/docs/markdown.ts';
import { workload } from '../../../test/support/inject/pods.ts';
import { messageFor } from '../../../test/support/messages.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { findBinary } from '../../../test/support/real/process/binaries.ts';
import { enforceNetworkPolicies } from '../../cluster/network-policies.ts';
import { COREDNS, OPENBAO } from '../../cluster/node-images.ts';
import { powerOff, setWorkers } from '../../cluster/workers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl, kubectlJson } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, type PodSeen, podsOf, readyPods } from '../../support/pods.ts';
import { passage, Reader } from '../../support/reader.ts';
import {
  environmentOf,
  existingVault,
  guide,
  installBySetup,
  SERVING_APP,
  SHOP,
  shownIn,
  uninstall,
  warningOf,
} from '../../support/shop.ts';

const PAGE = 'how-to/own-writer';
const ANY_WRITER = 'how-to/real-secrets';
const WRITERS = 'app.kubernetes.io/name=vault-secrets';
const WRITTEN = '--selector=secret.boostport.com/release';
const CERTIFICATE = (field: string) => `pki/issue/shop.web#${field} common_name=shop.example.com`;
const VALUES = {
  // The last release's chart would name the image of its own version, which the node lacks.
  image: `registry.example/team/kubernetes-vault-init:${version()}`,
  // With this, only a new writer reads Vault again.
  refresh: '1h',
  secrets: {
    settings: { from: 'secret/apps/shop/settings' },
    'web-tls': {
      type: 'kubernetes.io/tls',
      keys: { 'tls.crt': CERTIFICATE('full_chain'), 'tls.key': CERTIFICATE('private_key') },
    },
  },
};
const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;
let formerChart: string;

const secret = (name: string) => kubectlJson<KubeObject>('get', 'secret', name, SHOP);
const passwordIn = async (name: string) => atob((await secret(name)).data.PASSWORD);
const putPassword = (value: string) =>
  reader.typed(`vault kv put secret/apps/shop/settings PASSWORD=${value}`);

/** Any write to one of the two Secrets changes this. */
function versions(): Promise<string[]> {
  const versionOf = async (name: string) => (await secret(name)).metadata.resourceVersion;
  return Promise.all(Object.keys(VALUES.secrets).map(versionOf));
}

function upgrade(flags = '', chart = WRITER_CHART): Promise<string> {
  return reader.typed(
    `helm upgrade --install secrets '${chart}' ${SHOP} -f secrets.yaml --wait --timeout=2m ${flags}`,
  );
}

const rollBack = () => reader.typed(`helm rollback secrets ${SHOP} --wait --timeout=2m`);

/** Doesn't wait, because the command before it must have done so. */
async function newestWriter(): Promise<PodSeen> {
  const pods = await podsOf('shop', WRITERS);
  const createdAt = ({ metadata }: PodSeen) => Date.parse(metadata.creationTimestamp);
  const [newest = assert.fail()] = pods.toSorted((a, b) => createdAt(b) - createdAt(a));
  assert.ok(isReady(newest), `${newest.metadata.name} is not ready`);
  return newest;
}

async function removeRelease(): Promise<void> {
  await reader.typed(`helm uninstall secrets ${SHOP} --ignore-not-found`);
  // A writer that is still running would restore its Secrets.
  await kubectl('delete', 'deployments,pods', SHOP, `--selector=${WRITERS}`);
  await kubectl('delete', 'secrets', SHOP, WRITTEN);
}

describe('upgrades of real Secrets', { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
  before(
    diagnosed(async () => {
      [vault, formerChart] = await Promise.all([existingVault(reader), formerWriterChart()]);
      reader.writes(
        'access.yaml',
        stringify({
          namespaces: ['*'],
          grants: [{ namespaces: ['shop'], write: ['pki/issue/shop.web'] }],
        }),
      );
      reader.writes('secrets.yaml', stringify(VALUES));
      await reader.typed(`vault secrets enable pki
        vault write pki/root/generate/internal common_name=test key_type=ec
        vault write pki/roles/shop.web allow_any_name=true key_type=ec ttl=24h
        vault kv put secret/apps/shop/other PASSWORD=other
        kubectl create namespace shop
        kubectl label namespace shop pod-security.kubernetes.io/enforce=restricted`);
      await putPassword('first');
      await installBySetup(reader, '-f access.yaml');
    }),
  );
  after(async () => {
    await uninstall(reader);
    await vault[Symbol.asyncDispose]();
  });

  for (const [major, program] of [
    [3, 'older-helm'],
    [4, 'helm'],
  ] as const) {
    describe(`with Helm ${major}`, () => {
      before(() => reader.installs('helm', `'${findBinary(program)}'`));
      after(removeRelease);

      test("an upgrade from the last release's chart, and its rollback, change no Secret", async () => {
        // Both charts have the same image here, so another value makes each step replace the writer.
        await upgrade('--set refresh=2h', formerChart);
        const unchanged = await versions();
        for (const step of [upgrade, rollBack, upgrade]) {
          const former = await newestWriter();
          await step();
          assert.notEqual((await newestWriter()).metadata.uid, former.metadata.uid);
          assert.deepEqual(await versions(), unchanged);
        }
      });

      test('a typo in a changed entry fails --wait, and the Secret keeps its value', async () => {
        const unchanged = await versions();
        await assert.rejects(
          upgrade('--set secrets.settings.from=secret/apps/shop/setings --timeout=30s'),
          /deadline exceeded|timed out/,
        );
        const logs = `kubectl -n shop logs -l ${WRITERS} --tail=-1`;
        assert.match(await reader.typed(logs), /shop\/setings/);
        await rollBack();
        assert.deepEqual(await versions(), unchanged);
      });

      test('a secret that Vault has lost fails neither an unrelated upgrade nor its rollback', async (t) => {
        const unchanged = await versions();
        await reader.typed('vault kv delete secret/apps/shop/settings');
        t.after(() => putPassword('first'));
        await upgrade('--set secrets.other.from=secret/apps/shop/other');
        assert.equal(await passwordIn('other'), 'other');
        await rollBack();
        await warningOf(
          await newestWriter(),
          'VaultSecretStale',
          messageFor('VaultSecretStale', 'entry-missing', /Secret \S+\/settings/),
        );
        assert.deepEqual(await versions(), unchanged);
      });
    });
  }

  for (const apply of ['apply', 'apply --server-side']) {
    test(`kubectl ${apply} goes from the last release's chart to this one, and back`, async (t) => {
      const objectsOf = (chart: string) =>
        `helm template secrets '${chart}' ${SHOP} -f secrets.yaml`;
      t.after(async () => {
        await reader.typed(`${objectsOf(formerChart)} | kubectl delete -f -`);
        await removeRelease();
      });
      const seen = new Set<string>();
      for (const chart of [formerChart, WRITER_CHART, formerChart]) {
        await reader.typed(`${objectsOf(chart)} | kubectl ${apply} -f -
          kubectl rollout status ${SHOP} deployment/secrets-writer --timeout=2m`);
        seen.add(String(await versions()));
      }
      assert.equal(seen.size, 1);
    });
  }

  test('two subcharts work side by side, and an app waits for an entry with a new name', async (t) => {
    t.after(removeRelease);
    t.after(() => kubectl('delete', SHOP, 'deployment/web'));
    cpSync(WRITER_CHART, reader.path('parent/charts/vault-secrets'), { recursive: true });
    const dependencies = ['a', 'b'].map((alias) => ({
      name: 'vault-secrets',
      version: version(),
      alias,
    }));
    const about = { apiVersion: 'v2', name: 'parent', version: '1.0.0', dependencies };
    reader.writes('parent/Chart.yaml', stringify(about));
    const containers = [{ ...SERVING_APP, envFrom: [{ secretRef: { name: 'renamed' } }] }];
    const metadata = { name: 'web', namespace: 'shop' };
    await applyObjects(workload('Deployment', { metadata, spec: { containers } }));
    await reader.typed(`helm install secrets parent ${SHOP} --wait --set "global.imageRegistry=$REGISTRY" \\
      --set a.secrets.settings.from=secret/apps/shop/settings,b.secrets.renamed.from=secret/apps/shop/other`);
    assert.equal(await passwordIn('settings'), 'first');
    const [app = assert.fail()] = await readyPods('shop', 'app=web', 1);
    assert.equal((await environmentOf(app)).PASSWORD, 'other');
  });

  describe('the manual', () => {
    before(diagnosed(async () => void (await upgrade())));
    after(removeRelease);
    const rolledOut = () =>
      kubectl('rollout', 'status', SHOP, 'deployment/secrets-writer', '--timeout=2m');

    test('upgrades the writers, which changes no Secret', async () => {
      const unchanged = await versions();
      await reader.types(guide('how-to/upgrading', 'Upgrade a writer'));
      assert.deepEqual(await versions(), unchanged);
    });

    test('refreshes now, and replaces a certificate', async () => {
      const former = (await secret('web-tls')).data['tls.crt'];
      await putPassword('second');
      await reader.types(guide(ANY_WRITER, 'Replace a certificate now'));
      await reader.types(guide(PAGE, 'Refresh now'));
      await eventually('both Secrets have changed', async () => {
        const { data } = await secret('web-tls');
        return (await passwordIn('settings')) === 'second' && data['tls.crt'] !== former;
      });
    });

    test('lets a writer with a required user keep the pull secret for its own image', async () => {
      const pullSecret = guide(PAGE, "The pull secret for the writer's own image");
      await reader.types(pullSecret);
      await reader.typed(`vault kv put secret/apps/shop/registry config='{"auths":{}}'`);
      const user = { podSecurityContext: { runAsUser: 10001, runAsGroup: 10001 } };
      reader.writes('more.yaml', stringify({ ...shownIn(pullSecret), ...user }));
      await upgrade('-f more.yaml');
      assert.equal(atob((await secret('our-registry')).data['.dockerconfigjson']), '{"auths":{}}');
      const { name } = (await newestWriter()).metadata;
      const ids = ['/usr/bin/node', '--print', "[process.getuid(), process.getgid()].join(':')"];
      const inWriter = ['exec', SHOP, name, '--container=kubernetes-vault', '--'];
      assert.equal(await kubectl(...inWriter, ...ids), '10001:10001\n');
    });

    test('finds the Secret of a removed entry', async () => {
      await upgrade('--set refresh=30s');
      const commands = commandsIn(passage(guide(ANY_WRITER, 'Find frozen Secrets')));
      const look = (name: string) =>
        reader.typed(commands.replaceAll('settings', name).replace('=2m', '=1m'));
      await Promise.all([look('settings'), assert.rejects(look('our-registry'), /timed out/)]);
    });

    test('opens the way to the API server, when an Event says that it is closed', async (t) => {
      await using enforcer = await enforceNetworkPolicies();
      t.after(() => kubectl('delete', 'networkpolicies', SHOP, '--all'));
      const page = 'how-to/network-policies';
      const usual = commandsIn(passage(guide(page, 'If the namespace denies outgoing traffic')));
      await reader.typed(usual.replace('8200', new URL(vault.addr).port));
      await enforcer.sync();
      await upgrade('--set secrets.other.from=secret/apps/shop/other --wait=hookOnly');
      const events = () =>
        kubectl('get', 'events', SHOP, '--field-selector=reason=VaultSecretStale');
      await eventually(
        'it warns',
        async () => messageFor('VaultSecretStale', 'api-server-unavailable').test(await events()),
        180_000,
      );
      await reader.types(guide(page, 'Let a writer reach the API server'));
      await rolledOut();
      assert.equal(await passwordIn('other'), 'other');
    });
  });

  test("an upgrade gets a writer, and waits for it, while the former one's node is dead", async (t) => {
    t.after(async () => {
      await reader.typed(`helm uninstall secrets ${SHOP} --ignore-not-found`);
      await setWorkers(0);
    });
    const workers = await setWorkers(2, [COREDNS, OPENBAO]);
    await upgrade();
    const { nodeName } = (await newestWriter()).spec;
    const dead = workers.find(({ name }) => name === nodeName) ?? assert.fail(nodeName);
    await powerOff(dead);
    // Kubernetes takes about a minute to notice, and would schedule the new pod there until then.
    await kubectl('cordon', dead.name);
    await upgrade('--set secrets.other.from=secret/apps/shop/other');
    assert.equal(await passwordIn('other'), 'other');
  });
});

/**
 * The kubelet is the oracle: each pod runs once with real Secrets and once with the same values from Vault, and its
 * containers must see the same. `SEEDS=20` runs more pods, and `SEED=7` repeats one.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { forEachSeed } from '../../../test/simulation/seeds.ts';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { GATE_MOUNT } from '../../../test/support/inject/pods.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { seededRandom } from '../../../test/support/seeded-random.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl, kubectlWith } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, logOf, type PodSeen, podsOf, runIn } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  type Naming,
  PRINT_VIEW,
  randomSpec,
  SECRETS,
  type View,
} from '../../support/secret-pods.ts';
import {
  existingVault,
  IDLE_APP,
  inApp,
  installBySetup,
  SHOP,
  UPGRADE,
  uninstall,
} from '../../support/shop.ts';

const SEEDS = Number(process.env['SEEDS'] ?? 4);

const AS_SECRET = `defined/password = secret/apps/shop/defined#password
defined/empty [base64] = secret/apps/shop/defined#empty
defined/keystore [base64] = secret/apps/shop/defined#keystore`;

const FROM_VAULT: Naming = {
  secret: (name) => (name === 'defined' ? name : `from-vault.${name}`),
  keyRef: (reference) => ({ ...reference, name: FROM_VAULT.secret(reference.name) }),
};

// Below are the differences that remain. Apart from them, the owner and the
// mode of a file differ, so they are compared by their effect, and no variable names a value that the kubelet can't read
// from a file.

/** First difference: an optional variable whose value is empty acts as if its key were missing. */
const REAL: Naming = {
  secret: (name) => `real.${name}`,
  keyRef: ({ name, key, optional }) => ({
    name: REAL.secret(name),
    key: optional && SECRETS[name]?.[key]?.length === 0 ? 'missing' : key,
    optional,
  }),
};

/** Second difference: a container may read or execute a file in its volume whose mode would have kept it from that. */
function withoutWiderAccess(view: View, oracle: View): View {
  const entries = structuredClone(view.entries);
  for (const [path, entry] of Object.entries(entries)) {
    const expected = oracle.entries[path];
    if (expected?.hash === null) entry.hash = null;
    if (expected?.isExecutable === false) entry.isExecutable = false;
  }
  return { ...view, entries };
}

/** Third difference: the empty folder that the kubelet creates for the subPath of a missing key may not show in other mounts. */
function withoutSubPathFolders(oracle: View, view: View, spec: KubeObject): View {
  const subPaths = [...spec.initContainers, ...spec.containers]
    .flatMap(({ volumeMounts = [] }) => volumeMounts)
    .flatMap(({ name, subPath }) => (subPath ? join('/mounts', name, subPath, '/') : []));
  const entries = Object.entries(oracle.entries).filter(
    ([path, { size }]) =>
      path in view.entries ||
      size !== undefined ||
      !subPaths.some((one) => one.startsWith(`${path}/`)),
  );
  return { ...oracle, entries: Object.fromEntries(entries) };
}

/** Fourth difference: the mount with which a sidecar holds the app back. */
function withoutGate(view: View): View {
  return { ...view, mounts: view.mounts.filter((path) => path !== GATE_MOUNT.mountPath) };
}

/** An app that reads its files again when one of them is removed, which Node reports as a rename. */
const RELOAD_ON_REMOVAL = `process.on('SIGTERM', process.exit);
  fs.watch('/mounts/all/removed', (event) => event === 'rename' && console.log(fs.readFileSync('/mounts/all/kept', 'utf8')));
  console.log('watching');`;

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;

/** Stores the same values in Vault and in a Secret. */
async function store(name: string, values: (typeof SECRETS)[string]): Promise<void> {
  const encoded = (encode: (value: string | Buffer) => string) =>
    Object.fromEntries(Object.entries(values).map(([key, value]) => [key, encode(value)]));
  const base64 = (value: string | Buffer) => Buffer.from(value).toString('base64');
  const data = encoded((value) => (typeof value === 'string' ? value : base64(value)));
  await vault.request('POST', `secret/data/apps/shop/${name}`, { data });
  const metadata = { name: REAL.secret(name), namespace: 'shop' };
  await applyObjects({ apiVersion: 'v1', kind: 'Secret', metadata, data: encoded(base64) });
}

/** Creates a pod, and waits until it is ready or has ended. `kubectl apply` would merge variables of the same name. */
async function run(name: string, spec: KubeObject, annotations = {}): Promise<PodSeen> {
  const metadata = { name, namespace: 'shop', labels: { pod: name }, annotations };
  const manifest = JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata, spec });
  await kubectlWith(manifest, 'create', '--filename=-');
  const hasSettled = async () => {
    const [pod] = await podsOf('shop', `pod=${name}`);
    if (pod === undefined) return false;
    const hasEnded = ['Succeeded', 'Failed'].includes(pod.status.phase);
    return (spec.restartPolicy === 'Never' ? hasEnded : isReady(pod)) && pod;
  };
  const pod = await eventually(`the pod ${name} is ready or has ended`, hasSettled, 120_000);
  assert.notEqual(pod.status.phase, 'Failed', JSON.stringify(pod.status));
  return pod;
}

async function viewOf(pod: PodSeen, container: string): Promise<View> {
  return JSON.parse(await logOf(pod, { container }));
}

describe('a virtual Secret, compared with a real one', {
  skip: !isOwnCluster() && 'runs Vault on the node',
}, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      await installBySetup(reader);
      await reader.typed(`${UPGRADE} --set injection.minRefresh=2s`);
      await kubectl('create', 'namespace', 'shop');
      await kubectl('wait', SHOP, '--for=create', 'serviceaccount/default');
      for (const [name, values] of Object.entries(SECRETS)) await store(name, values);
    }),
  );
  after(async () => {
    await uninstall(reader);
    await vault[Symbol.asyncDispose]();
  });

  test('the containers of random pods see the same variables, mounts and files', async (context) => {
    const counts = { containers: 0, files: 0, unreadable: 0 };
    await forEachSeed(SEEDS, async (seed) => {
      const specWith = (naming: Naming) => randomSpec(seededRandom(seed), naming);
      const spec = specWith(REAL);
      const [real, ours] = await Promise.all([
        run(`real-${seed}`, spec),
        run(`ours-${seed}`, specWith(FROM_VAULT), {
          'pod.boostport.com/vault-as-secret': AS_SECRET,
          // Half of the pods have an ordinary init container instead of the sidecar.
          'pod.boostport.com/vault-renew': String(seed % 2 === 0),
        }),
      ]);
      for (const { name } of [...spec.initContainers, ...spec.containers]) {
        const [oracle, view] = await Promise.all([viewOf(real, name), viewOf(ours, name)]);
        assert.deepEqual(
          { [name]: withoutGate(withoutWiderAccess(view, oracle)) },
          { [name]: withoutSubPathFolders(oracle, view, spec) },
        );
        const files = Object.values(oracle.entries).filter(({ size }) => size !== undefined);
        counts.containers += 1;
        counts.files += files.length;
        counts.unreadable += files.filter(({ hash }) => hash === null).length;
      }
    });
    context.diagnostic(JSON.stringify(counts));
    // A file that the oracle can't read says little, so most must be readable.
    assert.ok(counts.unreadable < counts.files / 2, JSON.stringify(counts));
  });

  test('an optional variable whose value is empty is not set, unlike that of a real Secret', async () => {
    const env = Object.entries({ REAL, FROM_VAULT }).map(([name, { secret }]) => ({
      name,
      valueFrom: { secretKeyRef: { name: secret('db'), key: 'empty', optional: true } },
    }));
    const pod = await run('empty', { containers: [{ ...IDLE_APP, env }] });
    const values = await inApp(pod, '[process.env.REAL, process.env.FROM_VAULT]');
    assert.deepEqual(values, ['', null]);
  });

  test('a container that starts as root and changes its user reads a public file', async () => {
    const volumeMounts = [{ name: 'files', mountPath: '/files' }];
    const pod = await run('changes-user', {
      securityContext: { runAsUser: 1000 },
      containers: [
        { ...IDLE_APP, volumeMounts, securityContext: { runAsUser: 0 } },
        { ...IDLE_APP, volumeMounts, name: 'exporter' },
      ],
      volumes: [{ name: 'files', secret: { secretName: FROM_VAULT.secret('db') } }],
    });
    const read = "process.setgid(33), process.setuid(33), fs.readFileSync('/files/007', 'utf8')";
    assert.equal(await inApp(pod, `(${read})`), '007');
  });

  test('files follow a change: keys change, come and go, and a subPath keeps its value', async () => {
    await store('changing', { kept: 'first', removed: 'first' });
    const items = ['kept', 'removed', 'added'].map((key) => ({ key, path: `${key}/file` }));
    const specWith = ({ secret }: Naming) => ({
      hostname: 'same',
      securityContext: { runAsUser: 1000, fsGroup: 4000 },
      containers: [
        {
          ...IDLE_APP,
          command: ['/usr/bin/node', '--eval', RELOAD_ON_REMOVAL],
          env: [{ name: 'KEY', value: 'kept' }],
          volumeMounts: [
            { name: 'all', mountPath: '/mounts/all' },
            { name: 'all', mountPath: '/mounts/chosen', subPathExpr: '$(KEY)' },
            { name: 'all', mountPath: '/mounts/one', subPath: 'kept' },
            { name: 'items', mountPath: '/mounts/items' },
          ],
        },
      ],
      volumes: [
        { name: 'all', secret: { secretName: secret('changing'), defaultMode: 0o400 } },
        { name: 'items', secret: { secretName: secret('changing'), optional: true, items } },
      ],
    });
    const pods = await Promise.all([
      run('real-changing', specWith(REAL)),
      run('ours-changing', specWith(FROM_VAULT), { 'pod.boostport.com/vault-refresh': '2s' }),
    ]);
    // In a sticky folder, such as the volume's root, most kernels would not let the app follow our symlinks.
    const folder = await inApp(pods[1], "fs.statSync('/mounts/all')");
    assert.equal(folder.mode & 0o1000, 0);

    const bothSay = async (text: string) => {
      const logs = await Promise.all(pods.map((pod) => logOf(pod, { container: 'web' })));
      return logs.every((log) => log.includes(text));
    };
    await eventually('both apps watch their files', () => bothSay('watching'));
    await store('changing', { kept: 'the second', added: 'the second' });
    // A change to the pod makes the kubelet update its volumes at once, instead of within a minute.
    await kubectl('annotate', SHOP, 'pod/real-changing', 'changed=true');
    const entriesOf = async (pod: PodSeen): Promise<View['entries']> =>
      JSON.parse(await runIn(pod, PRINT_VIEW)).entries;
    const haveSameNewFiles = async () => {
      // A file can disappear while it is being listed.
      const [oracle, entries] = await Promise.all(pods.map(entriesOf)).catch(() => []);
      const isNew = oracle?.['/mounts/all/added'] && oracle['/mounts/items/added/file'];
      return isNew && isDeepStrictEqual(entries, oracle) && entries;
    };
    const entries = await eventually(
      'both pods have the same new files',
      haveSameNewFiles,
      120_000,
    );
    assert.equal(entries['/mounts/one']?.size, 'first'.length);
    await eventually('both apps have reloaded', () => bothSay('the second'), 20_000);
  });
});

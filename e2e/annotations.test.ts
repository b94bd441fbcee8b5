import assert from 'node:assert/strict';
import { chmodSync, cpSync, mkdtempSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { parse, stringify } from 'yaml';
import type { KubeObject } from '../test/support/chart/rendered-chart.ts';
import { blocksIn } from '../test/support/docs/markdown.ts';
import { FORMER_VERSION, formerDist } from '../test/support/former/former-dist.ts';
import { agentPod, ourPod, workload } from '../test/support/inject/pods.ts';
import { startPostgres } from '../test/support/real/postgres.ts';
import { importImages } from './cluster/import-images.ts';
import { ADDRESSES, inState } from './cluster/layout.ts';
import { APPS } from './support/apps.ts';
import { CONTROLLERS } from './support/controllers.ts';
import { diagnosed, diagnosedHook } from './support/diagnostics.ts';
import { eventually } from './support/eventually.ts';
import { imageOf } from './support/images.ts';
import { INJECTED, installInjector, removeInjector } from './support/injector.ts';
import { buildPeerImages } from './support/injector-images.ts';
import { applyObjects, kubectl, kubectlWith } from './support/kubectl.ts';
import { isOwnCluster } from './support/own-cluster.ts';
import { isReady, logOf, type PodSeen, podsOf } from './support/pods.ts';
import { quickStart } from './support/quick-start.ts';
import { passage, Reader } from './support/reader.ts';
import { deleteNamespaces, endContainer, restart } from './support/users.ts';
import { vaultCli, vaultCliWith } from './support/vault-cli.ts';

const GUIDE = 'docs/guide/annotations.md';
const MOVE = 'docs/guide/agent-injector.md';
const SHOP = '--namespace=shop';
const UPGRADE = `helm upgrade --install kubernetes-vault deploy/helm/kubernetes-vault -n ${CONTROLLERS} --wait -f values.yaml`;
const PASSWORD = 'two\nlines with "quotes", $(HOME) and \\';
const POLICY = `path "secret/data/shop/*" { capabilities = ["read"] }
  path "database/static-creds/web" { capabilities = ["read"] }`;

/** Knows nothing of Vault, and meets the standard `restricted`. */
const APP = {
  name: 'web',
  image: imageOf('kubernetes-vault-sample-app'),
  command: [
    '/usr/bin/node',
    '--eval',
    `process.on('SIGTERM', () => { console.log('SIGTERM'); process.exit(0); });
    http.createServer((_, response) => { console.log('probed'); response.end(); }).listen(8080);`,
  ],
  securityContext: {
    runAsNonRoot: true,
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'] },
    seccompProfile: { type: 'RuntimeDefault' },
  },
};

const reader = new Reader();
after(() => reader.remove());
let ca: string;

describe('secrets by annotation', { skip: !isOwnCluster() && 'runs programs on the node' }, () => {
  before(diagnosedHook(install));
  after(async () => {
    await reader.typed(`helm uninstall kubernetes-vault -n ${CONTROLLERS} --ignore-not-found`);
    await Promise.all([removeInjector(), deleteNamespaces('shop', CONTROLLERS)]);
    await quickStart('down', 'secured');
  });

  test(
    'the Deployment of the README has its variable before, while and after the former controllers are replaced',
    diagnosed(async () => {
      const version = () =>
        kubectl(
          'exec',
          '-n',
          CONTROLLERS,
          'deploy/kubernetes-vault',
          '--',
          '/usr/bin/node',
          '/app/kubernetes-vault.mjs',
          'version',
        );
      const hasIt = async () =>
        assert.equal((await environmentOf(await readyPod())).DB_PASSWORD, PASSWORD);
      assert.equal((await version()).trim(), FORMER_VERSION);
      await deploy(shownIn('README.md'));
      await hasIt();
      let isUpgraded = false;
      const upgrade = reader.typed(UPGRADE).finally(() => {
        isUpgraded = true;
      });
      for (let isLast = false; !isLast; ) {
        isLast = isUpgraded;
        await restart('shop', 'deployment/web');
        await hasIt();
      }
      await upgrade;
      assert.notEqual((await version()).trim(), FORMER_VERSION);
    }),
  );

  test(
    'after a rotation, the app alone restarts, with its grace period and a password that works',
    diagnosed(async () => {
      await using postgres = await startPostgres(ADDRESSES.node);
      await postgres.run('CREATE ROLE web LOGIN;');
      await vaultCli('secrets', 'enable', 'database');
      const connection = {
        ...postgres.admin,
        plugin_name: 'postgresql-database-plugin',
        connection_url: `postgresql://{{username}}:{{password}}@${ADDRESSES.node}:${postgres.port}/postgres`,
        allowed_roles: 'web',
      };
      await vaultCliWith(JSON.stringify(connection), 'write', 'database/config/shop', '-');
      await vaultCli(
        'write',
        'database/static-roles/web',
        'db_name=shop',
        'username=web',
        'rotation_period=24h',
      );
      const logIn = ({ DB_USER: username, DB_PASSWORD: password }: KubeObject) =>
        postgres.query({ username, password }, 'SELECT 1;', 1);
      const livenessProbe = { httpGet: { port: 8080 }, periodSeconds: 1 };
      await deploy(shownIn(GUIDE, 'Annotate the pod template'), { livenessProbe });
      const pod = await readyPod();
      const first = await environmentOf(pod);
      await logIn(first);

      await endContainer('shop', pod.metadata.name, 'kubernetes-vault');
      await readyPod('1 0');
      await vaultCli('write', '-force', 'database/rotate-role/web');
      const restarted = await readyPod('1 1');
      assert.deepEqual(
        [restarted.metadata.uid, restarted.status.podIP],
        [pod.metadata.uid, pod.status.podIP],
      );
      await logIn(await environmentOf(restarted));
      await assert.rejects(logIn(first), /password authentication failed/);
      assert.match(await logOf(pod, { container: 'web', previous: true }), /probed\nSIGTERM\n$/);
    }),
  );

  test(
    'a Job ends although it has a sidecar, a StatefulSet gets its file, and a bare pod its token',
    diagnosed(async () => {
      const needing = (check: string) => ({
        ...APP,
        name: 'check',
        command: ['/usr/bin/node', '--eval', check],
      });
      const reading = (file: string) => ({
        initContainers: [needing(`fs.readFileSync('/var/run/secrets/boostport.com/${file}')`)],
        containers: [APP],
      });
      const secret = 'secret/$(POD_NAMESPACE)/db';
      const job = {
        ...needing(`assert.equal(process.env.URL, 'db://shop')`),
        env: [{ name: 'URL', value: 'db://$(NAME)' }],
      };
      await applyObjects(
        workload(
          'Job',
          ourPod({ env: `NAME = ${secret}#user\nEMPTY = ${secret}#empty` }, { containers: [job] }),
        ),
        workload(
          'StatefulSet',
          ourPod({ secrets: `db.json = ${secret}`, renew: 'false' }, reading('db.json')),
        ),
        ourPod({}, reading('vault-token')),
      );
      await kubectl('wait', SHOP, '--for=condition=Complete', 'job/web', '--timeout=2m');
      await kubectl('wait', SHOP, '--for=condition=Ready', 'pod/web', 'pod/web-0', '--timeout=2m');
      await kubectl('delete', SHOP, 'job/web', 'statefulset/web', 'pod/web');
    }),
  );

  test(
    'the Events and the doctor say why a pod waits',
    diagnosed(async () => {
      const mistakes = [
        [
          'no-id',
          { approle: 'other' },
          /has no role_id in the namespace shop: add it to roleIds .* pod.boostport.com\/vault-role-id/,
        ],
        ['no-rule', { approle: 'other', 'role-id': 'any' }, /no authorization rule .*"other"/i],
        [
          'quote',
          { env: 'MOTTO = secret/shop/db#motto' },
          /the value of MOTTO has a single quote.*vault-secrets/,
        ],
      ] as const;
      for (const [name, annotations] of mistakes) {
        const pod = ourPod(annotations, { containers: [APP] });
        await applyObjects({ ...pod, metadata: { ...pod.metadata, name } });
      }
      for (const [name, , text] of mistakes) {
        await eventually(`${name} has its Event`, async () =>
          text.test(await kubectl('events', SHOP, `--for=pod/${name}`)),
        );
        const doctor = `kubectl -n ${CONTROLLERS} exec deploy/kubernetes-vault -- kubernetes-vault doctor`;
        assert.match(await reader.typed(`! ${doctor} pod shop/${name}`), text);
        await kubectl('delete', SHOP, 'pod', name, '--wait=false');
      }
    }),
  );

  test(
    '`inject` serves an app as the guide says',
    diagnosed(async () => {
      reader.writes('web.yaml', manifestOf(shownIn('README.md')));
      await reader.types({ page: GUIDE, heading: 'Older clusters' });
      assert.equal((await environmentOf(await readyPod())).DB_PASSWORD, PASSWORD);
    }),
  );

  test(
    'an app moves from the Vault Agent Injector and back, and finds the same files',
    diagnosed(async () => {
      for (const image of await buildPeerImages(() => mkdtempSync(inState('image-'))))
        await importImages(image);
      await installInjector(ca);
      const bound = ['bound_service_account_names=default', 'bound_service_account_namespaces=sh*'];
      await vaultCli(
        'write',
        'auth/kubernetes/role/legacy',
        ...bound,
        'token_policies=web,sample-app',
      );
      const app = workload(
        'Deployment',
        agentPod(
          {
            role: 'legacy',
            'agent-inject-secret-db': 'secret/data/shop/db',
            'agent-inject-template-Env':
              '{{- with secret "secret/shop/db" }}\n{{ range $k, $v := .Data.data }}{{ $k | toUpper }}={{ toJSON $v }}\n{{ end }}{{ end -}}\n',
            'agent-inject-file-Env': 'conf/app.env',
            'agent-inject-perms-Env': '0440',
            'agent-inject-template-ca.crt':
              '{{ with secret "secret/data/sample-app" }}{{ .Data.data.greeting }}{{ end }}',
            'agent-requests-cpu': '10m',
            'agent-limits-cpu': '',
          },
          {
            securityContext: {
              runAsUser: 7,
              runAsGroup: 1000,
              seccompProfile: { type: 'RuntimeDefault' },
            },
          },
        ),
      );
      Object.assign(app.spec.template.metadata.labels, INJECTED);
      await deploy(app);
      const [byInjector, files] = await servedFiles();
      assert.equal(byInjector, 'vault-agent-init web vault-agent');
      assert.deepEqual(Object.keys(files), ['ca.crt', 'db', 'conf/app.env']);

      assert.match(
        await reader.types({ page: MOVE, heading: 'See what can move' }),
        /✓ Deployment shop\/web, role legacy/,
      );
      await reader.types({ page: MOVE, heading: 'Move an app' });
      assert.deepEqual(await servedFiles(), ['kubernetes-vault web', files]);
      await reader.types({ page: MOVE, heading: 'Go back' });
      assert.deepEqual(await servedFiles(), [byInjector, files]);
    }),
  );
});

/** The chart with the values of its guides, beside the quick start's Vault. The controllers are of the former release. */
async function install(): Promise<void> {
  await quickStart('up', 'secured');
  ca = await kubectl('get', 'configmap/vault-ca', '-n', APPS, '--output=jsonpath={.data.ca\\.crt}');
  await deleteNamespaces(CONTROLLERS, APPS);
  const values = { ...shownIn('docs/guide/helm.md', 'Install'), ...shownIn(GUIDE), replicas: 2 };
  values.vault.auth.kubernetes.audience = 'vault';
  values.injection.env = { SECRETS_REFRESH: '2s' };
  await vaultCliWith(POLICY, 'policy', 'write', 'web', '-');
  const mints = 'path "auth/approle/role/+/secret-id*" { capabilities = ["update"] }';
  await vaultCliWith(mints, 'policy', 'write', 'kubernetes-vault', '-');
  await vaultCli('write', 'auth/approle/role/web', 'token_policies=web', 'token_period=1h');
  values.authorization.rules[0].roleIds.web = await vaultCli(
    'read',
    '-field=role_id',
    'auth/approle/role/web/role-id',
  );
  const secret = { user: 'shop', password: PASSWORD, motto: "it's", empty: '' };
  await vaultCliWith(JSON.stringify(secret), 'kv', 'put', 'secret/shop/db', '-');

  const path = inState('former');
  cpSync(await formerDist(), path, { recursive: true });
  chmodSync(path, 0o755);
  const former = {
    extraVolumes: [{ name: 'former', hostPath: { path } }],
    extraVolumeMounts: [{ name: 'former', mountPath: '/app' }],
  };
  reader.writes('former.yaml', stringify(former));
  reader.writes('values.yaml', stringify(values));
  reader.writes('ca.crt', ca);
  await reader.typed(`
    for namespace in shop ${CONTROLLERS}; do
      kubectl create namespace $namespace
      kubectl -n $namespace create configmap vault-ca --from-file=ca.crt
    done
    kubectl label namespace shop pod-security.kubernetes.io/enforce=restricted
    ${UPGRADE} -f former.yaml`);
}

/** The first YAML of a page or section. */
function shownIn(page: string, heading?: string): KubeObject {
  return parse(blocksIn(passage(heading ? { page, heading } : { page }), 'yaml')[0] ?? '');
}

function manifestOf(deployment: KubeObject, more: object = {}): string {
  deployment.spec.template.spec.containers = [{ ...APP, ...more }];
  return stringify(deployment);
}

async function deploy(deployment: KubeObject, more: object = {}): Promise<void> {
  await kubectlWith(manifestOf(deployment, more), 'apply', '--filename=-');
}

/** The Deployment's only pod, once its first init container and its app have restarted so many times. */
async function readyPod(restarts = '0 0'): Promise<PodSeen> {
  await kubectl('rollout', 'status', SHOP, 'deployment/web', '--timeout=2m');
  return await eventually(`the pod is ready after the restarts ${restarts}`, async () => {
    const [pod, other] = await podsOf('shop', 'app=web');
    const statuses = [pod?.status.initContainerStatuses, pod?.status.containerStatuses];
    const counts = statuses.map((list) => list?.[0]?.restartCount).join(' ');
    return pod && !other && isReady(pod) && counts === restarts && pod;
  });
}

async function inApp({ metadata }: PodSeen, expression: string): Promise<KubeObject> {
  const node = ['/usr/bin/node', '--print', `JSON.stringify(${expression})`];
  return JSON.parse(await kubectl('exec', SHOP, metadata.name, '--container=web', '--', ...node));
}

function environmentOf(pod: PodSeen): Promise<KubeObject> {
  return inApp(pod, 'process.env');
}

/** The names of the pod's containers, and the app's files with their content, mode and owner. */
async function servedFiles(): Promise<[string, object]> {
  const pod: KubeObject = await readyPod();
  const names = [...pod.spec.initContainers, ...pod.spec.containers].map(({ name }) => name);
  const files = `Object.fromEntries(['', 'conf/'].flatMap((folder) =>
    fs.readdirSync('/vault/secrets/' + folder).flatMap((name) => {
      const file = '/vault/secrets/' + folder + name, it = fs.statSync(file);
      return it.isFile() ? [[folder + name, [fs.readFileSync(file, 'utf8'), it.mode, it.uid, it.gid]]] : [];
    })))`;
  return [names.join(' '), await inApp(pod, files)];
}

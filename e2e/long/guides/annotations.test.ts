import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { after, afterEach, before, describe, test } from 'node:test';
import { parse } from 'yaml';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { agentPod, ourPod, workload } from '../../../test/support/inject/pods.ts';
import { messageFor } from '../../../test/support/messages.ts';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { importImages } from '../../cluster/import-images.ts';
import { API_SERVER, inState } from '../../cluster/layout.ts';
import { CONTROLLERS, DOCTOR } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { INJECTED, installInjector, removeInjector } from '../../support/injector.ts';
import { buildPeerImages } from '../../support/injector-images.ts';
import { applyObjects, kubectl, kubectlWith } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { logOf } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  environmentOf,
  existingVault,
  guide,
  inApp,
  install,
  manifestOf,
  readyPod,
  SERVING_APP,
  SHOP,
  shownIn,
  uninstall,
} from '../../support/shop.ts';

const FIRST_APP = guide('how-to/named-approles', 'The first app');
const MOVE = 'docs/how-to/from-agent-injector.md';
const PASSWORD = 'two\nlines with "quotes", $(HOME) and \\';

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;

describe('secrets by annotation', { skip: !isOwnCluster() && 'runs programs on the node' }, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      await install(reader);
    }),
  );
  after(async () => {
    await Promise.all([removeInjector(), uninstall(reader)]);
    await vault[Symbol.asyncDispose]();
  });

  test('the guide’s Deployment gets its variable over https', async () => {
    const said = await reader.types(FIRST_APP);
    assert.match(said, /successfully rolled out/);
    const pod = await readyPod();
    await eventually('the app reports its variable', async () =>
      /DB_PASSWORD: +7 characters/.test(await logOf(pod, { container: 'web' })),
    );
    const data = { user: 'shop', password: PASSWORD, motto: "it's", empty: '' };
    await vault.request('POST', 'secret/data/shop/db', { data });
    await deploy(shownIn(FIRST_APP));
    assert.equal((await environmentOf(await readyPod())).DB_PASSWORD, PASSWORD);
  });

  test('a Job ends although it has a sidecar, a StatefulSet gets its file, and a bare pod its token', async () => {
    await kubectl('label', 'namespace/shop', 'pod-security.kubernetes.io/enforce=restricted');
    const needing = (check: string) => ({
      ...SERVING_APP,
      name: 'check',
      command: ['/usr/bin/node', '--eval', check],
    });
    const reading = (file: string) => ({
      initContainers: [needing(`fs.readFileSync('/var/run/secrets/boostport.com/${file}')`)],
      containers: [SERVING_APP],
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
  });

  test('the Events and the doctor say why a pod waits', async () => {
    const mistakes = [
      [
        'no-id',
        { approle: 'other' },
        quoting(
          'deploy/policies/pieces/conflicts.yaml',
          'has no role_id in the namespace',
          / shop: .*/,
          'add it to roleIds',
          / .* pod.boostport.com\/vault-role-id/,
        ),
      ],
      [
        'no-rule',
        { approle: 'other', 'role-id': 'any' },
        messageFor('VaultSecretFailed', 'not-authorized', '"other"'),
      ],
      [
        'quote',
        { env: 'MOTTO = secret/shop/db#motto' },
        messageFor('VaultSecretFailed', 'value-with-quote', 'MOTTO'),
      ],
    ] as const;
    for (const [name, annotations] of mistakes) {
      const pod = ourPod(annotations, { containers: [SERVING_APP] });
      await applyObjects({ ...pod, metadata: { ...pod.metadata, name } });
    }
    for (const [name, , text] of mistakes) {
      await eventually(`${name} has its Event`, async () =>
        text.test(await kubectl('events', SHOP, `--for=pod/${name}`)),
      );
      assert.match(await reader.typed(`! ${DOCTOR} pod shop/${name}`), text);
      await kubectl('delete', SHOP, 'pod', name, '--wait=false');
    }
  });

  test('`inject` serves an app as the guide says', async () => {
    reader.writes('web.yaml', manifestOf(shownIn(FIRST_APP)));
    await reader.types(guide('how-to/older-clusters', 'Take the policies from a file'));
    assert.equal((await environmentOf(await readyPod())).DB_PASSWORD, PASSWORD);
  });

  test('an app moves from the Vault Agent Injector to an AppRole and back, and finds the same files', async () => {
    for (const image of await buildPeerImages(() => mkdtempSync(inState('image-'))))
      await importImages(image);
    await installInjector(vault.caPem ?? '', vault.addr);
    await reader.typed(`vault auth enable kubernetes
      kubectl -n ${CONTROLLERS} create token kubernetes-vault | vault write auth/kubernetes/config \
        token_reviewer_jwt=- kubernetes_host=${API_SERVER} kubernetes_ca_cert=@${inState('pki', 'ca.crt')}
      vault write auth/kubernetes/role/legacy token_policies=web,sample-app \
        bound_service_account_names=default bound_service_account_namespaces='sh*'
      vault policy write sample-app deploy/quick-start/policies/sample-app.hcl
      vault kv put secret/sample-app greeting=hello`);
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
      await reader.types({ page: MOVE, heading: 'Create the AppRoles' }),
      quoting('src/cli/inject/report.ts', /✓ Deployment shop\/web/, ', role', / legacy/),
    );
    await reader.types({ page: MOVE, heading: 'Move an app' });
    assert.deepEqual(await servedFiles(), ['kubernetes-vault web', files]);
    const { rules } = parse(await reader.typed('cat values.yaml')).authorization;
    assert.deepEqual(
      rules.flatMap(({ approles }: KubeObject) => approles),
      ['legacy', 'web'],
    );
    await reader.types({ page: MOVE, heading: 'Roll back' });
    assert.deepEqual(await servedFiles(), [byInjector, files]);
  });
});

async function deploy(deployment: KubeObject): Promise<void> {
  await kubectlWith(manifestOf(deployment), 'apply', '--filename=-');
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

import assert from 'node:assert/strict';
import { createPublicKey } from 'node:crypto';
import { mkdtempSync, readFileSync } from 'node:fs';
import { after, afterEach, before, describe, test } from 'node:test';
import { AGENT_LABEL } from '../../../src/cli/common/admission/policy.ts';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { agentPod, workload } from '../../../test/support/inject/pods.ts';
import { awkwardPods } from '../../../test/support/inject/role-pods.ts';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { importImages } from '../../cluster/import-images.ts';
import { API_SERVER, inState } from '../../cluster/layout.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { INJECTED, installInjector, removeInjector } from '../../support/injector.ts';
import { buildPeerImages } from '../../support/injector-images.ts';
import { applyObjects, kubectl, kubectlJson } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { logOf, type PodSeen, podsOf, readyPods } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  environmentOf,
  existingVault,
  guide,
  IDLE_APP,
  inApp,
  pushImages,
  readyPod,
  SHOP,
  shownIn,
  uninstall,
} from '../../support/shop.ts';

const section = (heading: string) => guide('how-to/from-agent-injector', heading);
const DB = 'secret/data/shop/web/db';
const PASSWORD = `{{ with secret "${DB}" }}{{ .Data.data.password }}{{ end }}`;

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;

describe('apps that keep their role', {
  skip: !isOwnCluster() && 'runs programs on the node',
}, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      await pushImages(reader);
      for (const image of await buildPeerImages(() => mkdtempSync(inState('image-'))))
        await importImages(image);
      await installInjector(vault.caPem ?? '', vault.addr);
      await reader.typed(`kubectl create namespace shop
        kubectl -n shop create serviceaccount web
        kubectl -n shop create secret generic vault-tls --from-file=ca.pem="$VAULT_CACERT"
        kubectl -n shop create configmap templates --from-literal=db.tpl='from a file: ${PASSWORD}'
        kubectl -n shop create serviceaccount reviewer
        kubectl create clusterrolebinding kubernetes-vault-login --clusterrole=system:auth-delegator \
          --serviceaccount=shop:reviewer
        vault auth enable kubernetes
        kubectl -n shop create token reviewer | vault write auth/kubernetes/config \
          token_reviewer_jwt=- kubernetes_host=${API_SERVER} kubernetes_ca_cert=@${inState('pki', 'ca.crt')}
        account="identity.entity.aliases.$(vault read -field=accessor sys/auth/kubernetes).metadata.service_account"
        echo "path \\"secret/data/{{\${account}_namespace}}/{{\${account}_name}}/*\\" { capabilities = [\\"read\\"] }" |
          vault policy write own-folder -
        vault write auth/kubernetes/role/web token_policies=own-folder \
          bound_service_account_names='*' bound_service_account_namespaces=shop
        vault kv put secret/shop/web/db password=swordfish`);
      await reader.types(section('Install without controllers'));
    }),
  );
  after(async () => {
    await Promise.all([removeInjector(), uninstall(reader)]);
    await vault[Symbol.asyncDispose]();
  });

  test('apps with unusual pods and logins get their files, and follow a change', async (t) => {
    await addJwtRole();
    await kubectl('label', 'namespace', 'shop', `${AGENT_LABEL}=enabled`);
    t.after(() => kubectl('label', 'namespace', 'shop', `${AGENT_LABEL}-`));
    const { port, user, subPath } = awkwardPods('web');
    const token = { serviceAccountToken: { path: 'jwt', audience: 'bao' } };
    const jwt = agentPod(
      {
        'auth-type': 'jwt',
        'auth-path': 'auth/jwt',
        'agent-service-account-token-volume-name': 'token',
        'agent-revoke-on-shutdown': 'true',
        'secret-volume-path-db': '/etc/ssl/certs',
        'template-static-secret-render-interval': '1s',
      },
      { volumes: [{ name: 'token', projected: { sources: [token] } }] },
    );
    const wrongCa = agentPod({ 'ca-cert': '/run/secrets/kubernetes.io/serviceaccount/ca.crt' });
    const pods = { port, user, 'sub-path': subPath, jwt, 'wrong-ca': wrongCa };
    await eventually('the policy is in effect', async () => {
      reader.writes('pod.json', JSON.stringify(runnable('trial', port)));
      return /kubernetes-vault/.test(
        await reader.typed(
          'kubectl create -f pod.json --dry-run=server -o jsonpath={.spec.initContainers}',
        ),
      );
    });
    await applyObjects(...Object.entries(pods).map(([name, pod]) => runnable(name, pod)));

    assert.equal(await textIn(await ready('port'), '/vault/secrets/db'), 'swordfish');
    assert.equal(
      await inApp(await ready('user'), "fs.statSync('/vault/secrets/db').uid"),
      1_000_680_000,
    );
    assert.equal(await textIn(await ready('sub-path'), '/etc/app.conf'), 'swordfish');
    const rotating = await ready('jwt');
    for (const password of ['changed', 'swordfish']) {
      await vault.request('POST', DB, { data: { password } });
      await eventually(
        'the file has the new password',
        async () => (await textIn(rotating, '/etc/ssl/certs/db')) === password,
      );
    }
    await eventually("Vault is not accepted with the cluster's CA", async () => {
      const [pod] = await podsOf('shop', 'app=wrong-ca');
      const log = pod && (await logOf(pod, { container: 'kubernetes-vault' }).catch(() => ''));
      return quoting(
        'src/shared/vault/client/http-round-trip.ts',
        'was not issued by a CA that is trusted here',
      ).test(log ?? '');
    });

    const tokens = await tokenCount();
    await kubectl('delete', 'pods', '--all', SHOP);
    assert.equal(await tokenCount(), tokens - 1, 'only the app that asks for it revokes its token');
  });

  test('an app whose policy is templated on its service account moves and comes back, and finds the same files', async () => {
    // From here on, no one can change anything in Vault.
    await vault.request('POST', 'auth/token/revoke-self');
    const pod = agentPod(
      {
        service: vault.addr,
        'auth-path': 'auth/kubernetes',
        'tls-secret': 'vault-tls',
        'ca-cert': '/vault/tls/ca.pem',
        'agent-inject-secret-db': DB,
        'agent-inject-template-Password': PASSWORD,
        'agent-inject-file-Password': 'conf/password',
        'agent-inject-perms-Password': '0440',
        'agent-inject-template-file-app.conf': '/templates/db.tpl',
        'agent-copy-volume-mounts': 'web',
        'secret-volume-path-app.conf': '/etc/shop',
        'agent-requests-cpu': '10m',
        'not-defined': 'ignored',
      },
      {
        serviceAccountName: 'web',
        securityContext: { runAsUser: 7, runAsGroup: 1000 },
        containers: [
          { ...IDLE_APP, volumeMounts: [{ name: 'templates', mountPath: '/templates' }] },
        ],
        volumes: [{ name: 'templates', configMap: { name: 'templates' } }],
      },
    );
    const app = workload('Deployment', pod);
    Object.assign(app.spec.template.metadata.labels, INJECTED);
    await applyObjects(app);
    const [byInjector, files] = await servedFiles();
    assert.equal(byInjector, 'vault-agent-init web vault-agent');
    assert.equal(files['/etc/shop/app.conf'][0], 'from a file: swordfish');
    assert.equal(files['/vault/secrets/conf/password'][0], 'swordfish');

    assert.match(
      await reader.types(section('See what can move')),
      quoting('src/cli/inject/report.ts', /✓ Deployment shop\/web/, ', role', / web/),
    );
    const withAgent = () => reader.types(section('Remove the Injector'));
    assert.match(await withAgent(), /^shop\/web-\S+\n$/);
    await reader.types(section('Move an app'));
    assert.deepEqual(await servedFiles(), ['kubernetes-vault web', files]);
    await eventually('the old pod has terminated', async () => (await withAgent()) === '');
    await reader.types(section('Roll back'));
    assert.deepEqual(await servedFiles(), [byInjector, files]);
  });

  test('an app with vault-role gets a variable without controllers', async () => {
    assert.deepEqual(
      (await kubectlJson<KubeObject>('get', 'pods', `--namespace=${CONTROLLERS}`)).items,
      [],
    );
    const pod = runnable('variables', agentPod());
    Object.assign(pod.metadata, shownIn(section('Get variables')));
    await applyObjects(pod);
    assert.equal((await environmentOf(await ready('variables'))).DB_PASSWORD, 'swordfish');
  });
});

/** The pod with a real app, whose file `db` holds the password. */
function runnable(name: string, { metadata, spec, ...head }: KubeObject): KubeObject {
  const annotations = {
    ...metadata.annotations,
    'vault.hashicorp.com/agent-inject-template-db': PASSWORD,
  };
  return {
    ...head,
    metadata: { ...metadata, name, labels: { app: name }, annotations },
    spec: {
      ...spec,
      serviceAccountName: 'web',
      containers: [{ ...spec.containers[0], ...IDLE_APP }],
    },
  };
}

/** A JWT mount whose role `web` accepts only the audience `bao`. */
async function addJwtRole(): Promise<void> {
  const key = createPublicKey(readFileSync(inState('pki', 'service-accounts.key')));
  reader.writes('cluster.pem', key.export({ type: 'spki', format: 'pem' }).toString());
  await reader.typed(`vault auth enable jwt
    vault write auth/jwt/config jwt_validation_pubkeys=@cluster.pem jwt_supported_algs=RS256,ES256
    echo 'path "${DB}" { capabilities = ["read"] }' | vault policy write db -
    vault write auth/jwt/role/web role_type=jwt user_claim=sub bound_audiences=bao token_policies=db`);
}

async function tokenCount(): Promise<number> {
  return (await vault.request<KubeObject>('LIST', 'auth/token/accessors')).data.keys.length;
}

async function ready(name: string): Promise<PodSeen> {
  const [pod] = await readyPods('shop', `app=${name}`, 1);
  assert.ok(pod);
  return pod;
}

async function textIn(pod: PodSeen, path: string): Promise<string> {
  return String(await inApp(pod, `fs.readFileSync('${path}', 'utf8')`));
}

/** The names of the pod's containers, and everything in the app's two folders, with content, mode and owner. */
async function servedFiles(): Promise<[string, KubeObject]> {
  const pod: KubeObject = await readyPod();
  const names = [...pod.spec.initContainers, ...pod.spec.containers].map(({ name }) => name);
  const files = `Object.fromEntries(['/vault/secrets/', '/etc/shop/'].flatMap((folder) =>
    fs.readdirSync(folder, { recursive: true }).map((name) => {
      const it = fs.lstatSync(folder + name);
      return [folder + name, [it.isFile() && fs.readFileSync(folder + name, 'utf8'), it.mode, it.uid, it.gid]];
    })))`;
  return [names.join(' '), await inApp(pod, files)];
}

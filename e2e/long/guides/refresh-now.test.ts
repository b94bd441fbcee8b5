/** The annotation vault-refresh-at, as the page on leaks uses it. Nothing here would refresh by itself within an hour. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { agentPod, podAskingFor } from '../../../test/support/inject/pods.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { API_SERVER, inState } from '../../cluster/layout.ts';
import { type Enforcer, enforceNetworkPolicies } from '../../cluster/network-policies.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { readyPods } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  existingVault,
  guide,
  IDLE_APP,
  installBySetup,
  SHOP,
  UPGRADE,
  uninstall,
} from '../../support/shop.ts';
import { TeamApp } from '../../support/team-app.ts';

const reader = new Reader();
const web = new TeamApp(reader, 'shop');
const step = (heading: string) => reader.types(guide('how-to/leaked-secret', heading));
afterEach(reportIfFailed);

/** An app that logs when its file has the new value. */
function watching(file: string, more: object = {}): object {
  const script = `setInterval(() => fs.readFileSync('${file}', 'utf8').includes('new-value') && console.log('has the new value'), 100);
    process.on('SIGTERM', process.exit)`;
  return { containers: [{ ...IDLE_APP, command: IDLE_APP.command.with(2, script), ...more }] };
}

const FILE = { secrets: `key = ${web.secret}#key`, refresh: '1h' };
const PODS: Readonly<Record<string, KubeObject>> = {
  open: podAskingFor(FILE, watching('/var/run/secrets/boostport.com/key')),
  closed: podAskingFor(
    { ...FILE, 'refresh-at': 'from a template' },
    watching('/var/run/secrets/boostport.com/key'),
  ),
  reference: podAskingFor(
    { refresh: '1h' },
    {
      volumes: [{ name: 'api', secret: { secretName: 'from-vault.api' } }],
      ...watching('/api/key', { volumeMounts: [{ name: 'api', mountPath: '/api' }] }),
    },
  ),
  injector: agentPod(
    {
      'agent-inject-secret-db': web.secret,
      'template-static-secret-render-interval': '1h',
    },
    watching('/vault/secrets/db'),
  ),
};

describe('refresh now', { skip: !isOwnCluster() && "changes the node's packet filter" }, () => {
  let vault: OpenBao;
  let enforcer: Enforcer;
  before(
    diagnosed(async () => {
      enforcer = await enforceNetworkPolicies();
      vault = await existingVault(reader);
      await installBySetup(reader);
      await reader.typed(`${UPGRADE} --set rollouts.interval=1h,injection.login.mount=kubernetes`);
      await web.prepare();
      // The app with the injector's annotations keeps a role of its own.
      await reader.typed(`kubectl create clusterrolebinding refresh-now --clusterrole=system:auth-delegator --serviceaccount=shop:default
        vault auth enable kubernetes
        vault write auth/kubernetes/config kubernetes_host=${API_SERVER} kubernetes_ca_cert=@${inState('pki', 'ca.crt')}
        echo 'path "secret/data/apps/shop/*" { capabilities = ["read"] }' | vault policy write web -
        vault write auth/kubernetes/role/web token_policies=web \\
          bound_service_account_names=default bound_service_account_namespaces=shop`);
      await kubectl('label', 'namespace/shop', 'pod.boostport.com/vault-agent-annotations=enabled');
      await applyObjects({
        apiVersion: 'networking.k8s.io/v1',
        kind: 'NetworkPolicy',
        metadata: { namespace: 'shop', name: 'closed' },
        spec: { podSelector: { matchLabels: { app: 'closed' } }, policyTypes: ['Ingress'] },
      });
      await enforcer.sync();
      await web.deploy();
      for (const [name, pod] of Object.entries(PODS))
        await applyObjects({ ...pod, metadata: { ...pod.metadata, name, labels: { app: name } } });
      await reader.typed(`helm install secrets deploy/helm/vault-secrets ${SHOP} --wait \\
        --set global.imageRegistry=$REGISTRY,refresh=1h,secrets.api.from=${web.secret}`);
      for (const name of Object.keys(PODS)) await readyPods('shop', `app=${name}`, 1);
      await web.serves('first');
      await web.isRecorded();
      await enforcer.sync();
    }),
  );
  after(async () => {
    await reader.typed(`helm uninstall secrets ${SHOP} --ignore-not-found
      kubectl delete clusterrolebinding refresh-now --ignore-not-found`);
    await uninstall(reader);
    await vault[Symbol.asyncDispose]();
    await enforcer[Symbol.asyncDispose]();
  });

  test('files and a real Secret follow within 5 s, and a rollout starts within 15 s', async (t) => {
    await step('1. Write a new value, and destroy the old ones');
    const startedAt = Date.now();
    await step('2. Tell the pods');
    // On a busy machine, kubectl takes seconds to start, so the times count from its end.
    const annotatedAt = Date.now();
    await web.until('the rollout starts', async () => (await web.generation()) > 1);
    const rolloutMs = Date.now() - annotatedAt;
    t.diagnostic(`rollout: ${rolloutMs} ms`);

    const timeInLog = (target: string, time: RegExp) =>
      eventually(`${target} has the new value`, async () => {
        const log = await kubectl('logs', SHOP, '--timestamps', target);
        const times = log.split('\n').filter((line) => time.test(line));
        return times
          .map((line) => Date.parse(line.split(' ')[0] ?? ''))
          .find((at) => at > startedAt);
      });
    const times = new Map([
      ['writer', await timeInLog('deployment/secrets-writer', /wrote a Secret/)],
    ]);
    for (const name of Object.keys(PODS))
      times.set(name, await timeInLog(name, /has the new value/));
    for (const [name, at] of times) t.diagnostic(`${name}: ${at - annotatedAt} ms`);
    const late = [...times].filter(([, at]) => at - annotatedAt > 5_000).map(([name]) => name);
    assert.deepEqual(rolloutMs > 15_000 ? [...late, 'rollout'] : late, []);

    const value = await kubectl('get', 'secret/api', SHOP, '-o=jsonpath={.data.key}');
    assert.equal(atob(value), 'new-value');
    assert.match(
      await kubectl('logs', SHOP, 'closed', '--container=kubernetes-vault'),
      /vault-refresh-at has changed/,
    );
  });

  test('the rest of the page leaves no pod with the old value', async () => {
    await web.serves('new-value');
    // `status` exits with 1 while there is a problem.
    await eventually('the status shows no problem', () =>
      step('3. See who still has the old value').catch(() => undefined),
    );
    await step('4. Delete the pods that remain');
    await web.serves('new-value');
  });
});

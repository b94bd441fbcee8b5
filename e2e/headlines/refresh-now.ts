/** The annotation vault-refresh-at, as the page on leaks uses it. Nothing here would refresh by itself within an hour. */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { agentPod, podAskingFor } from '../../test/support/inject/pods.ts';
import { API_SERVER, inState } from '../cluster/layout.ts';
import { diagnosed } from '../support/diagnostics.ts';
import { eventually } from '../support/eventually.ts';
import { kubectl } from '../support/kubectl.ts';
import { readyPods } from '../support/pods.ts';
import { guide, IDLE_APP } from '../support/shop.ts';
import { TeamApp } from '../support/team-app.ts';
import type { Team } from './team.ts';

/** An app that logs when its file has the new value. */
function watching(file: string, more: object = {}): object {
  const script = `setInterval(() => fs.readFileSync('${file}', 'utf8').includes('new-value') && console.log('has the new value'), 100);
    process.on('SIGTERM', process.exit)`;
  return { containers: [{ ...IDLE_APP, command: IDLE_APP.command.with(2, script), ...more }] };
}

function podsWith(secret: string): Readonly<Record<string, KubeObject>> {
  const file = { secrets: `key = ${secret}#key`, refresh: '1h' };
  return {
    open: podAskingFor(file, watching('/var/run/secrets/boostport.com/key')),
    closed: podAskingFor(
      { ...file, 'refresh-at': 'from a template' },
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
        'agent-inject-secret-db': secret,
        'template-static-secret-render-interval': '1h',
      },
      watching('/vault/secrets/db'),
    ),
  };
}

export function refreshNow(team: Team): void {
  const { reader, developer, namespace } = team;
  const web = new TeamApp(reader, namespace);
  const pods = podsWith(web.secret);
  const step = (heading: string) => developer.types(guide('how-to/leaked-secret', heading));
  before(
    diagnosed(async () => {
      await web.put('first');
      // The app with the injector's annotations keeps a role of its own.
      await reader.typed(`kubectl create clusterrolebinding refresh-now --clusterrole=system:auth-delegator --serviceaccount=shop:default
        vault auth enable kubernetes
        vault write auth/kubernetes/config kubernetes_host=${API_SERVER} kubernetes_ca_cert=@${inState('pki', 'ca.crt')}
        echo 'path "secret/data/apps/shop/*" { capabilities = ["read"] }' | vault policy write web -
        vault write auth/kubernetes/role/web token_policies=web \\
          bound_service_account_names=default bound_service_account_namespaces=shop`);
      await kubectl(
        'label',
        `namespace/${namespace}`,
        'pod.boostport.com/vault-agent-annotations=enabled',
      );
      await team.apply({
        apiVersion: 'networking.k8s.io/v1',
        kind: 'NetworkPolicy',
        metadata: { name: 'closed' },
        spec: { podSelector: { matchLabels: { app: 'closed' } }, policyTypes: ['Ingress'] },
      });
      await team.installation.enforcer.sync();
      await web.deploy();
      for (const [name, pod] of Object.entries(pods))
        await team.apply({ ...pod, metadata: { ...pod.metadata, name, labels: { app: name } } });
      await reader.typed(`helm install secrets deploy/helm/vault-secrets -n shop --wait \\
        --set global.imageRegistry=$REGISTRY,imagePullSecrets[0].name=registry,refresh=1h,secrets.api.from=${web.secret}`);
      for (const name of Object.keys(pods)) await readyPods(namespace, `app=${name}`, 1);
      await web.serves('first');
      await web.isRecorded();
      await team.installation.enforcer.sync();
    }),
  );
  after(() => kubectl('delete', 'clusterrolebinding/refresh-now', '--ignore-not-found'));

  test('files and a real Secret follow within 5 s, and a rollout starts within 15 s', async (t) => {
    await step('1. Write a new value, and destroy the old ones');
    const startedAt = Date.now();
    await step("3. Refresh the pods' secrets");
    // On a busy machine, kubectl takes seconds to start, so the times count from its end.
    const annotatedAt = Date.now();
    await web.until('the rollout starts', async () => (await web.generation()) > 1);
    const rolloutMs = Date.now() - annotatedAt;
    t.diagnostic(`rollout: ${rolloutMs} ms`);

    const timeInLog = (target: string, time: RegExp) =>
      eventually(`${target} has the new value`, async () => {
        const log = await team.kubectl('logs', '--timestamps', target);
        const times = log.split('\n').filter((line) => time.test(line));
        return times
          .map((line) => Date.parse(line.split(' ')[0] ?? ''))
          .find((at) => at > startedAt);
      });
    const times = new Map([
      ['writer', await timeInLog('deployment/secrets-writer', /wrote a Secret/)],
    ]);
    for (const name of Object.keys(pods))
      times.set(name, await timeInLog(name, /has the new value/));
    for (const [name, at] of times) t.diagnostic(`${name}: ${at - annotatedAt} ms`);
    const late = [...times].filter(([, at]) => at - annotatedAt > 5_000).map(([name]) => name);
    assert.deepEqual(rolloutMs > 15_000 ? [...late, 'rollout'] : late, []);

    assert.equal(await team.valueIn('api', 'key'), 'new-value');
    assert.match(
      await team.kubectl('logs', 'closed', '--container=kubernetes-vault'),
      /vault-refresh-at has changed/,
    );
  });

  test('the rest of the page leaves no pod with the old value', async () => {
    await web.serves('new-value');
    const users = await step('4. See who still has the old value');
    assert.match(users, /Deployment\/web .* by a rollout .* 2$/m);
    for (const name of [...Object.keys(pods), 'secrets-writer'])
      assert.match(users, new RegExp(`/${name} .* in place `));
    await step('5. Delete the pods that remain');
    await web.serves('new-value');
  });
}

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from 'yaml';
import { checkSecrets } from '../../../src/pod/secrets/plan/check.ts';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { blocksIn } from '../../support/docs/markdown.ts';
import { envOf, injected, policyWith, prepareInitContainer } from '../../support/inject/inject.ts';
import { LOGINS } from '../../support/inject/pods.ts';
import { variablesFromFiles } from '../../support/kubelet/app-variables.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { aPod } from '../../support/secrets/started-pod.ts';

const read = (name: string) =>
  readFileSync(new URL(`../../../docs/${name}.md`, import.meta.url), 'utf8');
const page = read('how-to/charts');
const operators = read('how-to/from-external-secrets');

const AS_SECRET = 'pod.boostport.com/vault-as-secret';
const policy = policyWith({ ...LOGINS, fromVault: 'secret/apps/{namespace}' });
const folder = new ScratchFolder('from-vault-guide');

/** Parses the YAML block of the guide that begins with this text. */
function shown(start: string): KubeObject {
  return parse(blocksIn(page, 'yaml').find((block) => block.startsWith(start)) ?? '');
}

/** A pod template whose container has these variables from keys of the Secret `orders-db`. */
function usingOrdersDb(annotations: object, keys: Record<string, string>): KubeObject {
  const env = Object.entries(keys).map(([name, key]) => ({
    name,
    valueFrom: { secretKeyRef: { name: 'orders-db', key } },
  }));
  return { metadata: { annotations }, spec: { containers: [{ name: 'web', env }] } };
}

/** Applies the admission policy to a pod template in the namespace `shop`. Fails if the policy warns of anything. */
function admit({ metadata, spec }: KubeObject): Promise<KubeObject> {
  const labels = { 'pod-template-hash': '5f6c8d7b' };
  const named = { labels, ...metadata, name: 'web', namespace: 'shop' };
  return injected(policy, { kind: 'Pod', metadata: named, spec });
}

/** Runs our container for a pod template, and returns what its first container gets. */
async function serve(template: KubeObject) {
  const { metadata, spec } = await admit(template);
  const { SECRET_REFERENCES = '' } = envOf(spec.initContainers[0]);
  const volumes: string[] = (template.spec.volumes ?? []).map(({ name }: KubeObject) => name);
  const environment = { POD_NAMESPACE: 'shop', SECRET_REFERENCES };
  const asSecret = metadata.annotations[AS_SECRET];
  using rig = await aPod({ asSecret, volumes, environment }, {}, ({ kv }) => {
    kv.set('apps/shop/db', { 'postgres-password': 'for-admin', password: 'for-app' });
  });
  assert.ok(rig.pod.isReady, rig.log());
  return variablesFromFiles(spec.containers[0], (name) => rig.pod.path(`volumes/${name}`));
}

/** Returns what `kubernetes-vault-init check` says about a pod template, after the policy has changed it. */
async function check(template: KubeObject): Promise<string> {
  const pod = await admit(template);
  const { text, isGood } = checkSecrets(prepareInitContainer(pod, folder.file('annotations')));
  assert.ok(isGood, text);
  return text;
}

const values = shown('# db-values.yaml');
const { env } = shown('env:');

test('S47 the app of the guide gets the key that it names, and no other', async () => {
  assert.match(page, /^vault kv put secret\/apps\/shop\/db password=/m);
  const web = { metadata: {}, spec: { containers: [{ name: 'web', env }] } };
  assert.deepEqual(await serve(web), { DB_PASSWORD: 'for-app' });
});

test('the values of the chart name the same Secret', () => {
  const { secretKeyRef } = env[0].valueFrom;
  assert.equal(values.auth.existingSecret, secretKeyRef.name);
});

test('S47 the examples with vault-as-secret get their variables', async () => {
  const { podAnnotations } = shown('podAnnotations:');
  const keys = { DB_USER: 'username', DB_PASSWORD: 'password' };
  assert.deepEqual(await serve(usingOrdersDb(podAnnotations, keys)), {
    DB_USER: 'user-1',
    DB_PASSWORD: 'password-of-user-1',
  });
  const url =
    'orders-db/url = {{ with secret "database/creds/shop.orders" }}postgresql://{{ .Data.username }}:{{ .Data.password | urlquery }}@db-postgresql/shop{{ end }}';
  const withTemplate = { ...podAnnotations, [AS_SECRET]: url };
  assert.deepEqual(await serve(usingOrdersDb(withTemplate, { DATABASE_URL: 'url' })), {
    DATABASE_URL: 'postgresql://user-1:password-of-user-1@db-postgresql/shop',
  });
});

test('a certificate in a virtual Secret requires the permission to issue it, and no other', async () => {
  const lines = ['tls.crt = PATH#full_chain', 'tls.key = PATH#private_key'].map(
    (line) => `web-tls/${line.replace('PATH', 'pki/issue/shop.web')} common_name=web.shop.svc`,
  );
  const text = await check({
    metadata: { annotations: { [AS_SECRET]: lines.join('\n') } },
    spec: {
      containers: [{ name: 'web', volumeMounts: [{ name: 'tls', mountPath: '/etc/tls' }] }],
      volumes: [{ name: 'tls', secret: { secretName: 'web-tls' } }],
    },
  });
  assert.deepEqual(text.match(/path ".*/g), [
    'path "pki/issue/shop.web" { capabilities = ["update"] }',
  ]);
});

test('every line in the tables of both guides defines a Secret that a volume can mount', async () => {
  const lines = [...`${page}${operators}`.matchAll(/^\|.*`([a-z]+\/\S* (?:\[.*\] )?= .*?)` \|/gm)];
  assert.ok(lines.length > 6);
  for (const [, line = ''] of lines) {
    const secret = { secretName: line.split('/', 1)[0] };
    const containers = [{ name: 'web', volumeMounts: [{ name: 'files', mountPath: '/files' }] }];
    const text = await check({
      metadata: { annotations: { [AS_SECRET]: line.replaceAll('\\|', '|') } },
      spec: { containers, volumes: [{ name: 'files', secret }] },
    });
    assert.match(text, /path "/, line);
  }
});

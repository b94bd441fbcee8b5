/** What `apply` tries before and after Helm, and how it recovers. Each test begins with what the one before has left. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Applier } from '../support/chart/applying.ts';
import { type Doctor, failed, findings } from '../support/chart/doctors-kubelet.ts';
import type { KubeObject } from '../support/chart/rendered-chart.ts';
import { shared } from '../support/installation/shared.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { startOpenBao } from '../support/real/openbao.ts';
import { findBinary } from '../support/real/process/binaries.ts';
import { kvOn } from '../support/setup.ts';
import { until } from '../support/until.ts';

const [plane, vault] = await Promise.all([shared(startControlPlane()), shared(startOpenBao())]);
await kvOn(vault);

const NAME = 'kubernetes-vault';
const POLICY = `/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies/${NAME}`;
const LEASE = '/apis/coordination.k8s.io/v1/namespaces/default/leases/kubernetes-vault-apply';
const accessFor = (host: string) => `cluster: prod\npod-vault-addr: http://${host}:8200\n`;
const user = new Applier(vault, plane, accessFor('typo'));

/** No Vault is at the host `typo`, and the one at `stranger` doesn't know this cluster. */
const byAddress: Doctor = (_, config) => {
  if (config['kubernetes-vault.yml']?.includes('typo')) return findings(failed('vault.reachable'));
  return config['kubernetes-vault.yml']?.includes('stranger')
    ? findings(failed('vault.token'))
    : findings();
};
user.doctor = byAddress;

const get = (path: string) => plane.request<KubeObject>('GET', path);
const addressOfPods = async () =>
  /VAULT_ADDR\W+http:..(\w+)/.exec(JSON.stringify(await get(POLICY)))?.[1];
const statuses = async () =>
  JSON.parse(await user.types(`helm history ${NAME} -n ${NAME} -o json`)).map(
    ({ status }: KubeObject) => status,
  );

/** No kubelet completes the deletion of a pod. */
async function leftovers(): Promise<string[]> {
  const kinds = 'leases,pods,configmaps,serviceaccounts,networkpolicies';
  const { items } = JSON.parse(await user.types(`kubectl get ${kinds} -A -o json`));
  return items
    .filter(
      ({ metadata }: KubeObject) =>
        /-apply$|-doctor/.test(metadata.name) && !metadata.deletionTimestamp,
    )
    .map(({ kind }: KubeObject) => kind);
}

test('a mistyped address stops the first installation before Vault changes', async () => {
  const { code, output } = await user.applies();
  assert.equal(code, 1);
  assert.match(
    output,
    /cannot use Vault:\n {2}vault.reachable: it is broken\nCheck pod-vault-addr/,
  );
  assert.doesNotMatch(JSON.stringify(await vault.request('GET', 'sys/auth')), /prod-/);
  assert.deepEqual(await leftovers(), []);
});

test('a second run waits for the first, and finishes the installation after the first is killed', async () => {
  user.folder.write('access.yaml', accessFor('vault'));
  // This Helm waits for controllers that never start.
  user.folder.write('instead', `echo $PPID $$ >pids; exec '${findBinary('helm')}' "$@"`);
  const first = user.applies();
  await until('Helm waits', () => get(POLICY), 120_000);
  const { spec } = await get(LEASE);

  const colleague = new Applier(vault, plane, accessFor('vault'));
  const second = colleague.types(
    'kubernetes-vault apply -f access.yaml --yes >log 2>&1 || true; cat log',
  );
  await until('the second run waits', () => colleague.types('grep "waiting for the run on" log'));
  assert.equal((await get(LEASE)).spec.holderIdentity, spec.holderIdentity);
  await user.types('kill -KILL $(cat pids); rm instead');

  assert.equal((await first).code, 137);
  const output = await second;
  assert.match(output, /is ready in the cluster prod/);
  assert.ok(output.split('\n').length <= 24, output);
  assert.deepEqual(await statuses(), ['superseded', 'deployed']);
  assert.deepEqual(await leftovers(), []);
});

test('a run that has lost its lock while the question waited changes nothing', async () => {
  const output = await user.types(`mkfifo answer
    kubernetes-vault apply -f access.yaml 2>&1 <answer | {
      exec 3>answer
      while read -r line; do case $line in Will*) break ;; esac; done
      kubectl delete lease kubernetes-vault-apply; echo y >&3; cat
    }`);
  assert.match(output, /another run has started since/);
  assert.equal((await statuses()).length, 2);
});

test('neither a mistyped address nor that of another Vault reaches the pods, but a working one does', async () => {
  const moveTo = (host: string) => {
    user.folder.write('access.yaml', accessFor(host));
    return user.applies('--yes --as-given=vault');
  };
  assert.match((await moveTo('typo')).output, /vault.reachable.*\nNothing was changed.\n1\n$/s);
  assert.match((await moveTo('stranger')).output, /vault.token.*Helm was not run.*\n1\n$/s);
  assert.equal(await addressOfPods(), 'vault');
  assert.equal((await statuses()).length, 2);

  const { output } = await moveTo('moved');
  assert.match(output, /Running pods keep using Vault at http:..vault:8200.* is ready/s);
  await user.types(
    /kubectl -n NAMESPACE .*/.exec(output)?.[0].replace('NAMESPACE', NAME) ?? 'false',
  );
  assert.equal(await addressOfPods(), 'moved');
});

test("a mistyped address that only the apps get doesn't reach them either", async () => {
  user.folder.write('values.own.yaml', 'injection: { env: { VAULT_ADDR: "http://typo:8200" } }\n');
  const { output } = await user.applies();
  assert.match(output, /vault.reachable.*from injection.env.VAULT_ADDR.*Nothing was changed/s);
  assert.equal(await addressOfPods(), 'moved');
});

test("the trial has the controllers' labels and identity, and a missing image ends it", async () => {
  const seen = Promise.withResolvers<KubeObject>();
  user.doctor = (pod) => {
    seen.resolve(pod);
    return { waiting: { reason: 'ImagePullBackOff', message: 'no such image' } };
  };
  user.folder.write(
    'values.own.yaml',
    'podLabels: { mesh: "off" }\nextraEnv: [{ name: HTTPS_PROXY, value: proxy }]\n',
  );
  const { output } = await user.applies();
  assert.match(output, /no such image\n.*push the images.*\nNothing was changed/);
  assert.partialDeepStrictEqual(await seen.promise, {
    metadata: { labels: { mesh: 'off', 'app.kubernetes.io/name': 'kubernetes-vault-doctor' } },
    spec: { serviceAccountName: NAME },
  });
});

test('a check that the doctor has skipped is named instead of "ready", and an app\'s error fails nothing', async () => {
  user.folder.write('values.own.yaml', 'injection: { login: { mount: k8s, type: kubernetes } }\n');
  user.doctor = () =>
    findings(
      { check: 'kubernetes.election', result: 'warning', reason: 'none runs', remedy: 'start one' },
      { check: 'namespace-roles.rights', result: 'skipped', reason: 'Vault was too slow' },
      { check: 'pods.waiting', result: 'warning', reason: 'a secret is missing', remedy: 'add it' },
    );
  const { code, output } = await user.applies();
  user.doctor = byAddress;
  assert.equal(code, 0, output);
  assert.match(
    output,
    /a secret is missing.*has not seen:\n.*leader: none runs\n.*create a role and a credential: Vault was too slow/s,
  );
  assert.doesNotMatch(output, /is ready/);
});

test('another login mount is refused with the workloads that use the old one', async () => {
  const pod = {
    metadata: {
      generateName: 'db-',
      annotations: { 'pod.boostport.com/vault-role': 'db' },
      ownerReferences: [
        { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'db', uid: '1', controller: true },
      ],
    },
    spec: { serviceAccountName: 'db', containers: [{ name: 'db', image: 'db' }] },
  };
  await until(
    'the policy serves the pod',
    async () =>
      (await plane.request<KubeObject>('POST', '/api/v1/namespaces/default/pods', pod)).spec
        .initContainers,
  );
  user.folder.write(
    'values.own.yaml',
    'injection: { login: { mount: other, type: kubernetes } }\n',
  );
  const { output } = await user.applies('--dry-run');
  assert.match(
    output,
    /from k8s to other.*\n {2}default: statefulset\/db\n.*\n.*--as-given=settings\n/,
  );
  await user.types('kubectl delete pods --all');
  assert.equal((await user.applies('--dry-run')).code, 0);
});

test('a release that lacks what the access file decides is not ready', async () => {
  user.folder.write(
    'instead',
    `rm instead; for word; do [ $word = --wait ] || words+=($word); done; exec helm "\${words[@]}" --set vault.addr=http://other`,
  );
  const { code, output } = await user.applies();
  assert.equal(code, 1);
  assert.match(output, /differ from what the access file decides: vault.addr\n/);
});

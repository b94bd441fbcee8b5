import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { after, afterEach, before, test } from 'node:test';
import { quoting } from '../../../test/support/quoting.ts';
import { holdProgram, releaseProgram } from '../../cluster/control.ts';
import { freeze } from '../../cluster/harm.ts';
import { OPENBAO } from '../../cluster/node-images.ts';
import { APPS, eventsOf, readyApps, tokensWork } from '../../support/apps.ts';
import { CONTROLLERS, killLeader } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { imageOf } from '../../support/images.ts';
import { kubectl, kubectlWith } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import {
  type ContainerStatus,
  isReady,
  logOf,
  type PodSeen,
  podsOf,
  runIn,
} from '../../support/pods.ts';
import { quickStart, quickStartWithOverlay } from '../../support/quick-start.ts';
import { deletePodByForce, restart, scale } from '../../support/users.ts';
import { vaultCli, vaultCliWith } from '../../support/vault-cli.ts';

const EXAMPLES = join(import.meta.dirname, '../../../deploy/examples');
const FOLDER = '/var/run/secrets/boostport.com/';
const GREETING = `console.log(require('node:fs').readFileSync('${FOLDER}greeting', 'utf8'))`;
const ROLE = 'auth/approle/role/sample-app';
/** Seconds. The kubelet takes two to report the accessor, and more on a busy node. */
const PERIOD = 8;

before(diagnosed(() => quickStartWithOverlay()));
afterEach(reportIfFailed);
after(() => quickStart('down'));

test('S8 a native sidecar renews the token, gets a new one before it ends, and revokes it when the pod ends', async () => {
  await tokens({ ttl: '6s', maxTtl: '18s' });
  await applyExample('native-sidecar.yaml');
  const pod = await readyPod('renewed-app');
  const first = await inTokenFile(pod, 'accessor');
  await eventually('the token was renewed past its TTL', () => renewals(pod, 'vault-token', 3));
  assert.equal(await inTokenFile(pod, 'accessor'), first);
  const again = await eventually('its sidecar runs again, and is ready', async () => {
    const [one] = await podsOf(APPS, 'app=renewed-app');
    return one && (sidecarOf(one)?.restartCount ?? 0) > 0 && isReady(one) ? one : undefined;
  });
  assert.equal(again.metadata.uid, pod.metadata.uid);
  assert.equal(sidecarOf(again)?.lastState?.terminated?.exitCode, 3);
  assert.notEqual(await inTokenFile(again, 'accessor'), first);
  assert.deepEqual(await eventsOf(pod, 'VaultSecretFailed'), []);
  await tokens({ ttl: '20m' });
  await restart(APPS, 'deployment/renewed-app');
  const lasting = await inTokenFile(await readyPod('renewed-app'), 'accessor');
  await vaultCli('token', 'lookup', '-accessor', lasting);
  await scale(APPS, 'deployment/renewed-app', 0);
  await eventually('Vault knows no such token any more', () =>
    vaultCli('token', 'lookup', '-accessor', lasting).then(
      () => false,
      (error: Error) => /invalid accessor|403|bad token/i.test(error.message),
    ),
  );
});

test('Vault Agent renews the token from the init container, and reads the app’s secret with it', async () => {
  await tokens({ ttl: '6s' });
  await applyExample('vault-agent.yaml');
  const pod = await readyPod('agent-app');
  await eventually('the token was renewed past its TTL', async () => {
    const said = await logOf(pod, { container: 'agent' });
    return said.split('renewed auth token').length > 4;
  });
  assert.equal(await runIn(pod, GREETING), 'hello');
});

test('an app finds its secret in a file', async () => {
  await tokens({ ttl: '20m' });
  await applyExample('secrets-as-files.yaml');
  const pod = await readyPod('app-with-files');
  assert.equal(await runIn(pod, GREETING), 'hello');
  assert.match(
    await logOf(pod, { container: 'app-with-files' }),
    quoting('src/pod/sample/describe-credential.ts', /^/, 'Found files with secrets'),
  );
});

test('the app stays in service while Vault is unavailable for longer than the token lives, and then gets another token', {
  skip: !isOwnCluster() && 'stops a container on the node',
}, async () => {
  await tokens({ ttl: '6s' });
  await restart(APPS, 'deployment/app-with-files');
  const pod = await readyPod('app-with-files');
  const [vault] = await podsOf('vault', 'app=vault');
  {
    await using _outage = await freeze('vault', vault?.metadata.name ?? '', 'vault');
    await eventually('the token has expired', async () =>
      quoting('src/pod/credential/renewal.ts', 'the token has expired').test(
        await logOf(pod, { container: 'vault-secrets' }),
      ),
    );
    assert.equal(await readiness(pod), 200);
    const [now] = await podsOf(APPS, 'app=app-with-files');
    assert.ok(now && isReady(now));
  }
  await eventually('its sidecar has another token', async () => {
    const [now] = await podsOf(APPS, 'app=app-with-files');
    return now && (now.status.initContainerStatuses?.[0]?.restartCount ?? 0) > 0 && isReady(now);
  });
});

test('a secret that the policy denies is named in an Event within 5 s, with the line to add', async () => {
  await tokens({ ttl: '20m' });
  const denied = 'secret/data/not-for-this-app';
  await applyExample('secrets-as-files.yaml', ['secret/data/sample-app#greeting', denied]);
  const ended = await eventually('the init container ends', async () => {
    const pods = await podsOf(APPS, 'app=app-with-files');
    return pods.find(
      ({ status }) => status.initContainerStatuses?.[0]?.lastState?.terminated?.exitCode === 1,
    );
  });
  const line = `path "${denied}" { capabilities = ["read"] }`;
  const named = async () =>
    (await eventsOf(ended, 'VaultSecretFailed')).some((it) => it.includes(line));
  await eventually('an Event has the line', named, 5_000);
  const doctor = ['kubernetes-vault', 'doctor', 'pod', `${APPS}/${ended.metadata.name}`];
  const where = [`--namespace=${CONTROLLERS}`, 'deployment/kubernetes-vault'];
  const said = await kubectl('exec', ...where, '--', ...doctor).catch(String);
  assert.ok(said.includes(denied), said);
});

test('with keepAlive, a token lives as long as its pod, even if leaders are killed and the node is lost', {
  skip: !isOwnCluster() && 'kills programs of the node',
}, async () => {
  await Promise.all([switchOnKeepAlive(), scale(APPS, 'deployment/sample-app', 0)]);
  await vaultCli('write', ROLE, `token_period=${PERIOD}s`);
  await scale(APPS, 'deployment/sample-app', 2);
  const pods = await readyApps(2);
  const [deleted, lost] = await Promise.all(pods.map(tokenOf));
  assert.ok(deleted && lost);
  await deleted.outlives(2);
  await killLeader();
  await Promise.all([deleted.outlives(10), lost.outlives(10), tokensWork(pods)]);
  // From here on, only a revocation can end the tokens in time.
  await vaultCli('write', ROLE, 'token_period=1h');
  await Promise.all([deleted.renew(), lost.renew()]);
  await kubectl('delete', 'pod', `--namespace=${APPS}`, deleted.pod);
  await eventually('the token of the deleted pod is gone', deleted.isGone, 5_000);
  using node = new DisposableStack();
  holdProgram('kubelet');
  node.defer(() => releaseProgram('kubelet'));
  await kubectl('delete', 'pod', `--namespace=${APPS}`, lost.pod, '--wait=false');
  assert.equal(await lost.isGone(), false);
  await killLeader(() => deletePodByForce(APPS, lost.pod));
  await eventually('the token of the lost pod is gone', lost.isGone, 15_000);
});

async function switchOnKeepAlive(): Promise<void> {
  const read = (file: string) => readFileSync(join(EXAMPLES, '../quick-start', file), 'utf8');
  const policy = read('policies/controller.hcl') + read('policies/keep-alive.hcl');
  await vaultCliWith(policy, 'policy', 'write', 'kubernetes-vault', '-');
  const where = `--namespace=${CONTROLLERS}`;
  const [name = ''] =
    /\S+-config\S*/.exec(await kubectl('get', 'configmaps', where, '--output=name')) ?? [];
  const config = `${read('kubernetes-vault.yml')}tokens: { keepAlive: true }\n`;
  const patch = JSON.stringify({ data: { 'kubernetes-vault.yml': config } });
  await kubectl('patch', name, where, `--patch=${patch}`);
  await kubectl('delete', 'pods', where, `--selector=app=${CONTROLLERS}`);
}

/** Looks up the pod's token without `kubectl exec`, which needs the kubelet. */
async function tokenOf(pod: PodSeen) {
  const [vault] = await podsOf('vault', 'app=vault');
  const headers = { 'x-vault-token': await inTokenFile(pod, 'clientToken') };
  const ask = (verb: string) =>
    fetch(`http://${vault?.status.podIP}:8200/v1/auth/token/${verb}-self`, {
      method: verb === 'lookup' ? 'GET' : 'POST',
      headers,
    });
  return {
    pod: pod.metadata.name,
    renew: async () => assert.equal((await ask('renew')).status, 200),
    isGone: async () => (await ask('lookup')).status === 403,
    outlives: (periods: number) =>
      eventually(
        `the token is valid after ${periods} periods`,
        async () => {
          const { data } = JSON.parse(await (await ask('lookup')).text());
          return Date.now() - Date.parse(data.issue_time) > periods * PERIOD * 1_000;
        },
        120_000,
      ),
  };
}

/** The sidecar's answer to the kubelet's probes. */
async function readiness({ status }: PodSeen): Promise<number | undefined> {
  const request = get(`https://${status.podIP}:50000/readyz`, { rejectUnauthorized: false });
  const [response] = await once(request, 'response');
  response.resume();
  return response.statusCode;
}

/** The TTL of the role's new tokens. The quick start gives them a period, which never ends. */
async function tokens({ ttl, maxTtl = '0' }: { readonly ttl: string; readonly maxTtl?: string }) {
  const settings = [`token_ttl=${ttl}`, `token_max_ttl=${maxTtl}`, 'token_period=0'];
  await vaultCli('write', ROLE, ...settings);
}

/** A manifest from the examples, with the image names of this cluster. */
async function applyExample(file: string, [from, to] = ['', '']): Promise<void> {
  const text = readFileSync(join(EXAMPLES, file), 'utf8')
    .replace(from, to)
    .replaceAll(
      /image: (kubernetes-vault-[a-z-]+):\S+/g,
      (_, name: string) => `image: ${imageOf(name)}`,
    )
    .replaceAll(/image: openbao\/openbao:\S+/g, `image: ${OPENBAO}`);
  await kubectlWith(text, 'apply', '--filename=-');
}

async function readyPod(app: string): Promise<PodSeen> {
  const [pod] = await readyApps(1, `app=${app}`);
  assert.ok(pod);
  return pod;
}

function sidecarOf({ status }: PodSeen): ContainerStatus | undefined {
  return status.initContainerStatuses?.find(({ name }) => name === 'vault-token');
}

async function renewals(pod: PodSeen, container: string, atLeast: number): Promise<boolean> {
  const said = await logOf(pod, { container });
  return (
    said.split(quoting('src/pod/credential/renewal.ts', /"msg":"/, 'renewed the token')).length >
    atLeast
  );
}

function inTokenFile(pod: PodSeen, key: 'accessor' | 'clientToken'): Promise<string> {
  return runIn(pod, `console.log(JSON.parse(fs.readFileSync('${FOLDER}vault-token')).${key})`);
}

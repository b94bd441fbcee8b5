/** What an app's team can do with the ClusterRole `edit` in its namespace, and what it is told about the rest. */
import assert from 'node:assert/strict';
import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ServedSecrets } from '../../src/controller/freshness/writers/served-secrets.ts';
import { systemClock } from '../../src/shared/base/clock.ts';
import { WHOM_TO_ASK } from '../../src/shared/base/whom-to-ask.ts';
import { findCredentials } from '../../src/shared/kube/api/credentials.ts';
import { createKubeClient } from '../../src/shared/kube/api/kube-client.ts';
import { EventRecorder } from '../../src/shared/kube/events/recorder.ts';
import { SECTIONS } from '../../tools/messages/sections.ts';
import { helmOn } from '../support/chart/chart-cluster.ts';
import { CHART, helm } from '../support/chart/helm.ts';
import { RELEASE } from '../support/chart/rendered-chart.ts';
import { execute } from '../support/execute.ts';
import { podAskingFor, workload } from '../support/inject/pods.ts';
import { builtProgram } from '../support/installation/programs.ts';
import { shared } from '../support/installation/shared.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { createAll } from '../support/real/kube-objects.ts';
import { findBinary } from '../support/real/process/binaries.ts';
import { ScratchFolder } from '../support/real/scratch-folder.ts';
import { teamMember } from '../support/real/team-member.ts';
import { recordedLog } from '../support/telemetry/recorded-log.ts';
import { until } from '../support/until.ts';

const kube = await shared(startControlPlane());
const home = new ScratchFolder('edit-rights');
symlinkSync(findBinary('kubectl'), home.file('kubectl'));
await kube.request('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } });
const developer = await teamMember(kube, 'shop', 'edit');
await typed('kubectl config set-context --current --namespace=shop');

/** Returns all output, with the exit code as its last line. */
async function typed(command: string, user = developer): Promise<string> {
  const ours = `kubernetes-vault() { '${process.execPath}' '${builtProgram('kubernetes-vault')}' "$@"; }`;
  const env = { ...user, HOME: home.path, PATH: `${home.path}:/usr/bin:/bin` };
  const script = `exec 2>&1\n${ours}\n${command}\necho "exit $?"`;
  return (await execute('bash', ['--norc', '-c', script], { env, cwd: home.path })).stdout;
}

async function runningPod(name: string, labels = {}): Promise<void> {
  const pods = '/api/v1/namespaces/shop/pods';
  await kube.request('POST', pods, { ...podAskingFor({}), metadata: { name, labels } });
  await kube.request('PATCH', `${pods}/${name}/status`, { status: { phase: 'Running' } });
}

test('status and doctor pod name the missing right, and a command that works without it', async () => {
  await runningPod('web');
  for (const [command, right] of [
    ['status', /don't have permission to list pods.*exit 1/s],
    ['status --namespace kubernetes-vault', /don't have permission to list pods.*exit 1/s],
    ['doctor pod shop/web', /pods\/exec.*exit 2/s],
  ] as const) {
    const printed = await typed(`kubernetes-vault --context c ${command}`);
    assert.match(printed, right);
    assert.match(printed, /platform team/);
    const instead = printed.match(/kubectl --context c .*/g)?.at(-1) ?? assert.fail(printed);
    assert.match(await typed(instead), /^exit 0$/m);
  }
});

test('status says the same to someone who sees the controllers, but may not forward a port', async () => {
  await runningPod('controller', { app: 'seen' });
  const viewer = await teamMember(kube, 'shop', 'view');
  const printed = await typed('kubernetes-vault status -n shop --selector app=seen', viewer);
  assert.match(printed, /don't have permission to forward.*pods\/portforward.*kubectl events/s);
});

test('each command in an Event is allowed, unless the Event says whom to ask', async () => {
  const web = { ...workload('Deployment', podAskingFor({})), metadata: { name: 'web' } };
  await kube.request('POST', '/apis/apps/v1/namespaces/shop/deployments', web);
  const commands = SECTIONS.flatMap(({ messages }) => messages)
    .filter(({ message }) => !message.includes(WHOM_TO_ASK) && !/administrator/.test(message))
    .flatMap(
      ({ message }) =>
        message.match(
          /(?:kubectl|kubernetes-vault (?=doctor|status|setup|inject)).*?(?=;| and | \(|$)/g,
        ) ?? [],
    )
    // Argo Rollouts adds its own rules to `edit`.
    .filter((command) => !/argo/.test(command));
  assert.ok(commands.length > 10);
  const printed = await typed([...new Set(commands)].join('\n'));
  assert.match(printed, /web restarted/);
  assert.doesNotMatch(printed, /forbidden|^kubernetes-vault: /im);
});

test('installing a writer and adding an entry take admin in the namespace, as the guide says', async () => {
  const admin = await teamMember(kube, 'shop', 'admin');
  const guide = readFileSync(new URL('../../docs/how-to/own-writer.md', import.meta.url), 'utf8');
  const [quoted] = /^roles.* is forbidden.*/m.exec(guide) ?? assert.fail();
  for (const entries of [
    'secrets.a.from=secret/a',
    'secrets.a.from=secret/a,secrets.b.from=secret/b',
  ]) {
    const release = ['secrets', join(CHART, '../vault-secrets'), `--set=image=init,${entries}`];
    const upgrade = ({ KUBECONFIG }: typeof admin) =>
      helm('upgrade', '--install', ...release, '--namespace=shop', `--kubeconfig=${KUBECONFIG}`);
    assert.match((await upgrade(developer)).stderr, new RegExp(quoted.replace('…', '.*')));
    const { ok, stderr } = await upgrade(admin);
    assert.ok(ok, stderr);
  }
});

test("without rollouts, the team sees a shared writer's problem and recovery, but only for a Secret in that writer's Role", async (t) => {
  await kube.request('POST', '/api/v1/namespaces', { metadata: { name: RELEASE.namespace } });
  await helmOn(kube).install('token', '--set=watchNamespace=shop', '--set=rollouts.enabled=false');
  const metadata = { namespace: 'shop', name: 'shared-writer' };
  const [apiVersion, apiGroup] = ['rbac.authorization.k8s.io/v1', 'rbac.authorization.k8s.io'];
  const rules = [
    { apiGroups: [''], resources: ['secrets'], resourceNames: ['db'], verbs: ['patch'] },
    { apiGroups: [''], resources: ['secrets'], resourceNames: ['other'], verbs: ['get'] },
  ];
  const subjects = [{ kind: 'ServiceAccount', namespace: 'platform', name: 'writer' }];
  const roleRef = { apiGroup, kind: 'Role', name: metadata.name };
  await createAll(kube, [
    { apiVersion, kind: 'Role', metadata, rules },
    { apiVersion, kind: 'RoleBinding', metadata, subjects, roleRef },
  ]);
  let laterMs = 0;
  const clock = { ...systemClock, wallClock: () => Date.now() + laterMs };
  const token = await kube.serviceAccountToken(RELEASE.namespace, 'kv-kubernetes-vault');
  const client = createKubeClient(findCredentials(kube.laptop({ token }), clock), clock);
  const deps = { clock, random: Math.random, logger: recordedLog(clock).logger };
  const recorder = new EventRecorder({
    ...deps,
    client,
    source: { component: 'kv', host: 'kv-0' },
  });
  t.after(() => recorder.stop());
  t.after(() => client.close());
  const write = recorder.write.bind(recorder);
  const served = new ServedSecrets(
    { ...deps, kube: client, write, scope: { includes: () => true } },
    t.signal,
  );
  const state = {
    kind: 'sidecar',
    role: '',
    target: undefined,
    isReady: true,
    restartCount: 0,
    appStartedAt: 0,
  } as const;
  const isBelieved = async (namespace: string, secret: string, isFailing = true) => {
    const pod = { ...state, namespace, uid: 'uid', name: 'writer-1', serviceAccount: 'writer' };
    const problem = {
      reason: 'entry-missing',
      names: [`Secret ${secret}`],
      time: 1,
      entry: {},
    } as const;
    await served.take(pod, {
      failing: { problems: new Map(isFailing ? [[secret, [problem]]] : []), isComplete: true },
      secrets: new Map([[secret, { changedAt: 1, isNew: true }]]),
    });
    served.forgetPod(pod.uid);
    const { hasDue } = served.events;
    served.events.reportDue(clock.now());
    return hasDue;
  };
  const teamSees = (event: RegExp) =>
    until(event.source, async () => event.test(await typed('kubectl events --for secret/db')));

  await until('the Roles are in effect', () => isBelieved('platform', 'shop/db'));
  await teamSees(/Warning +VaultSecretStale +Secret\/db .*Vault has no secret.*platform team/);
  laterMs = 30_000;
  assert.ok(await isBelieved('platform', 'shop/db', false));
  await teamSees(/Normal +VaultSecretCurrent/);
  assert.equal(await isBelieved('platform', 'shop/other'), false);
  assert.equal(await isBelieved('bank', 'shop/db'), false);
  assert.equal(await isBelieved('platform', 'default/db'), false);
});

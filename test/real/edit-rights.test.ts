/** What an app's team can do with the ClusterRole `edit` in its namespace, and what it is told about the rest. */
import assert from 'node:assert/strict';
import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { WHOM_TO_ASK } from '../../src/shared/base/whom-to-ask.ts';
import { SECTIONS } from '../../tools/messages/sections.ts';
import { CHART, helm } from '../support/chart/helm.ts';
import { execute } from '../support/execute.ts';
import { podAskingFor, workload } from '../support/inject/pods.ts';
import { builtProgram } from '../support/installation/programs.ts';
import { shared } from '../support/installation/shared.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { findBinary } from '../support/real/process/binaries.ts';
import { ScratchFolder } from '../support/real/scratch-folder.ts';
import { teamMember } from '../support/real/team-member.ts';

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
    ['status', /may not list pods.*exit 1/s],
    ['status --namespace kubernetes-vault', /may not list pods.*exit 1/s],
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
  assert.match(printed, /may not forward.*pods\/portforward.*kubectl events/s);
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
  const guide = readFileSync(new URL('../../docs/how-to/real-secrets.md', import.meta.url), 'utf8');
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

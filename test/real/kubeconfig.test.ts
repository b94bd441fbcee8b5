import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { examineApiServer } from '../../src/cli/doctor/cluster/api-server.ts';
import { systemClock } from '../../src/shared/base/clock.ts';
import { fields, fieldsIn } from '../../src/shared/base/json.ts';
import { findCredentials } from '../../src/shared/kube/api/credentials.ts';
import { createKubeClient } from '../../src/shared/kube/api/kube-client.ts';
import { shared } from '../support/installation/shared.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { ScratchFolder } from '../support/real/scratch-folder.ts';
import { webProxyTo } from '../support/servers/web-proxy.ts';
import { kubectl } from './manifests/kubectl.ts';

const plane = await shared(startControlPlane());
const proxy = await shared(webProxyTo(plane.url));
const folder = new ScratchFolder('kubeconfig');
let environment = plane.laptop();
const credentials = () => findCredentials(environment, systemClock);
const token = plane.adminToken;
const PLUGIN = { apiVersion: 'client.authentication.k8s.io/v1', interactiveMode: 'Never' };

async function ourIdentity(): Promise<unknown> {
  using running = new DisposableStack();
  const client = running.adopt(createKubeClient(credentials(), systemClock), (it) => it.close());
  const review = await client.json({
    name: 'look up the current user',
    method: 'POST',
    path: '/apis/authentication.k8s.io/v1/selfsubjectreviews',
    body: { contentType: 'application/json', value: {} },
    deadlineMs: 30_000,
  });
  return fields(review)['status'];
}

async function kubectlIdentity(): Promise<unknown> {
  const { stdout } = await kubectl(['auth', 'whoami', '--output=json'], environment);
  return fieldsIn(stdout)['status'];
}

test('through a proxy-url and with impersonation, we are the same user as kubectl', async () => {
  const as = {
    as: 'ann',
    'as-uid': '7',
    'as-groups': ['a', 'b'],
    'as-user-extra': { 'a.test/b': ['c'] },
  };
  environment = plane.laptop({ token, ...as }, { 'proxy-url': `http://${proxy.host}` });
  const [api] = await examineApiServer(credentials(), systemClock);
  const ours = await ourIdentity();
  assert.deepEqual([api?.result, proxy.asked.length], ['ok', 2]);
  assert.deepEqual(ours, await kubectlIdentity());
});

test('a login plugin gets the same request as from kubectl', async () => {
  const answer = { apiVersion: PLUGIN.apiVersion, kind: 'ExecCredential', status: { token } };
  const file = folder.file('request');
  const exec = {
    ...PLUGIN,
    command: '/bin/sh',
    args: ['-c', `echo "$KUBERNETES_EXEC_INFO" > ${file}; echo "$ANSWER"`],
    env: [{ name: 'ANSWER', value: JSON.stringify(answer) }],
    provideClusterInfo: true,
  };
  const extension = { name: 'client.authentication.k8s.io/exec', extension: { audience: 'a' } };
  environment = plane.laptop({ exec }, { extensions: [extension] });
  const request = () => fieldsIn(readFileSync(file, 'utf8'));
  assert.deepEqual([await ourIdentity(), request()], [await kubectlIdentity(), request()]);
});

test('without its login plugin, the doctor fails with the installHint, as kubectl does', async () => {
  environment = plane.laptop({
    exec: { ...PLUGIN, command: 'no-such-plugin', installHint: 'See the wiki' },
  });
  await assert.rejects(kubectlIdentity(), /See the wiki/);
  assert.deepEqual(await examineApiServer(credentials(), systemClock), [
    {
      check: 'kubernetes.api',
      result: 'failed',
      reason: 'there are no credentials for it: the login plugin no-such-plugin is not installed',
      remedy: 'See the wiki',
    },
  ]);
});

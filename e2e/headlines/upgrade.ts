/** The commands of the changelog and of docs/how-to/upgrading.md, while an app and a writer of the last release are running. */

import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { version } from '../../src/shared/base/version.ts';
import { commandsIn } from '../../test/support/docs/markdown.ts';
import { FORMER_VERSION } from '../../test/support/former/former-dist.ts';
import { createTestCa } from '../../test/support/real/test-ca.ts';
import { CONTROLLERS, leader, readyControllers } from '../support/controllers.ts';
import { diagnosed } from '../support/diagnostics.ts';
import { eventually } from '../support/eventually.ts';
import { kubectl } from '../support/kubectl.ts';
import { podsOf, readyPods } from '../support/pods.ts';
import { type Passage, passage } from '../support/reader.ts';
import { APPLY, environmentOf, guide } from '../support/shop.ts';
import { TeamApp } from '../support/team-app.ts';
import { INSTALL_COMMANDS } from './installation.ts';
import type { Team } from './team.ts';

const WRITER = 'app.kubernetes.io/name=vault-secrets';

const CHANGELOG = { page: 'CHANGELOG.md', heading: `Upgrade from ${FORMER_VERSION}` };

const upgrading = (heading: string): Passage => guide('how-to/upgrading', heading);

export function upgrade(team: Team): void {
  const { installation, reader, namespace } = team;
  const rolling = new TeamApp(reader, namespace);
  before(
    diagnosed(async () => {
      await team.create();
      await rolling.put('first');
      await rolling.deploy();
      const writer = commandsIn(passage(guide('how-to/own-writer', 'Install the writer')));
      await reader.typed(
        writer
          .replace('deploy/', `${installation.lastRelease}/$&`)
          .replace('secrets:\n', 'imagePullSecrets: [{ name: registry }]\n$&'),
      );
      await rolling.serves('first');
      await rolling.isRecorded();
      assert.equal(await runningVersion(), FORMER_VERSION);
    }),
  );

  test('the guide’s commands, which are the README’s, work with a private registry, and new pods are served meanwhile', async (t) => {
    const pods = async () => (await podsOf(namespace, '')).map(({ metadata }) => metadata.uid);
    const running = await pods();
    const prepare = commandsIn(passage(upgrading('Get the new version'))).replace(
      /^git .*\n/gm,
      '',
    );
    const install = commandsIn(passage(upgrading('Upgrade the controllers')));
    assert.equal(prepare + install, INSTALL_COMMANDS);
    assert.match(await installation.admin.types(upgrading('Test the installation')), /\D0 failed/);
    const pushed = await installation.admin.typed(`exec 2>&1\n${prepare}`);
    const steps = await installation.admin.typed(`exec 2>&1\n${commandsIn(passage(CHANGELOG))}`);
    assert.match(steps, /^Would upgrade.*^Checked 2 workloads in full\.$/ms);
    assert.doesNotMatch(steps, /warning|note:/i);
    const applying = installation.admin.typed(`exec 2>&1\n${install}`);
    const printed = await whileNewPodsAreServed(team, applying);
    t.diagnostic(pushed + steps + printed);
    assert.ok(printed.includes(`from ${FORMER_VERSION} to ${version()}`), printed);
    assert.match(printed, /\D0 failed.*\n.* is ready in the cluster/);
    assert.equal(await runningVersion(), version());
    const pulls = await kubectl('events', '-n', CONTROLLERS);
    for (const image of ['controller', 'init'])
      assert.match(pulls, new RegExp(`-pull-${image}-image-.*Successfully pulled image`));
    // The upgrade check has left the image on the node, and the kubelet has verified the pod's own pull secret.
    const usable = `-init:${version()}" already present on machine and can be accessed by the pod`;
    assert.ok((await team.kubectl('events')).includes(usable));
    assert.deepEqual(await pods(), running);
  });

  test('the last release’s app and writer follow a change, and the writer’s upgrade leaves its Secret alone', async () => {
    await rolling.put('second');
    await team.put('settings', { PASSWORD: "it's new" });
    await reader.types(guide('how-to/leaked-secret', "3. Refresh the pods' secrets"));
    await eventually(
      'the Secret follows',
      async () => (await team.valueIn('settings', 'PASSWORD')) === "it's new",
    );
    const secret = () =>
      team.kubectl('get', 'secret/settings', '-o=jsonpath={.metadata.uid} {.data}');
    const former = await secret();
    await reader.types(upgrading('Upgrade a writer'));
    await readyPods(namespace, WRITER, 1);
    assert.equal(await secret(), former);
    await rolling.serves('second');
    await rolling.isRecorded();
  });

  test('a wrong CA is refused, and a pod that is evicted meanwhile returns', async () => {
    const { admin } = installation;
    admin.writes('wrong.crt', (await createTestCa('wrong')).caPem);
    const [printed] = await Promise.all([
      admin.typed(`! ${APPLY} --pod-vault-cacert wrong.crt 2>&1`),
      rolling.evict(),
    ]);
    assert.match(printed, /vault\.certificate.*Nothing was changed/s);
    await rolling.serves('second');
  });
}

export function rollback(team: Team): void {
  const rolling = new TeamApp(team.reader, team.namespace);
  const pods = async () => (await rolling.pods()).map(({ metadata }) => metadata.uid);

  test('the app keeps running, and new pods are served meanwhile', async () => {
    const running = await pods();
    const { admin } = team.installation;
    await whileNewPodsAreServed(team, admin.types(upgrading('Roll back')));
    assert.equal(await runningVersion(), FORMER_VERSION);
    assert.deepEqual(await pods(), running);
  });

  test('the app returns from an eviction', async () => {
    await rolling.evict();
    await rolling.serves('second');
  });

  test('the upgraded writer still follows a change, in a new pod', async () => {
    await team.put('settings', { PASSWORD: "it's back" });
    await team.kubectl('delete', 'pods', '-l', WRITER, '--wait=false');
    await eventually(
      'the Secret follows',
      async () => (await team.valueIn('settings', 'PASSWORD')) === "it's back",
    );
  });
}

async function runningVersion(): Promise<string> {
  await readyControllers(3);
  const { name } = (await leader()).metadata;
  const program = ['/usr/bin/node', '/app/kubernetes-vault.mjs', 'version'];
  return (await kubectl('exec', '-n', CONTROLLERS, name, '--', ...program)).trim();
}

/** Starts one pod after another, and a last one when the work has ended. Resolves when they are gone. */
async function whileNewPodsAreServed(team: Team, work: Promise<string>): Promise<string> {
  let isDone = false;
  const serve = async () => {
    while (!isDone) await newPodIsServed(team);
    await newPodIsServed(team);
  };
  const [printed] = await Promise.all([
    work.finally(() => {
      isDone = true;
    }),
    serve(),
  ]);
  await eventually(
    'the new pods are gone',
    async () => !(await team.kubectl('get', 'pods', '-o=name')).includes('pod/new-'),
  );
  return printed;
}

async function newPodIsServed(team: Team): Promise<void> {
  const name = `new-${Date.now()}`;
  await team.put(name, { key: name });
  await team.run(name, `KEY = ${team.folder}/${name}#key`);
  assert.equal((await environmentOf(await team.started(name))).KEY, name);
  await team.kubectl('delete', `pod/${name}`, '--wait=false');
}

/** A revision keeps its secrets, and the commands in the rollouts' Events work, on the installation by `setup`. */

import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { after, afterEach, before, describe, test } from 'node:test';
import { parse } from 'yaml';
import type { WorkloadRevisions } from '../../../src/controller/status/status.ts';
import { keyRef } from '../../../test/support/inject/references.ts';
import { messageFor } from '../../../test/support/messages.ts';
import { rebootNode } from '../../cluster/harm.ts';
import { CONTROLLERS, leader } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  DELETE_POD,
  FAILING_RELEASE,
  HELD_BACK,
  RESTART,
  RESUME,
  ROLLBACK,
  stuckOn,
  UNDO,
} from '../../support/rollout-advice.ts';
import { UPGRADE } from '../../support/shop.ts';
import type { TeamApp } from '../../support/team-app.ts';
import { TeamInstallation } from '../../support/team-installation.ts';
import { rolledOut, scale } from '../../support/users.ts';

const INTERVAL_SECONDS = 5;

const reader = new Reader();
const installation = new TeamInstallation(reader);
afterEach(reportIfFailed);

async function start(app: TeamApp, replicas = 1, filter?: string): Promise<TeamApp> {
  await app.prepare();
  await app.deploy(filter);
  await app.serves('first', replicas);
  await app.isRecorded();
  return app;
}

async function countOf(app: TeamApp, reason: string): Promise<number> {
  return (await app.events()).filter((event) => event.startsWith(`${reason} `)).length;
}

/** Fails if one of the workloads changes within five intervals. */
async function nothingRolls(...apps: readonly [TeamApp, ...TeamApp[]]): Promise<void> {
  const generations = () => Promise.all(apps.map((app) => app.generation()));
  const [atFirst, endsAt] = [await generations(), Date.now() + 5 * INTERVAL_SECONDS * 1_000];
  const hasEnded = async () => Date.now() >= endsAt;
  await apps[0].until('five intervals have passed', hasEnded);
  assert.deepEqual(await generations(), atFirst);
}

async function replaceLeader(): Promise<void> {
  const { name } = (await leader()).metadata;
  await kubectl('delete', 'pod', `--namespace=${CONTROLLERS}`, name);
  assert.notEqual((await leader()).metadata.name, name);
}

describe('revisions', { skip: !isOwnCluster() && 'reboots the node' }, () => {
  before(
    diagnosed(async () => {
      await installation.install();
      const { loginMount } = parse(await reader.typed('cat values.setup.yaml')).namespaceRoles;
      await reader.typed(`
        echo 'path "secret/data/apps/agents/*" { capabilities = ["read"] }' | vault policy write web -
        vault write auth/${loginMount}/role/web role_type=jwt user_claim=sub bound_audiences=vault \\
          bound_subject=system:serviceaccount:agents:default token_policies=web
        ${UPGRADE} --set rollouts.interval=${INTERVAL_SECONDS}s \\
          --set injection.login.mount=${loginMount} --set injection.login.type=jwt --set injection.login.audience=vault`);
    }),
  );
  after(() => installation[Symbol.asyncDispose]());

  describe('a wrong value in a Deployment, a StatefulSet with from-vault.NAME, and a DaemonSet from inject with an existing role', () => {
    const strategy = { rollingUpdate: { maxUnavailable: 0 } };
    const web = installation.app('store', 'Deployment', { replicas: 3, strategy });
    const db = installation.app('ledger', 'StatefulSet', { replicas: 2 });
    const agent = installation.app('agents', 'DaemonSet');
    const all = [web, db, agent] as const;

    before(
      diagnosed(async () => {
        const { metadata, spec } = db.manifest.spec.template;
        metadata.annotations = { 'pod.boostport.com/vault-on-change': 'rollout' };
        spec.containers[0].env = [keyRef('KEY', 'key', { name: 'from-vault.api' })];
        agent.manifest.spec.template.metadata.annotations['pod.boostport.com/vault-role'] = 'web';
        await Promise.all([
          start(web, 3),
          start(db, 2),
          start(agent, 1, 'kubernetes-vault inject'),
        ]);
      }),
    );

    test('stops at the first pod, and the Event names the secret', async () => {
      await Promise.all(all.map((app) => app.put('typo')));
      await Promise.all(all.map((app) => app.event(stuckOn(2))));
      await Promise.all([web.serves('first', 3, 1), db.serves('first', 1, 1)]);
    });

    test('an evicted pod comes back with the old value, and so does a fourth replica', async () => {
      await web.evict();
      await web.serves('first', 3, 1);
      await scale(web.namespace, web.target, 4);
      await web.serves('first', 4, 1);
    });

    test('after a reboot of the node, the old pods have the old value', async () => {
      await rebootNode();
      for (const app of [web, db]) {
        await app.until('all init containers have run again', async () =>
          (await app.pods()).every(
            (pod) => !isReady(pod) || (pod.status.containerStatuses?.[0]?.restartCount ?? 0) > 0,
          ),
        );
      }
      await Promise.all([web.serves('first', 4, 1), db.serves('first', 1, 1)]);
    });

    test('under another leader, an evicted pod has the old value too', async () => {
      await rolledOut(CONTROLLERS, `deployment/${CONTROLLERS}`);
      await replaceLeader();
      await web.evict();
      await web.serves('first', 4, 1);
    });

    test('undo ends the rollout, and nothing rolls for five intervals', async () => {
      await web.kubectl('rollout', 'undo', web.target);
      await Promise.all([db, agent].map((app) => app.follows(stuckOn(2), UNDO)));
      await db.follows(
        messageFor('VaultRolloutStuck', 'pod-to-delete', /^VaultRolloutStuck /, 'web-1'),
        DELETE_POD,
      );
      await Promise.all([web.serves('first', 4), db.serves('first', 2), agent.serves('first')]);
      await Promise.all(all.map((app) => app.event(HELD_BACK)));
      await nothingRolls(...all);
      for (const app of all) assert.equal(await countOf(app, 'VaultRolloutStarted'), 1);
    });

    test('the next good value reaches all pods', async () => {
      await Promise.all(all.map((app) => app.put('good')));
      await Promise.all([web.serves('good', 4), db.serves('good', 2), agent.serves('good')]);
      await Promise.all(all.map((app) => app.event(/^VaultRolloutComplete/)));
      for (const app of all) assert.equal(await countOf(app, 'VaultRolloutComplete'), 1);
    });
  });

  describe('the advice in the Events', { concurrency: 6 }, () => {
    test('undo passes two wrong values, restart takes the latest, and vault kv rollback repairs it', async () => {
      const app = await start(installation.app('twice'));
      for (const version of [2, 3]) {
        await app.put('typo');
        await app.event(stuckOn(version));
      }
      await app.follows(stuckOn(3), UNDO);
      await app.serves('first');
      await app.follows(HELD_BACK, RESTART);
      const [, restarted] = await app.until('the restart has made a pod', async () => {
        const pods = await app.pods();
        return pods.length === 2 && pods.toSorted((a, b) => +isReady(b) - +isReady(a));
      });
      const isStuck = new RegExp(`^VaultRolloutStuck .*${restarted?.metadata.name}.*version 3`);
      await app.follows(isStuck, ROLLBACK);
      await app.event(/^VaultRolloutComplete/);
      await app.serves('first');
    });

    test('an app that crashes late is stuck, and keeps the value from undo through a scale to zero', async () => {
      const app = await start(installation.app('late'));
      await app.put('late');
      await app.follows(stuckOn(2), UNDO);
      await app.serves('first');
      await app.event(HELD_BACK);
      assert.ok((await countOf(app, 'VaultRolloutComplete')) <= 1);
      await scale(app.namespace, app.target, 0);
      await app.kubectl('wait', '--for=delete', 'pods', '--all', '--timeout=2m');
      await scale(app.namespace, app.target, 1);
      await app.serves('first');
      await app.follows(HELD_BACK, ROLLBACK);
      await app.event(/^VaultRolloutStarted .*version 3/);
      await rolledOut(app.namespace, app.target);
      await app.serves('first');
    });

    test('a StatefulSet that was scaled to zero starts with the new password', async () => {
      const app = await start(installation.app('asleep', 'StatefulSet'));
      await scale(app.namespace, app.target, 0);
      await app.isRecorded(false);
      await app.put('second');
      await scale(app.namespace, app.target, 1);
      await app.serves('second');
      assert.equal(await countOf(app, 'VaultRolloutStarted'), 0);
    });

    for (const [what, namespace, rejects, command] of [
      ['undo, if the release is broken', 'broken', '*', UNDO],
      ['restart, if the release needs it', 'needy', 'first', RESTART],
    ] as const) {
      test(`a good secret waits behind a failing release, and arrives after ${what}`, async () => {
        const app = await start(installation.app(namespace));
        await app.kubectl('set', 'env', app.target, `REJECTS=${rejects}`);
        await app.until('the release has crashed', async () =>
          (await app.pods()).some(({ status }) => status.containerStatuses?.[0]?.restartCount),
        );
        await app.put('second');
        await app.event(FAILING_RELEASE);
        assert.equal(await app.generation(), 2);
        await app.follows(FAILING_RELEASE, command);
        await app.serves('second');
        assert.equal(await countOf(app, 'VaultRolloutStuck'), 0);
      });
    }

    test('after a faulty release and a rotation, undo leaves the release, and the command in the status takes it back', async () => {
      const app = await start(installation.app('faulty'));
      await app.kubectl('set', 'env', app.target, 'RELEASE=faulty');
      await rolledOut(app.namespace, app.target);
      await app.put('second');
      await app.event(/^VaultRolloutComplete/);
      await app.kubectl('rollout', 'undo', app.target);
      await app.event(/^VaultVersionKept .*version 2 /);
      // A slow API server can end the leader's term, and the next term lists a workload only after fetching it.
      const { lastGood, previousRelease } = await eventually('the status lists it', async () => {
        const status = await reader.typed('kubernetes-vault status -o json || true');
        const workloads: readonly WorkloadRevisions[] = JSON.parse(status).revisions.workloads;
        return workloads.find(({ namespace }) => namespace === app.namespace);
      });
      await reader.typed((previousRelease ?? lastGood ?? assert.fail('no command')).command);
      assert.doesNotMatch(await app.kubectl('set', 'env', app.target, '--list'), /RELEASE/);
      await rolledOut(app.namespace, app.target);
      await app.serves('second');
    });

    test('a chart’s two secrets cause one rollout, and helm upgrade causes none', async () => {
      const app = installation.app('chart');
      const other = `${app.secret}-other`;
      const { annotations } = app.manifest.spec.template.metadata;
      annotations['pod.boostport.com/vault-env'] += `\nOTHER = ${other}#key`;
      mkdirSync(reader.path('web', 'templates'), { recursive: true });
      reader.writes('web/Chart.yaml', '{ apiVersion: v2, name: web, version: 1.0.0 }');
      reader.writes('web/templates/web.yaml', JSON.stringify(app.manifest, undefined, 1));
      const upgrade = 'helm upgrade --install web ./web -n chart';
      await app.prepare();
      await reader.typed(`vault kv put ${other} key=first; ${upgrade}`);
      await app.isRecorded();
      const paths = [app.secret, other].map((path) => path.replace('/', '/data/'));
      const data = { key: 'second' };
      await Promise.all(paths.map((path) => installation.vault.request('POST', path, { data })));
      await app.event(/^VaultRolloutComplete/);
      await reader.typed(upgrade);
      await app.serves('second');
      assert.equal(await app.generation(), 2);
    });

    test('a paused Deployment gets its new value when it is resumed', async () => {
      const app = await start(installation.app('paused'));
      await app.kubectl('rollout', 'pause', app.target);
      await app.put('second');
      await app.follows(
        messageFor('VaultRolloutBlocked', 'paused', /^VaultRolloutBlocked /),
        RESUME,
      );
      await app.serves('second');
    });

    test('an operator’s workload gets one try, and a deleted pod then reads the new version', async () => {
      const app = installation.app('operated');
      await app.prepare();
      const uid = await app.kubectl('create', 'configmap', 'main', '-o=jsonpath={.metadata.uid}');
      const owner = { apiVersion: 'v1', kind: 'ConfigMap', name: 'main', uid, controller: true };
      app.manifest.metadata.ownerReferences = [owner];
      await app.deploy();
      await app.isRecorded();
      // An operator watches its workload, and puts its template back at once.
      const revert = { op: 'replace', path: '/spec/template', value: app.manifest.spec.template };
      const stamped = reader.typed(`
        kubectl wait -n operated ${app.target} --for=jsonpath={.metadata.generation}=2 --timeout=3m
        kubectl patch -n operated ${app.target} --type=json -p '[${JSON.stringify(revert)}]'`);
      await Promise.all([app.put('second'), stamped]);
      await app.event(/^VaultRolloutBlocked .*ConfigMap\/main/);
      await app.kubectl('delete', 'pods', '--all');
      await app.serves('second');
      assert.equal(await countOf(app, 'VaultRolloutStarted'), 1);
    });

    test('with OnDelete, a deleted pod reads the new version, and RollingUpdate brings the next', async () => {
      const app = installation.app('on-delete', 'StatefulSet', {
        updateStrategy: { type: 'OnDelete' },
      });
      await app.prepare();
      await app.deploy();
      await app.serves('first');
      await app.put('second');
      await app.event(/^VaultRolloutBlocked .*OnDelete.*RollingUpdate/);
      await app.kubectl('delete', 'pod/web-0');
      await app.serves('second');
      await app.put('third');
      app.manifest.spec.updateStrategy.type = 'RollingUpdate';
      await app.deploy();
      await app.serves('third');
    });

    test('a CronJob without the annotation gives its next Job the new version', async () => {
      const app = installation.app('nightly', 'CronJob', { suspend: true });
      await app.prepare();
      await app.deploy();
      await app.kubectl('create', 'job', 'one', `--from=${app.target}`);
      await app.serves('first');
      await app.put('second');
      await app.event(/Job .*vault-on-change/);
      assert.equal(await app.kubectl('get', 'jobs', '-o=name'), 'job.batch/one\n');
      const { annotations } = app.manifest.spec.jobTemplate.spec.template.metadata;
      Reflect.deleteProperty(annotations, 'pod.boostport.com/vault-on-change');
      await app.deploy();
      await app.kubectl('delete', 'job/one');
      await app.kubectl('create', 'job', 'two', `--from=${app.target}`);
      await app.serves('second');
    });
  });
});

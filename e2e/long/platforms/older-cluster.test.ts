/** This file runs on a cluster of Kubernetes 1.34, with Helm 3. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { blocksIn, commandsIn } from '../../../test/support/docs/markdown.ts';
import { podAskingFor } from '../../../test/support/inject/pods.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { kubectl } from '../../support/kubectl.ts';
import { readyPods } from '../../support/pods.ts';
import { passage, Reader } from '../../support/reader.ts';
import {
  existingVault,
  guide,
  IDLE_APP,
  inApp,
  pushImages,
  readyPod,
  UPGRADE,
  uninstall,
} from '../../support/shop.ts';
import { TeamApp } from '../../support/team-app.ts';
import { deleteNamespaces } from '../../support/users.ts';

const FOLDER = '/var/run/secrets/boostport.com';
const fileIn = (name: string) => `fs.readFileSync('${FOLDER}/${name}', 'utf8')`;

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;

describe('on Kubernetes 1.34, with Helm 3', () => {
  before(
    diagnosed(async () => {
      assert.match(await kubectl('version'), /Server Version: v1\.34\./);
      assert.match(await kubectl('get', 'nodes'), / v1\.34\./);
      assert.match(await reader.typed('helm version --short'), /^v3\./);
      vault = await existingVault(reader);
      await pushImages(reader);
    }),
  );
  after(async () => {
    await deleteNamespaces('orchard');
    await uninstall(reader);
    await vault[Symbol.asyncDispose]();
  });

  test("the guide's commands lead to the first secret, and show the doctor's report", async () => {
    await reader.types(guide('start/install', 'The access file'));
    const printed = await reader.types(guide('how-to/older-clusters', 'Install'));
    assert.match(printed, /\D0 failed/);
    assert.equal(await inApp(await readyPod(), fileIn('db-password')), 'example');
  });

  test('an upgrade keeps the values without their file, and a rollback undoes it', async () => {
    const release = `kubernetes-vault -n ${CONTROLLERS}`;
    const values = () => reader.typed(`helm get values ${release}`);
    await reader.typed(`${UPGRADE} --set rollouts.interval=5s`);
    const before = await values();
    const chart = 'deploy/helm/kubernetes-vault';
    await reader.typed(
      `helm upgrade ${release} ${chart} --reset-then-reuse-values --set rollouts.interval=6s`,
    );
    assert.equal(await values(), before.replace('interval: 5s', 'interval: 6s'));
    await reader.typed(`helm rollback ${release} --wait`);
    assert.equal(await values(), before);
  });

  test('a changed secret is rolled out, a wrong value stops its rollout, and the undo repairs it', async () => {
    const app = new TeamApp(reader, 'orchard');
    const { metadata, spec } = app.manifest.spec.template;
    // This version has no variables from Vault, so the app reads its key from a file.
    const asked = { secrets: `key = ${app.secret}#key`, 'on-change': 'rollout' };
    metadata.annotations = podAskingFor(asked).metadata.annotations;
    spec.containers[0].command[2] = `read KEY < ${FOLDER}/key; ${spec.containers[0].command[2]}`;
    await app.prepare();
    await app.deploy('kubernetes-vault inject');
    await app.serves('first');
    await app.put('second');
    await app.serves('second');

    await app.put('typo');
    await app.event(/VaultRolloutStuck .*api .*version 3/);
    await app.serves('second', 1, 1);
    const [undo = ''] = blocksIn(passage(guide('how-to/rollouts', 'Correct the value')), 'sh');
    await reader.typed(undo.replace('/shop/', '/orchard/'));
    await app.serves('second');
    assert.equal(await app.generation(), 4);
  });

  test("a chart gets its secret through the post-renderer, with the guide's escape for a template", async () => {
    const [values = ''] = blocksIn(
      passage(guide('reference/lines-and-templates', 'In the values of a chart')),
      'yaml',
    );
    await reader.typed('mkdir -p web-chart/templates');
    reader.writes('web-chart/Chart.yaml', '{ apiVersion: v2, name: web, version: 1.0.0 }');
    reader.writes('web-chart/values.yaml', values);
    reader.writes(
      'web-chart/templates/pod.yaml',
      `apiVersion: v1
kind: Pod
metadata:
  name: charted
  labels: { app: charted }
  annotations: {{- tpl (toYaml .Values.podAnnotations) . | nindent 4 }}
spec: { containers: [${JSON.stringify(IDLE_APP)}] }`,
    );
    const recipe = commandsIn(passage(guide('how-to/older-clusters', 'With Helm 3')));
    await reader.typed(recipe.replace('helm template', 'helm install'));
    const [charted] = await readyPods('shop', 'app=charted', 1);
    const url = await inApp(charted ?? assert.fail(), fileIn('db-url'));
    assert.equal(url, 'postgres://web:example@db/shop');
  });
});

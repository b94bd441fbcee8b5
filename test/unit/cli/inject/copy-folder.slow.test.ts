/** Which apps mount the copy of their files that changes in one step. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import project from '../../../../package.json' with { type: 'json' };
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { envOf, injected, policyWith } from '../../../support/inject/inject.ts';
import { agentPod, GATE_MOUNT, LOGINS } from '../../../support/inject/pods.ts';
import { REFERENCING } from '../../../support/inject/references.ts';

const POD = REFERENCING.parts;
const COPY = ['..files', 'user', undefined, '..files'];
const ROOT = [undefined, 'user', undefined, undefined];
const OLDER = { image: 'kubernetes-vault-init:1.0.0-alpha.6' };
const SHA = `@sha256:${'0'.repeat(64)}`;
const DIGEST = { image: `kubernetes-vault-init${SHA}` };

const policy = (settings: object = {}) =>
  policyWith({ ...LOGINS, fromVault: 'secret/apps/{namespace}', ...settings });
const switched = (value: string) => ({ env: { VAULT_ADDR: 'https://vault', SUBPATH_COPY: value } });
const under = (runtimeClassName: string) => ({ ...POD, spec: { ...POD.spec, runtimeClassName } });
const subPathsOf = ({ spec }: KubeObject) =>
  spec.containers[0].volumeMounts
    .filter(({ name }: KubeObject) => name !== GATE_MOUNT.name)
    .map(({ subPath }: KubeObject) => subPath);

test('whole mounts get the copy, and our containers are told to write it', async () => {
  for (const [settings, pod] of [
    [{}, POD],
    [{}, under('nvidia')],
    [{}, { ...POD, spec: { ...POD.spec, restartPolicy: 'Never' } }],
    [{ image: `mirror:5000/init:${project.version}` }, POD],
    [{ ...DIGEST, ...switched('true') }, POD],
  ] as const) {
    const result = await injected(policy(settings), pod);
    assert.deepEqual(subPathsOf(result), COPY);
    for (const ours of result.spec.initContainers)
      assert.equal(envOf(ours)['SUBPATH_COPY'], 'true');
  }
});

test("apps mount the volume's root if the copy might stay empty, or the files never change", async () => {
  for (const [settings, pod] of [
    [OLDER, POD],
    [DIGEST, POD],
    [switched('false'), POD],
    [switched('true'), under('kata-qemu')],
    [{ renew: false }, POD],
  ] as const) {
    assert.deepEqual(subPathsOf(await injected(policy(settings), pod)), ROOT);
  }
});

test('a tag counts if it is 1.0.0-rc.1 or later, also with a suffix or a digest', async () => {
  const recent = ['1.0.0-rc.1', '1.0.0-rc.12', '1.0.0', '1.0.3', 'v1.10.0', '2.0.0-alpha.1'];
  const others = ['1.0.0-alpha.6', 'v1.0.0-beta.1', '0.6.2', 'latest', '2026.10.1', '1'];
  for (const tag of [...recent, ...others]) {
    for (const end of ['', '-corp1', SHA, `_fips.2${SHA}`]) {
      const image = `mirror:5000/1.0.0/init:${tag}${end}`;
      const subPaths = subPathsOf(await injected(policy({ image }), POD));
      assert.deepEqual(subPaths, recent.includes(tag) ? COPY : ROOT, image);
    }
  }
});

test('a later run of inject adds or removes the subPath', async () => {
  const [root, copy] = [await injected(policy(OLDER), POD), await injected(policy(), POD)];
  assert.deepEqual(await injected(policy(), root), copy);
  assert.deepEqual(await injected(policy(OLDER), copy), root);
});

test('a subPath that an older inject has left is cleared along with the copy', async () => {
  const pod = structuredClone(POD);
  pod.spec.containers[0].volumeMounts[0].subPath = '..files';
  assert.deepEqual(subPathsOf(await injected(policy(), pod)), COPY);
  assert.deepEqual(subPathsOf(await injected(policy(OLDER), pod)), ROOT);
});

test("an app with the injector's annotations never gets a copy", async () => {
  const result = await injected(policy(switched('true')), agentPod());
  assert.deepEqual(subPathsOf(result), [undefined]);
  assert.equal(envOf(result.spec.initContainers[0])['SUBPATH_COPY'], 'false');
});

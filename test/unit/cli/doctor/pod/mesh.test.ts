import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkMesh } from '../../../../../src/cli/doctor/pod/mesh.ts';
import { inShort } from '../../../../support/doctor/findings.ts';
import { injected, policyWith } from '../../../../support/inject/inject.ts';
import { ourPod } from '../../../../support/inject/pods.ts';

async function findings(mesh: string, list: string, name: string): Promise<string> {
  const roleIds = [{ approle: 'web', namespaces: '', roleId: 'id' }];
  const pod = await injected(policyWith({ roleIds, mesh }), ourPod());
  pod.spec[list].push({ name });
  return checkMesh(pod).map(inShort).join();
}

test("a pod with a mesh's proxy is told the chart's value, until the policy has that value", async () => {
  assert.match(await findings('', 'containers', 'istio-proxy'), /injection\.mesh=istio/);
  assert.match(await findings('istio', 'initContainers', 'linkerd-proxy'), /mesh=linkerd/);
  assert.equal(await findings('istio', 'containers', 'istio-proxy'), '');
  assert.equal(await findings('linkerd', 'containers', 'linkerd-proxy'), '');
  assert.equal(await findings('', 'containers', 'another-proxy'), '');
});

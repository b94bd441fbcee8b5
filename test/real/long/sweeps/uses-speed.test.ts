/**
 * `uses` beside kubectl, on 10,000 served pods of 1,000 Deployments. The server has its pages ready, so the times are
 * those of the clients. A real server would add the time for the same pods to both.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Found } from '../../../../src/cli/uses/users.ts';
import { type KubeObject, renderedObjects } from '../../../support/chart/rendered-chart.ts';
import { execute } from '../../../support/execute.ts';
import { injected } from '../../../support/inject/inject.ts';
import { podAskingFor, workload } from '../../../support/inject/pods.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';
import { answeringServer, json, type Reaction } from '../../../support/servers/answering-server.ts';
import { kubectl } from '../../manifests/kubectl.ts';

const PROGRAM = join(import.meta.dirname, '../../../../dist/kubernetes-vault.mjs');
const [PODS, WORKLOADS, PAGE] = [10_000, 1_000, 500];

function pagesOf(object: KubeObject, count: number, ownerKind?: string): Reaction[] {
  const { apiVersion, kind } = object;
  const item = (index: number) => {
    const owner = {
      kind: ownerKind,
      name: `web-${index % WORKLOADS}`,
      uid: `${ownerKind}-${index % WORKLOADS}`,
      controller: true,
    };
    const names = {
      name: `web-${index}`,
      uid: `${kind}-${index}`,
      namespace: `team-${index % 50}`,
    };
    return {
      ...object,
      metadata: { ...object.metadata, ...names, ownerReferences: ownerKind && [owner] },
    };
  };
  return Array.from({ length: count / PAGE }, (_, page) =>
    json({
      apiVersion,
      kind: `${kind}List`,
      metadata: {
        resourceVersion: '1',
        continue: (page + 1) * PAGE < count ? String(page + 1) : undefined,
      },
      items: Array.from({ length: PAGE }, (_item, index) => item(page * PAGE + index)),
    }),
  );
}

test('10,000 pods take at most twice as long as with kubectl', async (t) => {
  const pod = podAskingFor({
    env: 'KEY = kv/shared/api#key',
    secrets: 'url = {{ with secret "./db" }}{{ .Data.data.url }}{{ end }}',
  });
  const policies = (await renderedObjects('logins')).filter(({ kind }) =>
    kind.endsWith('AdmissionPolicy'),
  );
  const answers: Record<string, Reaction[]> = {
    '/api': [json({ versions: ['v1'] })],
    '/api/v1': [
      json({
        groupVersion: 'v1',
        resources: [{ name: 'pods', kind: 'Pod', namespaced: true, verbs: ['list'] }],
      }),
    ],
    '/api/v1/pods': pagesOf(
      await injected({ kind: 'List', items: policies }, pod),
      PODS,
      'ReplicaSet',
    ),
    '/apis/apps/v1/replicasets': pagesOf(workload('ReplicaSet', pod), 3 * WORKLOADS, 'Deployment'),
    '/apis/apps/v1/deployments': pagesOf(workload('Deployment', pod), WORKLOADS),
  };
  await using server = await answeringServer(
    ({ path }) => {
      const { pathname, searchParams } = new URL(path, 'https://localhost');
      return (
        answers[pathname]?.[Number(searchParams.get('continue'))] ??
        json({ metadata: { resourceVersion: '1' }, items: [] })
      );
    },
    { https: true },
  );
  const config = {
    'current-context': 'c',
    contexts: [{ name: 'c', context: { cluster: 'k', user: 'u' } }],
    clusters: [
      {
        name: 'k',
        cluster: { server: server.origin, 'certificate-authority-data': btoa(server.ca ?? '') },
      },
    ],
    users: [{ name: 'u', user: { token: 'any' } }],
  };
  const env = { KUBECONFIG: new ScratchFolder('uses').write('kubeconfig', JSON.stringify(config)) };

  const start = performance.now();
  const theirs = await kubectl(['get', 'pods', '-A', '-o', 'json'], env);
  const kubectlMs = performance.now() - start;
  const ours = await execute(process.execPath, [PROGRAM, 'uses', 'kv/shared', '-A', '-o', 'json'], {
    env,
  });
  const usesMs = performance.now() - start - kubectlMs;
  t.diagnostic(`kubectl: ${Math.round(kubectlMs)} ms, uses: ${Math.round(usesMs)} ms`);

  const { users }: Found = JSON.parse(ours.stdout);
  assert.equal(users.flatMap(({ pods }) => pods).length, PODS);
  assert.equal(JSON.parse(theirs.stdout).items.length, PODS);
  assert.ok(usesMs <= 2 * kubectlMs);
});

import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { parseAllDocuments } from 'yaml';
import type { KubeObject } from '../chart/rendered-chart.ts';
import { blocksIn } from './markdown.ts';

const HELM_EXPRESSION = /\{\{ \.(?:Values|Release)\.[^}]*\}\}/g;

/** Helm's flags for those workloads that use an existing role, or a named AppRole. */
export const SHOWN_SETTINGS = [
  '--set injection.login.mount=kubernetes,injection.login.type=kubernetes',
  `--set-json 'authorization.rules=[{"approles":["web"],"namespaces":["shown"],"roleIds":{"web":"id"}}]'`,
].join(' ');

const read = (file: string) => readFileSync(file, 'utf8');

/** The workloads in the manual and the examples, with unique names in this namespace. None of them creates a pod. */
export function shownWorkloads(namespace: string): KubeObject[] {
  const texts = [
    ...globSync(['README.md', 'docs/**/*.md']).flatMap((page) => blocksIn(read(page), 'yaml')),
    ...globSync(['deploy/examples/*.yaml', 'deploy/examples/generated-configmap/*.yaml']).map(read),
  ];
  const workloads = texts
    .map((text) => text.replace(HELM_EXPRESSION, 'value'))
    .flatMap((text) => [...parseAllDocuments(text, { logLevel: 'error' })])
    .flatMap((document) => (document.errors.length === 0 && document.toJS()) || [])
    .filter((one) => /^(apps|batch)\//.test(one.apiVersion) && one.spec)
    .map((one, at) => ({
      ...one,
      metadata: { ...one.metadata, namespace, name: `shown-${at}`, annotations: withoutHooks(one) },
      spec: { ...one.spec, ...(one.kind.endsWith('Job') ? { suspend: true } : { replicas: 0 }) },
    }));
  assert.ok(workloads.length > 15, `${workloads.length} workloads`);
  return workloads;
}

/** Argo CD would wait for a suspended Job that is a hook. */
function withoutHooks({ metadata }: KubeObject): object {
  const annotations = Object.entries(metadata?.annotations ?? {});
  return Object.fromEntries(annotations.filter(([key]) => !/\/(hook|sync-wave)/.test(key)));
}

/** Readers copy the manifests, so each one with rollouts meets the conditions of the README's promise about wrong values. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from 'yaml';
import { blocksIn } from '../../support/docs/markdown.ts';

const ROOT = new URL('../../../', import.meta.url);
const FILES = ['README.md', '{docs,deploy}/**/*.md', 'deploy/examples/**/*.yaml'];

test('each workload or patch with rollouts has maxUnavailable: 0 and a readiness probe', () => {
  const workloads = globSync(FILES, { cwd: ROOT }).flatMap((file) => {
    const text = readFileSync(new URL(file, ROOT), 'utf8');
    return (file.endsWith('.md') ? blocksIn(text, 'yaml') : [text])
      .flatMap((block) => block.split(/^---$/m))
      .filter((document) => /vault-on-change: ['"]?rollout/.test(document))
      .map((document) => ({ file, spec: parse(document).spec }))
      .filter(({ spec }) => spec?.template);
  });
  assert.ok(workloads.length > 10);
  const unsafe = workloads.filter(
    ({ spec: { strategy, template } }) =>
      strategy?.rollingUpdate?.maxUnavailable !== 0 || !template.spec?.containers[0].readinessProbe,
  );
  assert.deepEqual(
    unsafe.map(({ file }) => file),
    [],
  );
});

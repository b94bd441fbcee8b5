import assert from 'node:assert/strict';
import { chmodSync, readFileSync, symlinkSync } from 'node:fs';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { renderedText } from '../../support/chart/rendered-chart.ts';
import { blocksIn, commandsIn, sectionOf } from '../../support/docs/markdown.ts';
import { execute } from '../../support/execute.ts';
import { envOf } from '../../support/inject/inject.ts';
import { SERVED } from '../../support/inject/pods.ts';
import { builtProgram } from '../../support/installation/programs.ts';
import { objectsIn } from '../../support/real/kube-objects.ts';
import { findBinary } from '../../support/real/process/binaries.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

test('`inject` is a post-renderer of Helm, as the guide says', async () => {
  const guide = readFileSync(
    new URL('../../../docs/how-to/older-clusters.md', import.meta.url),
    'utf8',
  );
  const section = sectionOf(guide, 'With Helm 4');
  const folder = new ScratchFolder('post-renderer');
  const { namespace: _, ...metadata } = SERVED.token.metadata;
  folder.write('inject-plugin/plugin.yaml', blocksIn(section, 'yaml')[0] ?? '');
  folder.write('policy.yaml', await renderedText('injection'));
  folder.write('web-chart/Chart.yaml', '{ apiVersion: v2, name: web, version: 1.0.0 }');
  folder.write('web-chart/templates/pod.yaml', stringify({ ...SERVED.token, metadata }));
  const program = `'${process.execPath}' '${builtProgram('kubernetes-vault')}'`;
  chmodSync(folder.write('bin/kubernetes-vault', `#!/bin/sh\nexec ${program} "$@"\n`), 0o755);
  symlinkSync(findBinary('helm'), folder.file('bin/helm'));

  const { stdout } = await execute('/bin/sh', ['-ec', commandsIn(section)], {
    cwd: folder.path,
    env: { HOME: folder.path, PATH: folder.file('bin') },
  });
  const [pod] = objectsIn(stdout.slice(stdout.indexOf('---')));
  assert.equal(envOf(pod.spec.initContainers[0]).VAULT_ROLE_ID, 'id-of-web');
});

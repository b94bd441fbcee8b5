import assert from 'node:assert/strict';
import { chmodSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { version } from '../../../src/shared/base/version.ts';
import { CHARTS } from '../../../tools/release/charts.ts';
import { obtained } from '../../../tools/servers/obtained.ts';
import { execute } from '../../support/execute.ts';
import { findBinary } from '../../support/real/process/binaries.ts';
import { startRegistry } from '../../support/real/registry.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { registriesOf } from './registries.ts';

test('the charts of make push name the registry that they are pushed to', async () => {
  await obtained('docker-registry', process.env);
  await using registry = await startRegistry({ isOpen: true });
  const REGISTRY = `${registry.host}/team`;
  const home = new ScratchFolder('pushed-charts');
  // The charts go first, so an engine that can't build ends the run after a second.
  const docker = '#!/bin/sh\ncase "$*" in *version) exit ;; esac\nexit 1\n';
  chmodSync(home.write('docker', docker), 0o755);
  const PATH = `${home.path}:${dirname(findBinary('helm'))}:${process.env['PATH']}`;
  const env = {
    PATH,
    HOME: home.path,
    REGISTRY,
    PLAIN_HTTP: '1',
    ENGINE: 'docker',
    BASE: home.path,
  };
  const push = join(import.meta.dirname, '../../../tools/push/push.ts');
  await assert.rejects(execute(process.execPath, [push], { env }), /docker build failed/);
  for (const name of CHARTS) {
    const chart = [`oci://${REGISTRY}/charts/${name}`, `--version=${version()}`, '--plain-http'];
    assert.deepEqual(await registriesOf(name, ...chart), [`${REGISTRY}/`]);
  }
});

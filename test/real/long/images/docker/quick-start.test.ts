/** The first commands of docs/start/quick-start.md, up to those of kind. */
import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { version } from '../../../../../src/shared/base/version.ts';
import { platformOf } from '../../../../../tools/images/platform.ts';
import { IMAGES } from '../../../../../tools/images/programs.ts';
import { copySources } from '../../../../../tools/release/copied-checkout.ts';
import { shellBlocksOf } from '../../../../support/docs/manual.ts';
import { execute } from '../../../../support/execute.ts';
import { baseOfDockerfile, makeNodeSystem } from '../../../../support/images/plain-engine.ts';
import { ScratchFolder } from '../../../../support/real/scratch-folder.ts';
import { AS_ROOT, CHECKOUT, withOwnDocker } from './own-docker.ts';

test(
  'Docker builds each image in a new clone, under the name in the manifests',
  AS_ROOT,
  async () => {
    const folder = new ScratchFolder('quick-start');
    const [clone, base] = [folder.file('clone'), folder.file('base')];
    await copySources(CHECKOUT, clone);
    // The daemon's network has no way out, so it gets a base image that has npm's downloads in its cache.
    await makeNodeSystem(base, platformOf(undefined, process.arch), folder.path);
    const download = folder.file('download');
    await copySources(CHECKOUT, download);
    const flags = ['--ignore-scripts', '--no-audit', `--cache=${join(base, 'npm-cache')}`];
    await execute('npm', ['ci', ...flags], { cwd: download });
    appendFileSync(join(base, 'usr/local/etc/npmrc'), 'cache=/npm-cache\noffline=true\n');

    const [block] = shellBlocksOf('start/quick-start', 'Create a cluster, and load the images');
    const [builds] = block.split(/^kind /m);
    const title = '{{index .Config.Labels "org.opencontainers.image.title"}}';
    const commands = [
      `tar -c -C '${base}' . | docker import - ${baseOfDockerfile()} >&2`,
      builds,
      ...IMAGES.flatMap(({ name }) => [
        `docker image inspect --format '${title}' ${name}:${version()}`,
        `docker run --rm ${name}:${version()} version`,
      ]),
    ];
    assert.deepEqual(
      (await withOwnDocker(commands.join('\n'), { cwd: clone })).trim().split('\n'),
      IMAGES.flatMap(({ name }) => [name, version()]),
    );
  },
);

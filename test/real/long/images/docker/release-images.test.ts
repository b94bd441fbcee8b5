/** How docs/how-to/from-release.md gets the images of a release into a registry, or onto a node. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { before, describe, test } from 'node:test';
import { version } from '../../../../../src/shared/base/version.ts';
import { platformOf } from '../../../../../tools/images/platform.ts';
import {
  imageList,
  type ReleasedImage,
  releaseImages,
} from '../../../../../tools/release/images.ts';
import { readReleaseSettings } from '../../../../../tools/release/settings.ts';
import { buildahEnvironment } from '../../../../../tools/servers/buildah.ts';
import { obtained } from '../../../../../tools/servers/obtained.ts';
import { shellBlocksOf } from '../../../../support/docs/manual.ts';
import { ScratchFolder } from '../../../../support/real/scratch-folder.ts';
import { AS_ROOT, CHECKOUT, withOwnDocker } from './own-docker.ts';

const folder = new ScratchFolder('release-images');
const release = folder.file('release');
const images: ReleasedImage[] = [];

/** For each program, the command that prints an image's ID. ctr lists the digests of manifests, which contain it. */
const ID_IN: Readonly<Record<string, (name: string) => string>> = {
  docker: (name) => `docker image inspect --format '{{.Id}}' ${name}`,
  podman: (name) => `podman image inspect --format 'sha256:{{.Id}}' docker.io/library/${name}`,
  ctr: (name) =>
    `ctr -n k8s.io content get $(ctr -n k8s.io images list name==docker.io/library/${name} | grep -o 'sha256:[0-9a-f]*') |
      node -p 'JSON.parse(fs.readFileSync(0)).config.digest'`,
};

async function makeImagesOfRelease(): Promise<void> {
  const { platforms, env } = await readReleaseSettings({}, CHECKOUT);
  const [{ prefix, time }] = platforms;
  const folders = { checkout: CHECKOUT, content: release, scratch: folder.file('scratch') };
  const place = { ...folders, version: version(), prefix, time };
  for (const platform of platforms) {
    images.push(...(await releaseImages(platform, { ...process.env, ...env }, place)));
  }
  folder.write('release/images.txt', imageList(images));
}

/** A `podman` that doesn't use the machine's settings. Its images are in /run, so they end with the namespace. */
async function installPodman(): Promise<void> {
  const podman = await obtained('podman', process.env);
  const conmon = await obtained('conmon', process.env);
  const { PATH: _, ...settings } = buildahEnvironment(folder.file('podman'), 'overlay');
  const engine = `[engine]\nconmon_path = ["${conmon}"]\nlock_type = "file"\n`;
  const network = '[network]\nnetwork_config_dir = "/run/podman-networks"\n';
  writeFileSync(settings['CONTAINERS_CONF'] ?? '', engine + network);
  const variables = Object.entries(settings).map(([name, value]) => `${name}='${value}'`);
  const script = `#!/bin/sh\n${variables.join(' ')} exec '${podman}' --root=/run/podman-data --runroot=/run/podman-state "$@"\n`;
  mkdirSync(folder.file('bin'));
  writeFileSync(folder.file('bin/podman'), script, { mode: 0o755 });
}

/** Types `commands` in the release, and returns the lines that `checks` print afterwards. */
async function printedAfter(commands: string, checks: readonly string[]): Promise<string[]> {
  const script = [`PATH='${folder.file('bin')}':$PATH`, `{\n${commands}\n} >&2`, ...checks];
  return (await withOwnDocker(script.join('\n'), { cwd: release })).trim().split('\n');
}

describe('the images of a release', AS_ROOT, () => {
  before(makeImagesOfRelease);
  before(installPodman);

  test('an internal registry serves each image for each platform, with the ID of images.txt, also after a second push', async () => {
    const [block] = shellBlocksOf('how-to/from-release', 'Push to an internal registry');
    const push = block.replace('registry.example/team', '$REGISTRY');
    const pulls = images.map(
      ({ name, platform }) => `docker pull --platform ${platform} "$REGISTRY/${name}" >&2
        docker image inspect --format '{{.Os}}/{{.Architecture}} {{.Id}}' "$REGISTRY/${name}"`,
    );
    assert.deepEqual(
      await printedAfter(`${push}\n${push}`, pulls),
      images.map(({ platform, id }) => `${platform} ${id}`),
    );
  });

  for (const [program, idOf] of Object.entries(ID_IN)) {
    test(`${program} loads each image under the name in the manifests, with the ID of images.txt`, async () => {
      const [block] = shellBlocksOf('how-to/from-release', 'Load the images without a registry');
      const load = block.split('\n').find((line) => line.startsWith(`${program} `));
      assert.ok(load);
      const { architecture } = platformOf(undefined, process.arch);
      const loaded = images.filter(({ platform }) => platform === `linux/${architecture}`);
      assert.deepEqual(
        await printedAfter(
          load.replace('amd64', architecture),
          loaded.map(({ name }) => idOf(name)),
        ),
        loaded.map(({ id }) => id),
      );
    });
  }
});

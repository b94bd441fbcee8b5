import assert from 'node:assert/strict';
import { test } from 'node:test';
import { version } from '../../../../../src/shared/base/version.ts';
import { platformOf } from '../../../../../tools/images/platform.ts';
import { makeDebianRoot } from '../../../../../tools/images/runtime/debian-root.ts';
import { quoting } from '../../../../support/quoting.ts';
import { ScratchFolder } from '../../../../support/real/scratch-folder.ts';
import { AS_ROOT, CHECKOUT, withOwnDocker } from './own-docker.ts';

test(
  'make push finds Docker and its login, keeps the tags, and a pushed image runs',
  AS_ROOT,
  async () => {
    const folder = new ScratchFolder('base');
    const platform = platformOf(undefined, process.arch);
    const foreign = platform.architecture === 'amd64' ? 'arm64' : 'amd64';
    // The daemon's network has no way out, so it can't pull the base image.
    const BASE = folder.file('base');
    await makeDebianRoot(BASE, platform, folder.path);
    // Other tests are using the programs in dist, so they must not be built again.
    const commands = `
    make --old-file=build push REGISTRY="$REGISTRY" PLATFORM=linux/${platform.architecture}
    docker image prune --all --force >/dev/null
    make --old-file=build push REGISTRY="$REGISTRY" PLATFORM=linux/${platform.architecture}
    ! make --old-file=build push REGISTRY="$REGISTRY" PLATFORM=linux/${foreign} 2>&1
    docker image prune --all --force >/dev/null
    helm show chart "oci://$REGISTRY/charts/vault-secrets" --version ${version()}
    echo "It runs: $(docker run --rm "$REGISTRY/kubernetes-vault:${version()}" --version)"`;
    const env = { ...process.env, BASE, ENGINE: '', MAKEFLAGS: '' };
    const stdout = await withOwnDocker(commands, { cwd: CHECKOUT, env });
    assert.match(
      stdout,
      quoting(
        ['tools/images/build-all.ts', 'tools/push/push.ts'],
        /^/,
        'Building with',
        / docker .*^/,
        'Pushed,',
        / .*^name: vault-secrets$/ms,
      ),
    );
    assert.match(stdout, /-init:\S+ \(already there\)$.*-init:\S+ is for [^\n]*PLATFORM/ms);
    assert.match(stdout, new RegExp(`^It runs: .*${version()}`, 'm'));
  },
);

import assert from 'node:assert/strict';
import { appendFileSync, chmodSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { version } from '../../../../src/shared/base/version.ts';
import { FILE_TIME } from '../../../../tools/images/image-files.ts';
import { platformOf } from '../../../../tools/images/platform.ts';
import { IMAGES } from '../../../../tools/images/programs.ts';
import { makeDebianRoot } from '../../../../tools/images/runtime/debian-root.ts';
import { copyPackages, copySources } from '../../../../tools/release/copied-checkout.ts';
import { buildahEnvironment } from '../../../../tools/servers/buildah.ts';
import { obtained } from '../../../../tools/servers/obtained.ts';
import { execute, type Output } from '../../../support/execute.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { findBinary } from '../../../support/real/process/binaries.ts';
import { type Registry, startRegistry } from '../../../support/real/registry.ts';
import { registryFront } from '../../../support/real/registry-front.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

const CHECKOUT = join(import.meta.dirname, '../../../..');
/** Other tests are using the programs in dist, so they must not be built again. */
const PUSH = 'make --silent --old-file=build push';

const BUILDAH = await obtained('buildah', process.env);
await obtained('docker-registry', process.env);
const registry = await shared(startRegistry());
const { host, user, password } = registry;

/** Someone with an empty home folder, on a machine that trusts the registry's CA. */
class User {
  readonly home = new ScratchFolder('push');

  installs(name: string, script: string): void {
    chmodSync(this.home.write(`bin/${name}`, `#!/bin/sh\n${script}\n`), 0o755);
  }

  types(command: string, input = ''): Promise<Output> {
    const { path } = this.home;
    const env = {
      ...process.env,
      MAKEFLAGS: '',
      PATH: `${path}/bin:${dirname(findBinary('helm'))}:${process.env['PATH']}`,
      DOCKER_CONFIG: path,
      HELM_REGISTRY_CONFIG: this.home.file('helm.json'),
      SSL_CERT_FILE: registry.caFile,
      ENGINE: 'buildah',
    };
    return execute('sh', ['-c', command], { cwd: CHECKOUT, env, input });
  }

  hasDockerLogin(secret: string): void {
    const auths = { [host]: { auth: btoa(`${user}:${secret}`) } };
    this.home.write('config.json', JSON.stringify({ auths }));
  }

  /** The error of a push that must fail before it builds anything. */
  async failsEarly(settings: string): Promise<string> {
    const { stdout, stderr } = await this.types(`! ${PUSH} ${settings}`);
    assert.doesNotMatch(stdout, /Building/);
    return stderr;
  }
}

async function configOf(from: Registry, repository: string): Promise<Record<string, string>> {
  type Manifest = { config: { digest: string } };
  const { config } = await from.get<Manifest>(`${repository}/manifests/${version()}`);
  const blob = await from.get<string>(`${repository}/blobs/${config.digest}`);
  return JSON.parse(blob);
}

async function assertPushed(to: Registry, folder: string, architecture: string): Promise<void> {
  for (const { name } of IMAGES) {
    assert.equal((await configOf(to, `${folder}/${name}`))['architecture'], architecture);
  }
  for (const name of ['kubernetes-vault', 'vault-secrets']) {
    assert.equal((await configOf(to, `${folder}/charts/${name}`))['name'], name);
  }
}

const OWN = platformOf(undefined, process.arch).architecture;

test('a missing or expired login stops it before the build, and the advised command repairs that', async () => {
  const person = new User();
  const settings = `REGISTRY=${host}/team`;
  const login = `helm registry login ${host}`;
  const notLoggedIn = quoting('tools/push/advice.ts', 'You are not logged in', /.*/, ' run:');
  const advice = new RegExp(`^${notLoggedIn.source} ${login}$`, 'm');
  assert.match(await person.failsEarly(settings), advice);
  person.hasDockerLogin('expired');
  assert.match(await person.failsEarly(settings), advice);

  await person.types(`${login} --username ${user} --password-stdin`, password);
  const { stdout, stderr } = await person.types(`${PUSH} ${settings}`);
  assert.match(
    stdout,
    quoting(
      ['tools/images/build-all.ts', 'tools/push/push.ts'],
      /^/,
      'Building',
      /.*^Pushing \S+-init:.*^/ms,
      'Pushing',
      / oci:.*^/ms,
      'Pushed,',
      / /,
    ),
  );
  assert.ok(!`${stdout}${stderr}`.includes(password));
  await assertPushed(registry, 'team', OWN);
});

test('the same code can be pushed again, other code or another platform is refused, and the advice works', async () => {
  const person = new User();
  person.hasDockerLogin(password);
  const settings = `REGISTRY=${host}/again`;
  await person.types(`${PUSH} ${settings} WITHOUT=charts`);
  const pushed = await configOf(registry, 'again/kubernetes-vault-init');
  // A commit that changes only the manual has another revision, and the same code.
  const { stdout } = await person.types(`${PUSH} ${settings} REVISION=later`);
  assert.doesNotMatch(stdout, /Building/);
  await assertPushed(registry, 'again', OWN);

  const foreign = `PLATFORM=linux/${OWN === 'amd64' ? 'arm64' : 'amd64'}`;
  assert.match(await person.failsEarly(`${settings} ${foreign}`), new RegExp(`for linux/${OWN}`));

  const newer = person.home.file('newer');
  await copySources(CHECKOUT, newer);
  await copyPackages(CHECKOUT, newer);
  appendFileSync(join(newer, 'src/bin/kubernetes-vault-init.ts'), 'process.title = "newer";');
  const inNewer = `make --silent -C '${newer}' --old-file=node_modules/.package-lock.json`;
  const { stderr } = await person.types(`! ${inNewer} push ${settings}`);
  assert.deepEqual(stderr.match(/[\w-]+(?=:[^\s/]+ has other code)/g), ['kubernetes-vault-init']);
  const [advised] = /REGISTRY=\S+/.exec(stderr) ?? assert.fail(stderr);
  await person.types(`${inNewer} push ${advised}`);
  await assertPushed(registry, 'again/build-2', OWN);
  assert.deepEqual(await configOf(registry, 'again/kubernetes-vault-init'), pushed);
});

test('buildah gets a login from a credential store, and WITHOUT=charts pushes only the images', async () => {
  const person = new User();
  const answer = JSON.stringify({ Username: user, Secret: password });
  person.installs(
    'docker-credential-test',
    `[ "$HOME" = '${process.env['HOME']}' ] && echo '${answer}'`,
  );
  person.home.write('config.json', JSON.stringify({ auths: { [host]: {} }, credsStore: 'test' }));
  await person.types(`${PUSH} REGISTRY=${host}/flat WITHOUT=charts`);
  const { repositories } = await registry.get<{ repositories: string[] }>('_catalog');
  assert.deepEqual(
    repositories.filter((name) => name.startsWith('flat/')),
    IMAGES.map(({ name }) => `flat/${name}`),
  );
});

test('a registry without TLS needs PLAIN_HTTP=1, and an open one needs no login', async () => {
  await using open = await startRegistry({ isOpen: true });
  const person = new User();
  const settings = `REGISTRY=${open.host}/team`;
  assert.match(await person.failsEarly(settings), /add PLAIN_HTTP=1/);
  await person.types(`${PUSH} ${settings} PLAIN_HTTP=1`);
  await assertPushed(open, 'team', OWN);
});

test('a tag is kept if its layers or its manifest are denied, and is pushed again after Quay has deleted it', async () => {
  await using open = await startRegistry({ isOpen: true });
  using front = await registryFront(open);
  const person = new User();
  const settings = (to: string) => `REGISTRY=${to}/team PLAIN_HTTP=1 WITHOUT=charts`;
  await person.types(`${PUSH} ${settings(open.host)}`);
  const throughFront = settings(front.host);

  front.rejects('blobs', 403, 'DENIED', 'Forbidden');
  assert.match(
    await person.failsEarly(`${throughFront} ASSUME_NEW=1`),
    quoting('tools/push/advice.ts', 'exists, but could not be pulled'),
  );
  front.rejects('manifests', 403, 'DENIED', 'Forbidden');
  assert.match(
    await person.failsEarly(throughFront),
    quoting('tools/push/advice.ts', 'it is unknown whether'),
  );
  const message = `Tag ${version()} was deleted or has expired. To pull, revive via time machine`;
  front.rejects('manifests', 404, 'TAG_EXPIRED', message);
  await person.types(`${PUSH} ${throughFront}`);
  assert.equal(front.pushed.length, IMAGES.length);
});

test('an unknown CA is named before the build', async () => {
  const error = await new User().failsEarly(`REGISTRY=${host} SSL_CERT_FILE=`);
  assert.match(error, quoting('tools/push/advice.ts', "does not trust the registry's certificate"));
});

// Buildah takes Docker's arguments here. That proves our side of a Mac, and nothing about Docker itself.
test('as on a Mac, it takes Docker and its login, and builds for the other architecture', async () => {
  const person = new User();
  const { home } = person;
  const platform = platformOf(undefined, OWN === 'amd64' ? 'arm64' : 'x64');
  const settings = `LIKE_MACOS=1 ENGINE= REGISTRY=${host}/mac PLATFORM=linux/${platform.architecture}`;
  person.installs('node', `exec '${process.execPath}' --no-js-explicit-resource-management "$@"`);
  person.installs('docker', 'echo Is the docker daemon running?; exit 1');
  assert.match(await person.failsEarly(settings), /needs docker 23 .* daemon running/);

  const variables = Object.entries(buildahEnvironment(home.file('buildah')));
  const asRoot = process.getuid?.() === 0 ? '' : 'unshare --user --map-root-user';
  person.installs(
    'docker',
    `case "$*" in *version) exit ;; esac
    for word; do
      case $word in --build-context=build=*) stat -c %Y "\${word#*=*=}/image/runtime/usr/bin/node" >'${home.file('time')}' ;; esac
    done
    export BUILDAH_ISOLATION=chroot ${variables.map(([name, value]) => `${name}='${value}'`).join(' ')}
    exec ${asRoot} '${BUILDAH}' "$@"`,
  );
  await person.types(`helm registry login ${host} --username ${user} --password-stdin`, password);
  assert.match(await person.failsEarly(settings), new RegExp(`run: docker login ${host}$`, 'm'));

  person.hasDockerLogin(password);
  await makeDebianRoot(home.file('base'), platform, home.path);
  await person.types(`${PUSH} ${settings} BASE='${home.file('base')}'`);
  await assertPushed(registry, 'mac', platform.architecture);
  const time = Number(readFileSync(home.file('time'), 'utf8'));
  assert.ok(
    time > FILE_TIME,
    'with a fixed time, BuildKit would reuse the files of the last build',
  );
});

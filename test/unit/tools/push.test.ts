import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { CODE_LABEL } from '../../../tools/images/code-digest.ts';
import { ENGINES } from '../../../tools/images/engine/engine.ts';
import { adviceFor, adviceForConflicts } from '../../../tools/push/advice.ts';
import { readDestination } from '../../../tools/push/destination.ts';
import { findLogin } from '../../../tools/push/login.ts';
import { presenceAfter } from '../../../tools/push/presence.ts';
import { readInspection } from '../../../tools/push/uploads.ts';
import { execute } from '../../support/execute.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

test('the charts go into a folder beside the images', () => {
  for (const host of ['registry.example', 'localhost', 'registry:5000', '[::1]:5000']) {
    assert.deepEqual(readDestination({ REGISTRY: `${host}/a-team/b_c/` }), {
      host,
      images: `${host}/a-team/b_c`,
      charts: `oci://${host}/a-team/b_c/charts`,
      isPlainHttp: false,
    });
  }
});

test('a missing or malformed REGISTRY is refused with an example, and is not repeated', () => {
  assert.throws(
    () => readDestination({ REGISTRY: '' }),
    /REGISTRY is not set.*make push REGISTRY=/,
  );
  const paths = ['Team', 'team:1', 'a b', '/team'].map((path) => `r.example/${path}`);
  for (const REGISTRY of ['https://r.example', 'me:word@r.example', 'no-host/team', ...paths]) {
    assert.throws(
      () => readDestination({ REGISTRY }),
      ({ message }: Error) => message.startsWith('REGISTRY must be') && !message.includes(REGISTRY),
      REGISTRY,
    );
  }
});

test('Docker Hub takes only the images', () => {
  const REGISTRY = 'docker.io/team';
  assert.throws(() => readDestination({ REGISTRY }), /Add WITHOUT=charts/);
  assert.equal(readDestination({ REGISTRY, WITHOUT: 'charts' }).charts, undefined);
});

test('a missing Helm is named before anything else happens', async () => {
  const program = join(import.meta.dirname, '../../../tools/push/push.ts');
  const env = { PATH: '', REGISTRY: 'registry.example' };
  await assert.rejects(execute(process.execPath, [program], { env }), {
    stdout: '',
    stderr: /^push: helm is not in your PATH\. Install .*\n$/,
  });
});

test('the login of the advised command wins, and files without the host are passed over', () => {
  const home = new ScratchFolder('logins');
  const env = { HOME: home.path, XDG_RUNTIME_DIR: home.file('run') };
  const logIn = (file: string, key: string) => home.write(file, `{"auths": {"${key}": {}}}`);
  const chosen = () =>
    ENGINES.map(
      (name) => findLogin(name, 'docker.io', env, home.path).variables['REGISTRY_AUTH_FILE'],
    );
  logIn('run/containers/auth.json', 'other.example');
  home.write('.config/helm/registry/config.json', '{damaged');
  assert.deepEqual(chosen(), Array(3).fill(home.file('helpers.json')));
  const docker = logIn('.docker/config.json', 'https://index.docker.io/v1/');
  assert.deepEqual(chosen(), [docker, docker, docker]);
  const podman = logIn('run/containers/auth.json', 'docker.io');
  const helm = logIn('.config/helm/registry/config.json', 'docker.io');
  assert.deepEqual(chosen(), [docker, podman, helm]);
});

test('only a refusal by the registry is blamed on the login', () => {
  for (const message of [
    'denied: requested access',
    'no basic auth credentials',
    '403 Forbidden',
  ]) {
    assert.match(adviceFor(message, 'docker login') ?? '', /run: docker login$/);
  }
  for (const message of ['open /a: permission denied', 'connection refused']) {
    assert.equal(adviceFor(message, 'docker login'), undefined);
  }
});

test('only the answer for the manifest shows whether a tag exists', () => {
  const outputs = {
    absent: [
      'Error response from daemon: manifest for r.example/a:1 not found: manifest unknown',
      'Error: r.example/charts/a:1: not found',
      "name unknown: The repository with name 'a' does not exist in the registry",
      'unknown: artifact team/a:1 not found',
      'unknown: Tag 1 was deleted or has expired. To pull, revive via time machine',
      'unauthorized: access to the requested resource is not authorized',
    ],
    'other-platform': ['no match for platform in manifest: not found'],
    unreadable: [
      'error pulling image configuration: download failed after attempts=1: 403 Forbidden',
      '1: Pulling from team/a\ndenied: requested access to the resource is denied',
      'failed to perform "Fetch" on source: sha256:0a1b: not found',
      'reading manifest sha256:0a1b in r.example/a: manifest unknown',
    ],
    unknown: [
      'dial tcp 127.0.0.1:5000: connect: connection refused',
      'toomanyrequests: You have reached your pull rate limit',
      'denied: User: ci is not authorized to perform: ecr:BatchGetImage',
      'reading manifest 1 in r.example/a: StatusCode: 403, Forbidden',
      'exec: "docker-credential-desktop": executable file not found in $PATH',
      'error getting credentials: docker-credential-pass: gpg: not found',
    ],
  };
  for (const [expected, examples] of Object.entries(outputs)) {
    for (const output of examples)
      assert.equal(presenceAfter(output, 'r.example'), expected, output);
  }
});

test('a denial means a new repository only where the push would be denied too', () => {
  const denial =
    "pull access denied for team/a, repository does not exist or may require 'docker login'";
  assert.deepEqual(
    ['docker.io', 'quay.io', 'ghcr.io', 'r.example'].map((host) => presenceAfter(denial, host)),
    ['absent', 'absent', 'absent', 'unknown'],
  );
  assert.equal(presenceAfter(`1: Pulling from team/a\n${denial}`, 'docker.io'), 'unreadable');
});

test('the advised path is the next build, except on Docker Hub, which has no nested repositories', () => {
  const advised = (images: string) => /REGISTRY=(\S+)/.exec(adviceForConflicts([], images))?.[1];
  assert.deepEqual(['r.example/team', 'r.example/team/build-9', 'docker.io/team'].map(advised), [
    'r.example/team/build-2',
    'r.example/team/build-10',
    'docker.io/ANOTHER-ACCOUNT',
  ]);
});

test("an image's platform and code are read from the format of Docker and Podman, and from buildah's", () => {
  const config = { Labels: { [CODE_LABEL]: 'sha256:1' } };
  for (const printed of [
    [{ Architecture: 'arm64', Config: config }],
    { Config: '{}', OCIv1: { architecture: 'arm64', config } },
  ]) {
    const found = readInspection(JSON.stringify(printed));
    assert.deepEqual(found, { architecture: 'arm64', code: 'sha256:1' });
  }
});

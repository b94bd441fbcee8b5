import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { choiceFlags } from '../../../src/shared/kube/api/kubeconfig-choice.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { tokenIssuer } from '../../support/vault/service-accounts.ts';

const ROOT = join(import.meta.dirname, '..', '..', '..');

/** One answer serves every request. Only the cluster below /prod gives it. */
const ANSWER = JSON.stringify({
  gitVersion: 'v1.33.1',
  metadata: { uid: '1' },
  issuer: 'https://issuer',
  keys: [createPublicKey(tokenIssuer().publicKeyPem).export({ format: 'jwk' })],
});
const server = createServer(({ url }, response) =>
  url?.startsWith('/prod/') ? response.end(ANSWER) : response.writeHead(403).end('{}'),
);
await once(server.listen(0, '127.0.0.1'), 'listening');
after(() => server.close());
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

const folder = new ScratchFolder('context');
const kubeconfig = folder.write(
  'kubeconfig',
  `current-context: test
contexts:
  - { name: test, context: { cluster: test } }
  - { name: prod, context: { cluster: blue, namespace: shop } }
clusters:
  - { name: test, cluster: { server: '${url}/test' } }
  - { name: blue, cluster: { server: '${url}/prod' } }`,
);
const PROD = ['--kubeconfig', kubeconfig, '--context', 'prod'];

function run(...args: string[]) {
  const env = { PATH: folder.path, HOME: folder.path, VAULT_ADDR: url };
  return new Promise<{ code: unknown; printed: string }>((resolve) => {
    execFile(
      process.execPath,
      [join(ROOT, 'dist/command.mjs'), ...args],
      { env },
      (error, ...texts) => resolve({ code: error?.code ?? 0, printed: texts.join('') }),
    );
  });
}

test('an unknown context names the known ones, and a missing kubeconfig is not passed over', async () => {
  assert.deepEqual(await run('--context', 'prd', 'setup', '--kubeconfig', kubeconfig), {
    code: 2,
    printed:
      "kubernetes-vault: there is no context 'prd'. The kubeconfig has these:\n  prod\n  test\n",
  });
  assert.deepEqual(await run('inject', '--kubeconfig', '/missing'), {
    code: 2,
    printed: "kubernetes-vault: the kubeconfig '/missing' does not exist\n",
  });
});

test("setup asks the context's cluster, and takes its name", async () => {
  const { code, printed } = await run('setup', '--remove', ...PROD);
  assert.equal(code, 0, printed);
  assert.match(printed, /in the cluster blue\./);
});

test("inject uses the context's namespace, and checks the version of its cluster", async () => {
  const annotations = {
    'pod.boostport.com/vault-approle': 'web',
    'pod.boostport.com/vault-role-id': 'web-id',
    'pod.boostport.com/vault-env': 'A = secret/a#b',
  };
  const spec = { containers: [{ name: 'web', image: 'web' }] };
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web', annotations }, spec };
  const policy = join(ROOT, 'deploy/helm/kubernetes-vault/files/injection/policy.yaml');
  const file = folder.write('pod.json', JSON.stringify(pod));
  const { printed } = await run(...PROD, 'inject', '-f', file, '--policy', policy);
  assert.match(printed, /shop\/web: .*v1\.33\.1/);
});

test('status passes both flags to kubectl', async () => {
  chmodSync(folder.write('kubectl', '#!/bin/sh\necho "$@" >&2; exit 1'), 0o755);
  const { printed } = await run(...PROD, 'status');
  assert.ok(printed.includes(`get pods --kubeconfig=${kubeconfig} --context=prod `), printed);
});

test("the doctor asks the context's cluster, and names it in the commands of its remedies", async () => {
  const config = folder.write(
    'config.yml',
    `vault: { addr: '${url}', token: t }
kubernetes: { watchNamespace: shop, serviceNamespace: kv, service: kv }
authorization: { rules: [] }`,
  );
  const { printed } = await run('doctor', '--config', config, '-o', 'json', ...PROD);
  assert.ok(printed.includes('v1.33.1'), printed);
  assert.ok(printed.includes(`kubectl ${PROD.join(' ')} `), printed);
});

test('status exits with 1 for an unknown context or a broken kubeconfig, and needs neither with --url', async () => {
  folder.write('broken', 'a: [');
  for (const [args, expected] of [
    [['--kubeconfig=~/kubeconfig'], /there is no context 'prd'/],
    [['--kubeconfig=~/broken'], /is not valid YAML/],
    [['--kubeconfig=~/kubeconfig', '--url', url], /403/],
  ] as const) {
    const { code, printed } = await run('status', '--context=prd', ...args);
    assert.match(printed, expected);
    assert.equal(code, 1);
  }
});

test('the doctor leaves the text that it quotes as it is', async () => {
  const config = folder.write('kubectl get.yml', 'vault: 1');
  const { printed } = await run('doctor', '--config', config, ...PROD);
  assert.ok(printed.includes(config), printed);
});

test('a pipe is refused as the kubeconfig, because a second reader would find it empty', async () => {
  execFileSync('mkfifo', [folder.file('pipe')]);
  const { code, printed } = await run('inject', '--policy=/missing', '--kubeconfig=~/pipe');
  assert.match(printed, /is a pipe/);
  assert.equal(code, 2);
});

test('control characters in the names of a kubeconfig are escaped', async () => {
  const name = "a\x1b[2J'\u202e";
  const contexts = [{ name, context: { cluster: name } }];
  const clusters = [{ name, cluster: { server: `${url}/prod` } }];
  const odd = ['--kubeconfig', folder.write(`odd${name}`, JSON.stringify({ contexts, clusters }))];
  const config = folder.write(
    'odd.yml',
    `vault: { addr: '${url}', token: t }
kubernetes: { watchNamespace: shop, serviceNamespace: kv, service: kv }
authorization: { rules: [] }`,
  );
  chmodSync(folder.write('kubectl', '#!/bin/sh\necho "$@" >&2; exit 1'), 0o755);
  for (const args of [
    ['cleanup', ...odd, '--context', 'b\x1b'],
    ['cleanup', '--kubeconfig', `/missing${name}`],
    ['status', '--kubeconfig', folder.write(`broken${name}`, 'a: ['), '--context', 'b'],
    ['status', ...odd, '--context', name],
    ['doctor', '--config', config, ...odd, '--context', name],
  ]) {
    const { printed } = await run(...args);
    assert.match(printed, /\\x1b/);
    assert.doesNotMatch(printed.replaceAll('\n', ''), /\p{C}/u);
  }
  const words = execFileSync('bash', ['-c', `printf '%s\\n'${choiceFlags({ context: name })}`]);
  assert.equal(String(words), `--context\n${name}\n`);
});

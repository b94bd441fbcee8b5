/** `inject` as a program, without a cluster. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse, stringify } from 'yaml';
import { execute } from '../../../support/execute.ts';
import { formerCheckout, formerDist } from '../../../support/former/former-dist.ts';
import { policyWith } from '../../../support/inject/inject.ts';
import { agentPod, ourPod, RESTART, SERVED, workload } from '../../../support/inject/pods.ts';
import { builtProgram } from '../../../support/installation/programs.ts';
import { quoting } from '../../../support/quoting.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

/** The first release with `inject`. */
const FIRST = { version: '1.0.0-alpha.4', commit: 'd65d7782880e717b0486c45b004cacb9f8ffd6af' };

const folder = new ScratchFolder('inject');
const roleIds = [{ approle: 'web', namespaces: '^shop$', roleId: 'id' }];
folder.write('policy.json', JSON.stringify(policyWith({ roleIds })));

async function run(program: string, input: string, ...args: string[]): Promise<string> {
  const env = { KUBECONFIG: folder.file('kubeconfig') };
  return (await execute(process.execPath, [program, 'inject', ...args], { env, input })).stdout;
}

function inject(input: string, ...args: string[]): Promise<string> {
  const policy = `--policy=${folder.file('policy.json')}`;
  return run(builtProgram('kubernetes-vault'), input, policy, ...args);
}

test('what the first release has injected is brought up to date', async () => {
  const checkout = await formerCheckout(FIRST, folder.path);
  const path = join(checkout, 'deploy/helm/kubernetes-vault/files/injection/policy.yaml');
  const policy = parse(readFileSync(path, 'utf8'));
  const setting = policy.spec.variables.find(({ name }: { name: string }) => name === 'roleIds');
  setting.expression = JSON.stringify(roleIds);
  folder.write('first.json', JSON.stringify(policy));
  const { token, variables, files, chosen, restart, agent, agentOnce } = SERVED;
  const pods = [token, variables, files, chosen, restart, ourPod(RESTART), agent, agentOnce];
  const manifest = stringify({
    kind: 'List',
    items: pods.map((pod) => workload('Deployment', pod)),
  });

  const program = join(await formerDist(FIRST), 'kubernetes-vault.mjs');
  const old = await run(
    program,
    manifest,
    `--policy=${folder.file('first.json')}`,
    '--agent-annotations',
  );
  const [updated, fresh] = [await inject(old), await inject(manifest, '--agent-annotations')];
  assert.notDeepEqual(parse(old), parse(fresh));
  assert.deepEqual(parse(updated), parse(fresh));
});

test("the kubeconfig's namespace is for objects that name none, unless --namespace names one", async () => {
  const { metadata, ...rest } = SERVED.token;
  const bare = stringify({ ...rest, metadata: { ...metadata, namespace: undefined } });
  const contexts = [{ name: 'c', context: { namespace: 'shop' } }];
  folder.write('kubeconfig', stringify({ 'current-context': 'c', contexts }));
  assert.match(await inject(bare), /VAULT_ROLE_ID/);
  await assert.rejects(
    inject(bare, '-n', 'other'),
    quoting('deploy/policies/pieces/conflicts.yaml', 'no role_id in the namespace', / other/),
  );

  folder.write('kubeconfig', '{');
  await assert.rejects(
    inject(bare),
    quoting(
      ['src/shared/kube/api/kubeconfig.ts', 'src/cli/inject/run-inject.ts'],
      'cannot read the kubeconfig',
      /.* /,
      'with --namespace',
    ),
  );
  assert.match(await inject(stringify(SERVED.token)), /VAULT_ROLE_ID/);
});

test('--auth-path names the mount of the report', async () => {
  const report = (mount: string) =>
    inject(stringify(agentPod()), '--report', '-f', '-', '--auth-path', mount);
  assert.match(await report('auth/test/'), /^move auth\/test\/role\/web /m);
  await assert.rejects(
    report('auth/../kv'),
    quoting('src/bin/command-line/subcommands.ts', 'Write it as auth/kubernetes'),
  );
});

test('with --policy, a cluster that hangs is given up, and no login plugin runs', async () => {
  await using server = createServer((socket) => socket.resume());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const cluster = { server: `https://127.0.0.1:${(server.address() as AddressInfo).port}` };
  const exec = { command: '/usr/bin/touch', args: [folder.file('logged-in')] };
  const kubeconfig = {
    'current-context': 'c',
    contexts: [{ name: 'c', context: { cluster: 'k', user: 'u' } }],
    clusters: [{ name: 'k', cluster }],
    users: [{ name: 'u', user: { exec } }],
  };
  folder.write('kubeconfig', stringify(kubeconfig));
  let connections = 0;
  server.on('connection', () => (connections += 1));
  assert.match(await inject(stringify(SERVED.variables)), /fileKeyRef/);
  assert.deepEqual([connections, existsSync(folder.file('logged-in'))], [1, false]);
});

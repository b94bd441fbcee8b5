import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { builtProgram } from '../../support/installation/programs.ts';
import { Program } from '../../support/program.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const RUNNING = { ready: true, state: { running: {} } };
const FINDING = {
  check: 'vault.sealed',
  result: 'failed',
  reason: 'it is sealed',
  remedy: 'run: kubectl get pods',
  commands: ['kubectl get pods'],
};
const REPORTS = `echo 'kubernetes-vault: Vault is slow' >&2; echo '${JSON.stringify({ findings: [FINDING] })}'
  echo 'command terminated with exit code 1' >&2; exit 1`;
const FORBIDS = `echo 'Error from server (Forbidden): it is forbidden' >&2; exit 1`;

function controller(name: string, status: object = RUNNING) {
  const containers = [
    { name: 'proxy' },
    { name: 'kubernetes-vault', args: ['--config', '/a.yml'] },
  ];
  const containerStatuses = [{ name: 'kubernetes-vault', ...status }];
  return {
    metadata: { namespace: 'kv', name },
    spec: { containers },
    status: { containerStatuses },
  };
}

interface Cluster {
  readonly pods?: readonly object[];
  /** Shell commands, in place of those of kubectl. */
  readonly exec?: string;
  readonly policies?: string;
  readonly hasKubectl?: boolean;
}

/** Runs the command on a machine without a configuration. `sent` has the arguments and the input of `kubectl exec`. */
async function typed(args: string[], cluster: Cluster = {}) {
  const list = (items: readonly object[]) => `echo '${JSON.stringify({ items })}'`;
  const { pods = [controller('kv-0')], exec = REPORTS, hasKubectl = true } = cluster;
  const { policies = list([{ kind: 'NetworkPolicy' }]) } = cluster;
  const folder = new ScratchFolder('remote-doctor');
  const sent = folder.write('sent', '');
  const script = `#!/bin/sh
    case "$*" in
      'get pods'*) ${list(pods)} ;;
      'get networkpolicies'*) ${policies} ;;
      'get namespaces'*) ${list([{ kind: 'Namespace' }])} ;;
      get*) ${FORBIDS} ;;
      *) echo "$@" >>${sent}; /bin/cat >>${sent}; ${exec} ;;
    esac`;
  if (hasKubectl) writeFileSync(folder.file('kubectl'), script, { mode: 0o755 });
  const environment = { PATH: folder.path, KUBECONFIG: folder.file('none') };
  const file = builtProgram('kubernetes-vault');
  const program = new Program({ name: 'doctor', file, args: ['doctor', ...args], environment });
  const code = await program.ended;
  const { printed, errors } = program;
  const result = { code, printed, errors, sent: readFileSync(sent, 'utf8') };
  folder.remove();
  return result;
}

test('the doctor runs in a controller, and its report, progress and exit code arrive', async () => {
  const { code, printed, errors, sent } = await typed(['--context=prod', '--role=web', '-n', 'kv']);
  assert.equal(
    sent,
    '--context=prod exec --namespace=kv --container=kubernetes-vault kv-0 -- kubernetes-vault doctor --role=web --config=/a.yml --output=json\n',
  );
  assert.match(printed, /✗ vault\.sealed +it is sealed\n +→ run: kubectl --context prod get pods/);
  assert.equal(errors, 'kubernetes-vault: Vault is slow\n');
  assert.equal(code, 1);
  const json = await typed(['-o', 'json']);
  const [remote, local] = JSON.parse(json.printed.replace(json.errors, '')).findings;
  assert.deepEqual(remote, FINDING);
  // This check runs on the user's machine, which has no kubeconfig here.
  assert.deepEqual([local.check, local.result], ['injection.workloads', 'skipped']);
});

test("doctor pod gets the NetworkPolicies from the user's kubectl, and runs without them too", async () => {
  const { sent, printed } = await typed(['pod', 'shop/web']);
  assert.match(
    sent,
    /--stdin -- .* pod shop\/web --network-policies=- .*\n.*"NetworkPolicy".*"Namespace"/,
  );
  assert.match(printed, /^shop\/web: vault\.sealed: /m);
  const denied = await typed(['pod', 'shop/web'], { policies: FORBIDS });
  assert.doesNotMatch(denied.sent, /network-policies/);
  assert.match(denied.errors, /the NetworkPolicies are not checked: .*Forbidden/);
  const missing = await typed(['pod', 'shop/web', '--network-policies=/missing']);
  assert.match(missing.errors, /--network-policies cannot be used: ENOENT/);
});

test("a controller that can't start is a finding, and another one runs the doctor", async () => {
  const terminated = { exitCode: 2, reason: 'Error' };
  const crashing = controller('a', { state: { waiting: {} }, lastState: { terminated } });
  const unpulled = controller('b', { state: { waiting: { reason: 'ImagePullBackOff' } } });
  const none = await typed([], { pods: [crashing, unpulled] });
  assert.match(none.printed, /✗ controllers kv\/a +it has exited with code 2.*\n.* logs a /);
  assert.match(none.printed, /✗ controllers kv\/b +.*ImagePullBackOff.*\n.* describe pod b/);
  assert.deepEqual([none.code, none.sent], [1, '']);

  const exec = `case "$*" in *lost*) echo 'error dialing backend' >&2; exit 1 ;; esac; ${REPORTS}`;
  const some = await typed([], { pods: [crashing, controller('lost'), controller('c')], exec });
  assert.match(some.printed, /✗ vault\.sealed .*\n.*\n! controllers kv\/a /);
});

test("if the doctor can't run, the command says what to do", async () => {
  for (const [args, cluster, expected] of [
    [[], { hasKubectl: false }, /kubectl is not on the PATH\. Install it, or .*--config/],
    [[], { pods: [] }, /found no running pod with the label app=kubernetes-vault/],
    [
      ['-n', 'shop'],
      { pods: [] },
      /^\S+ no controller runs in shop.* leave it out.* status -n shop/,
    ],
    [['-n', 'shop', '--context=prod'], { pods: [] }, /--context prod status -n shop/],
    [['-n', 'kv', '-l', 'app=typo'], { pods: [] }, /no running pod with the label app=typo/],
    [[], { exec: FORBIDS }, /don't have permission to run a command .*pods\/exec.*events/],
    [[], { exec: 'echo timeout >&2; exit 1' }, /cannot run the doctor .*\n +kv\/kv-0: timeout/],
    [['-n', 'kv', '--pre'], {}, /cannot be used with --pre or --config/],
  ] as const) {
    const { code, errors } = await typed([...args], cluster);
    assert.match(errors, expected);
    assert.equal(code, 2);
  }
});

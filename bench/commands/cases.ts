/** The rows of the scenario `commands`: what runs, how its result is verified, and its baseline. */
import assert from 'node:assert/strict';
import { copyFileSync, globSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { stringify } from 'yaml';
import type { Finding } from '../../src/cli/doctor/finding.ts';
import { groupPods } from '../../src/controller/status/collect/groups.ts';
import { encodePush } from '../../src/shared/wire/push.ts';
import { serveHttp } from '../../test/embedded/http-server.ts';
import { logIn } from '../../test/support/cleanup.ts';
import { teams } from '../../test/support/convert.ts';
import { forEachAtOnce } from '../../test/support/for-each-at-once.ts';
import { entryPointOf } from '../../test/support/images/entry-point.ts';
import { post } from '../../test/support/init/post.ts';
import { builtProgram } from '../../test/support/installation/programs.ts';
import { freePort } from '../../test/support/real/process/free-port.ts';
import { aStatus, NOW } from '../../test/support/status.ts';
import { REQUESTS_AT_ONCE } from '../operator/stage.ts';
import type { COLUMNS } from '../report/command-line.ts';
import { agent, assertWritten, bareNode, newFolder, parsing, requesting } from './baselines.ts';
import {
  deployment,
  type File,
  fileForEach,
  fileWithBranch,
  lines,
  SIZES,
  type Size,
  times,
  workloads,
} from './inputs.ts';
import type { Job, Pair } from './job.ts';
import { HOME, SETUP, type Stage } from './stage.ts';
import { OBJECTS, writersStart } from './writer.ts';

export interface Case {
  readonly command: string;
  /** A text names an input that has only one size. */
  readonly input: readonly [count: keyof Size, noun: string] | string;
  readonly baseline: 'Agent' | 'parsing' | 'requests' | 'copying' | 'Node';
  readonly usesVault: boolean;
  /** It takes so long that it runs only with Vault far away. */
  readonly isSlow?: true;
  /** The most that a column may show for the large input, with Vault far away. */
  readonly target?: readonly [
    column: (typeof COLUMNS)[keyof typeof COLUMNS][number],
    atMost: number,
  ];
  /** Isn't timed. */
  readonly prepare: (stage: Stage, count: number) => Pair | Promise<Pair>;
}

const BESIDE_AGENT = { baseline: 'Agent', usesVault: true } as const;
const BESIDE_PARSING = { baseline: 'parsing', usesVault: false } as const;
const BESIDE_REQUESTS = { baseline: 'requests', usesVault: true } as const;
const BESIDE_NODE = { baseline: 'Node', usesVault: false, target: ['ratio of CPU', 2.5] } as const;

export const CASES: readonly Case[] = [
  {
    command: '`version`',
    input: 'no input',
    ...BESIDE_NODE,
    prepare: (stage) => [cli(stage, 'version', occurrences(/^\d+\.\d+/g, 1)), bareNode],
  },
  { command: 'shell completion', input: 'a flag', ...BESIDE_NODE, prepare: completion },
  {
    command: '`run`',
    input: ['secrets', 'secret'],
    ...BESIDE_AGENT,
    target: ['ratio of times', 1],
    prepare: run,
  },
  {
    command: '`check --vault`',
    input: ['secrets', 'secret'],
    ...BESIDE_AGENT,
    target: ['ratio of times', 1],
    prepare: checkVault,
  },
  {
    command: 'init container with lines',
    input: ['secrets', 'secret'],
    ...BESIDE_AGENT,
    target: ['round trips', 9],
    prepare: initWithLines,
  },
  {
    command: 'init container with paths that omit `data/`',
    input: ['secrets', 'secret'],
    ...BESIDE_AGENT,
    prepare: (stage, count) =>
      init(stage, fileForEach(count), { VAULT_SECRETS: lines(count).replaceAll('/data/', '/') }),
  },
  {
    command: 'init container with a template',
    input: ['inTemplate', 'secret'],
    ...BESIDE_AGENT,
    target: ['round trips', 12],
    prepare: initWithTemplate,
  },
  {
    command: '`check`',
    input: ['workloads', 'workload'],
    ...BESIDE_PARSING,
    target: ['ratio of CPU', 3],
    prepare: check,
  },
  {
    command: '`inject`',
    input: ['workloads', 'workload'],
    ...BESIDE_PARSING,
    target: ['ratio of CPU', 3],
    prepare: inject,
  },
  { command: '`convert`', input: ['namespaces', 'namespace'], ...BESIDE_PARSING, prepare: convert },
  {
    command: '`uses`',
    input: ['workloads', 'workload'],
    ...BESIDE_REQUESTS,
    usesVault: false,
    prepare: uses,
  },
  {
    command: '`status`',
    input: ['waiting', 'waiting pod'],
    ...BESIDE_REQUESTS,
    usesVault: false,
    target: ['ratio of CPU', 2.5],
    prepare: status,
  },
  {
    command: '`doctor`',
    input: ['namespaces', 'grant'],
    ...BESIDE_REQUESTS,
    target: ['time', 8],
    prepare: doctor,
  },
  {
    command: '`cleanup`',
    input: ['deleted', 'deleted namespace'],
    ...BESIDE_REQUESTS,
    prepare: cleanup,
  },
  // These come last, because they change Vault. `setup` does if it is of another version.
  {
    command: '`setup` and its script',
    input: ['namespaces', 'grant'],
    ...BESIDE_REQUESTS,
    prepare: setup,
  },
  {
    command: '`apply --skip-helm`',
    input: ['groups', 'new group'],
    ...BESIDE_REQUESTS,
    prepare: apply,
  },
  {
    command: 'the cluster’s writer',
    input: `${OBJECTS.toLocaleString('en')} new VaultSecrets`,
    baseline: 'copying',
    usesVault: true,
    isSlow: true,
    prepare: writersStart,
  },
];

/** Runs the file that an installation runs. */
function cli({ dist }: Stage, words: string, verify: Job['verify']): Job {
  return { command: [join(dist, 'command.mjs'), ...words.split(' ')], verify };
}

function manifest({ administrator }: Stage, objects: readonly object[]): string {
  return administrator.folder.write(
    'input.yaml',
    objects.map((one) => stringify(one)).join('---\n'),
  );
}

function sameRequests({ proxy, vault }: Stage): Pair[1] {
  const url = `${proxy.url}/v1/secret/data/apps/shop/switch`;
  return ({ requests }) => requesting(url, requests, vault.rootToken);
}

function occurrences(pattern: RegExp, count: number): Job['verify'] {
  return (stdout) =>
    assert.equal(new Set(stdout.match(pattern)).size, count, stdout.slice(0, 2_000));
}

function completion(stage: Stage): Pair {
  const { command, verify } = cli(stage, '__complete --', occurrences(/^--strict\t/gm, 1));
  return [{ command: [...command, 'kubernetes-vault check --str'], verify }, bareNode];
}

function run(stage: Stage, count: number): Pair {
  const file = manifest(stage, [deployment('web', 'shop', lines(count))]);
  return [
    cli(stage, `run ${file} -n shop -- env`, occurrences(/^KEY_(\d+)=value-\1$/gm, count)),
    () => agent(stage, fileForEach(count), 'person'),
  ];
}

/** It prints no values, so only the requests show that it has read them. */
function checkVault(stage: Stage, count: number): Pair {
  const file = manifest(stage, [deployment('web', 'shop', lines(count))]);
  const verify = (stdout: string) => {
    assert.match(stdout, /shop\/web/);
    assert.ok(stage.proxy.traffic().requests >= count);
  };
  return [
    cli(stage, `check ${file} -n shop --vault --strict`, verify),
    () => agent(stage, fileForEach(count), 'person'),
  ];
}

function initWithLines(stage: Stage, count: number): Promise<Pair> {
  return init(stage, fileForEach(count), { VAULT_SECRETS: lines(count) });
}

function initWithTemplate(stage: Stage, count: number): Promise<Pair> {
  const [file, folder] = [fileWithBranch(count), newFolder(stage)];
  writeFileSync(join(folder, file.name), file.template);
  return init(stage, [file], { TEMPLATES_PATH: folder });
}

async function init(stage: Stage, files: readonly File[], settings: object): Promise<Pair> {
  const { dist, login, proxy } = stage;
  const host = '127.8.0.1';
  const [folder, port] = [newFolder(stage), await freePort(host)];
  const body = encodePush(await login.push(proxy.url));
  const { options, variables } = entryPointOf('init');
  const place = { CREDENTIALS_PATH: folder, LISTEN_ADDRESS: host, LISTEN_PORT: String(port) };
  const ours: Job = {
    command: [process.execPath, ...options, builtProgram('kubernetes-vault-init', dist)],
    variables: { VAULT_TOKEN: undefined, ...variables, ...login.variables, ...place, ...settings },
    async meanwhile(signal) {
      while (!signal.aborted && !(await post({ host, port, body }).catch(() => false)))
        await sleep(5);
    },
    verify: () => assertWritten(folder, files),
  };
  return [ours, () => agent(stage, files, 'pod')];
}

function check(stage: Stage, count: number): Pair {
  const file = manifest(stage, workloads(count));
  const verify = occurrences(/\bapp-\d+/g, count);
  return [cli(stage, `check ${file} --strict`, verify), () => parsing(file, count)];
}

function inject(stage: Stage, count: number): Pair {
  const file = manifest(stage, workloads(count));
  const verify = (stdout: string) =>
    assert.equal(stdout.match(/^ +initContainers:/gm)?.length, count);
  const words = `inject -f ${file} --policy chart.yaml --kube-version 1.37`;
  return [cli(stage, words, verify), () => parsing(file, count)];
}

function convert(stage: Stage, count: number): Pair {
  const objects = teams(count);
  const [file, cwd] = [manifest(stage, objects), newFolder(stage)];
  const verify = () => assert.equal(globSync('vaultsecrets/team-*.yaml', { cwd }).length, count);
  const words = `convert -f ${file} --output-dir ${cwd}`;
  return [cli(stage, words, verify), () => parsing(file, objects.length)];
}

function uses(stage: Stage, count: number): Pair {
  const { url, adminToken, caFile } = stage.plane;
  const [flag, scope] =
    count === SIZES.large.workloads ? ['-A', ''] : ['-n team-0', '/namespaces/team-0'];
  const listing = requesting(`${url}/apis/apps/v1${scope}/deployments`, 1, adminToken);
  return [
    cli(stage, `uses secret/apps ${flag}`, occurrences(/\bapp-\d+/g, count)),
    () => ({ ...listing, variables: { NODE_EXTRA_CA_CERTS: caFile } }),
  ];
}

async function status(stage: Stage, count: number): Promise<Pair> {
  const words = {
    reason: 'role-missing',
    message: 'there is no role',
    remedy: 'create it',
    topic: '',
  };
  const waiting = groupPods(
    times(count, (at) => ({
      ...words,
      subject: { namespace: `team-${at % SIZES.large.namespaces}`, name: `app-${at}`, role: 'web' },
      since: Date.parse(NOW),
      severity: 'problem',
      owner: 'app',
    })),
  );
  const answer = Buffer.from(JSON.stringify(aStatus('kv-1', 'kv-1', { waiting })));
  const leader = await serveHttp((_, responder) => {
    responder.start(200, { 'content-type': 'application/json' });
    responder.write(answer);
    responder.end();
  }, {});
  stage.undo.defer(() => leader.stop());
  const verify = (stdout: string) => assert.ok(stdout.includes(words.message), stdout);
  return [cli(stage, `status --url ${leader.url}`, verify), () => requesting(leader.url, 1)];
}

/** It runs on this machine, with the controllers' own login. */
async function doctor(stage: Stage): Promise<Pair> {
  const { administrator, plane, proxy } = stage;
  const values = administrator.values();
  const { audience, ...login } = values.vault.auth.kubernetes;
  const { enabled: _, ...namespaceRoles } = values.namespaceRoles;
  const jwt = await plane.serviceAccountToken(HOME, HOME, { audiences: [audience] });
  const tokenFile = administrator.folder.write('login-token', jwt);
  const config = {
    vault: { addr: proxy.url, auth: { kubernetes: { ...login, tokenFile } } },
    kubernetes: { watchNamespace: '*', serviceNamespace: HOME, service: HOME },
    namespaceRoles,
  };
  const file = administrator.folder.write('controller.yaml', stringify(config));
  const verify = (stdout: string) => {
    const findings: Finding[] = JSON.parse(stdout).findings;
    const ofRoles = findings.filter(({ check }) => /^namespace-roles\.(shape|grants)$/.test(check));
    assert.equal(new Set(ofRoles.map(({ check }) => check)).size, 2, stdout);
    assert.deepEqual(ofRoles.filter(({ result }) => result !== 'ok').slice(0, 3), []);
  };
  return [cli(stage, `doctor --pre --config ${file} --output json`, verify), sameRequests(stage)];
}

/** Each deleted namespace has left a role, a token and an entity. */
async function cleanup(stage: Stage, count: number): Promise<Pair> {
  const names = times(count, (at) => `gone-${at}`);
  await forEachAtOnce(
    names,
    REQUESTS_AT_ONCE,
    async (name) => void (await logIn(stage.vault, name)),
  );
  const verify = (stdout: string) =>
    assert.match(stdout, new RegExp(`^Removed ${count} roles?, ${count} tokens?`, 'm'));
  return [cli(stage, 'cleanup --yes', verify), sameRequests(stage)];
}

/** Vault is configured already, as in an upgrade. The scenario `grants` has the first run. */
function setup(stage: Stage, count: number): Pair {
  const { administrator, dist } = stage;
  const [folder, bin] = [newFolder(stage), newFolder(stage)];
  symlinkSync(builtProgram('kubernetes-vault', dist), join(bin, 'kubernetes-vault'));
  copyFileSync(administrator.folder.file('access.yaml'), join(folder, 'access.yaml'));
  const ours: Job = {
    command: ['sh', '-ec', `cd "$0"; ${SETUP} >&2; cat values*.yaml`, folder],
    variables: { PATH: `${bin}:${administrator.environment['PATH']}` },
    verify: occurrences(/\bteam-\d+/g, count),
  };
  return [ours, sameRequests(stage)];
}

/** Adds groups to the stage's access file. The first run removes those of the previous row. */
async function apply(stage: Stage, count: number): Promise<Pair> {
  const { administrator } = stage;
  const words = (file: string) => `apply -f ${file} --skip-helm --yes`;
  await administrator.types(`kubernetes-vault ${words('access.yaml')}`);
  const groups = times(count, (at) => ({
    name: `previews-${at}`,
    namespaces: [`pr-${at}-*`],
    folder: `previews/app-${at}`,
    read: ['secret/shared/sandbox'],
  }));
  const access = readFileSync(administrator.folder.file('access.yaml'), 'utf8');
  const file = administrator.folder.write('groups.yaml', access + stringify({ groups }));
  const verify = () => assert.equal(administrator.values().namespaceRoles.groups.length, count);
  return [cli(stage, words(file), verify), sameRequests(stage)];
}

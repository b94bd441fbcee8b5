import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addSubcommands } from '../../../src/bin/command-line/all-subcommands.ts';
import { type CommandLine, parseCommandLine } from '../../../src/bin/command-line/parse.ts';
import type { DoctorCommand } from '../../../src/cli/doctor/deps.ts';

const IMAGE_CONFIG = '/kubernetes-vault/kubernetes-vault.yml';

const FILES = { 'kubernetes-vault.yml': 'here', [IMAGE_CONFIG]: 'image', '/x.yml': 'named' };

interface World {
  readonly files?: Readonly<Record<string, string>>;
  readonly local?: string;
}

function parse(args: readonly string[], { files = FILES, local }: World = {}): CommandLine {
  return parseCommandLine(
    args,
    {
      environment: local === undefined ? {} : { KUBERNETES_VAULT_LOCAL_CONFIG: local },
      version: '1.2.3',
      readFile(path) {
        const content = files[path];
        if (content !== undefined) return content;
        throw Object.assign(new Error(`ENOENT: no such file, open '${path}'`), { code: 'ENOENT' });
      },
    },
    addSubcommands,
  );
}

const HERE = { configName: 'kubernetes-vault.yml', configText: 'here' };
const IMAGE = { configName: IMAGE_CONFIG, configText: 'image' };
const NAMED = { configName: '/x.yml', configText: 'named' };
const VARIABLE = { configName: 'KUBERNETES_VAULT_LOCAL_CONFIG', configText: 'text' };

const CONFIGS: readonly [what: string, args: string[], config: object, world?: World][] = [
  ['the working directory, without arguments', [], HERE],
  ['the image, if there is no other', [], IMAGE, { files: { [IMAGE_CONFIG]: 'image' } }],
  ['--config', ['--config', '/x.yml'], NAMED],
  ['--config with =', ['--config=/x.yml'], NAMED],
  ["Go's -config", ['-config', '/x.yml'], NAMED],
  ["Go's -config with =", ['-config=/x.yml'], NAMED],
  [
    "--config after the program's name, as the original's image took it",
    ['kubernetes-vault', '--config=/x.yml'],
    NAMED,
  ],
  ['the last --config', ['--config', '/y', '--config', '/x.yml'], NAMED],
  ['the variable', [], VARIABLE, { local: 'text' }],
  ['the variable, with a log level', ['--log-level', 'info'], VARIABLE, { local: 'text' }],
  [
    "the variable, which the original's image wrote into this very file",
    ['--config', IMAGE_CONFIG],
    VARIABLE,
    { local: 'text' },
  ],
  ['--config, whatever the variable says', ['--config', '/x.yml'], NAMED, { local: 'text' }],
  ['a file, where the variable is empty', [], HERE, { local: '' }],
];

for (const [what, args, config, world] of CONFIGS) {
  test(`the configuration comes from ${what}`, () => {
    assert.partialDeepStrictEqual(parse(args, world), { kind: 'run', ...config });
  });
}

const LEVELS: readonly [args: readonly string[], level: string][] = [
  [[], 'debug'],
  [['--log-level', 'error'], 'error'],
  [['-log-level', 'warn'], 'warn'],
  [['-log-level=info'], 'info'],
  [['--log-level=ERROR'], 'error'],
];

for (const [args, level] of LEVELS) {
  test(`kubernetes-vault ${args.join(' ')} logs at level ${level}`, () => {
    const line = parse(args);
    assert.equal(line.kind === 'run' && line.logLevel, level);
  });
}

const WRONG: readonly [args: readonly string[], says: RegExp][] = [
  [['--log-level', 'loud'], /'loud' is invalid.*debug, info, warn, error/],
  [['--confg', 'x'], /unknown option '--confg'\n.*--config/],
  [['-x'], /unknown option '-x'/],
  [['--config'], /'--config <file>' argument missing/],
  [['verison'], /unknown command 'verison'\n.*version/],
  [['start'], /unknown command 'start'/],
  [['run'], /put the command after --/],
  [['/etc/x.yml'], /unknown command '\/etc\/x\.yml'\n.*--config \/etc\/x\.yml/],
  [['version', 'now'], /too many arguments/],
  [
    ['--config', '/missing.yml'],
    /there is no configuration: the file \/missing\.yml does not exist/,
  ],
  [['doctor', '--output', 'xml'], /'xml' is invalid.*table, json/],
  [['doctor', '--role', 'a b'], /'a b' is invalid.*Not a valid AppRole name/],
  [['doctor', '--pre', '--as', 'kv'], /'--pre' cannot be used with option '--as <account>'/],
  [['doctor', 'pods'], /too many arguments|unknown command/],
  [['doctor', 'pod'], /missing required argument 'namespace\/name'/],
  [['doctor', 'pod', 'web-1'], /'web-1' is invalid.*NAMESPACE\/NAME/],
  [['doctor', 'pod', 'shop/web-1/x'], /is invalid.*NAMESPACE\/NAME/],
  [['doctor', 'pod', 'shop/web,metadata.namespace=x'], /is invalid/],
  [['doctor', 'pod', 'shop/web-1', '--pre'], /--pre and --role cannot be used with doctor pod/],
  [['doktor'], /unknown command 'doktor'\n.*doctor/],
];

for (const [args, says] of WRONG) {
  test(`kubernetes-vault ${args.join(' ')} exits with 2 and explains the mistake`, () => {
    const line = parse(args);
    assert.ok(line.kind === 'exit');
    assert.equal(line.code, 2);
    assert.match(line.output, says);
    assert.match(line.output, /\n$/);
  });
}

test('alone and without a configuration, the program also lists its commands', () => {
  const line = parse([], { files: {} });
  assert.ok(line.kind === 'exit' && line.code === 2);
  assert.match(
    line.output,
    /^kubernetes-vault: there is no configuration: .*\n {2}check .*\n {2}setup /s,
  );
});

test('without a configuration, the error says where one can be', () => {
  const line = parse(['--log-level=info'], { files: {} });
  assert.deepEqual(line, {
    kind: 'exit',
    code: 2,
    output: `kubernetes-vault: there is no configuration: neither kubernetes-vault.yml nor ${IMAGE_CONFIG} exists; name a file with --config, or put the text into KUBERNETES_VAULT_LOCAL_CONFIG\n`,
  });
});

for (const [code, says] of [
  ['EACCES', /the configuration kubernetes-vault\.yml is not readable by this process/],
  ['EISDIR', /kubernetes-vault\.yml is a directory: name the file in it, or mount/],
] as const) {
  test(`a configuration that gives ${code} is not passed over`, () => {
    const line = parseCommandLine(
      [],
      {
        environment: {},
        version: '1.2.3',
        readFile(path) {
          if (path === IMAGE_CONFIG) return 'image';
          throw Object.assign(new Error(code), { code });
        },
      },
      addSubcommands,
    );
    assert.ok(line.kind === 'exit' && line.code === 2);
    assert.match(line.output, says);
  });
}

for (const args of [['version'], ['--version'], ['-version']]) {
  test(`kubernetes-vault ${args.join(' ')} prints only the version, and needs no configuration`, () => {
    assert.deepEqual(parse(args, { files: {} }), { kind: 'exit', code: 0, output: '1.2.3\n' });
  });
}

const EXIT_CODES = ['0 stopped', '1 failed', '2 the command line'];
const HELP = ['--config', '--log-level', 'version', VARIABLE.configName, ...EXIT_CODES];
const DOCTOR_HELP = ['--pre', '--role', '--as', '--output', '--config', 'pod', '1 at least one'];

for (const [args, parts] of [
  [['--help'], HELP],
  [['-help'], HELP],
  [['-h'], HELP],
  [['--config', 'x', '--help'], HELP],
  [['doctor', '--help'], DOCTOR_HELP],
] as const) {
  test(`kubernetes-vault ${args.join(' ')} lists every option, command and exit code, and exits with 0`, () => {
    const line = parse(args, { files: {} });
    assert.ok(line.kind === 'exit' && line.code === 0);
    for (const part of parts) assert.ok(line.output.includes(part), part);
  });
}

const PLAIN: DoctorCommand = {
  pod: undefined,
  pre: false,
  roles: [],
  as: undefined,
  networkPolicies: undefined,
  output: 'table',
};
const WEB = { namespace: 'shop', name: 'web-1' };

const DOCTOR_COMMANDS: readonly [
  args: readonly string[],
  Partial<DoctorCommand>,
  config?: string,
][] = [
  [['doctor'], {}],
  [['doctor', '--pre'], { pre: true }],
  [['doctor', '--role', 'web', '--role', 'Office'], { roles: ['web', 'office'] }],
  [['doctor', '--config', '/x.yml'], {}, '/x.yml'],
  [['--config', '/x.yml', 'doctor'], {}, '/x.yml'],
  [
    ['doctor', '-config=/x.yml', '--as', 'kv/kubernetes-vault'],
    { as: 'kv/kubernetes-vault' },
    '/x.yml',
  ],
  [['doctor', '-o', 'json'], { output: 'json' }],
  [['doctor', 'pod', 'shop/web-1'], { pod: WEB }],
  [['doctor', 'pod', 'shop/web-1', '--output', 'json'], { pod: WEB, output: 'json' }],
  [
    ['doctor', '--as', 'kv', 'pod', 'shop/web-1', '--config', '/x.yml'],
    { pod: WEB, as: 'kv' },
    '/x.yml',
  ],
];

for (const [args, expected, config = HERE.configName] of DOCTOR_COMMANDS) {
  test(`kubernetes-vault ${args.join(' ')} is understood`, () => {
    const line = parse(args);
    assert.ok(line.kind === 'doctor', JSON.stringify(line));
    assert.deepEqual(line.options, { ...PLAIN, ...expected });
    assert.equal(line.configName, config);
  });
}

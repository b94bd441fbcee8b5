import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import * as z from 'zod/mini';
import { addSubcommands } from '../../../../src/bin/command-line/all-subcommands.ts';
import { parseCommandLine } from '../../../../src/bin/command-line/parse.ts';
import { invocationOf } from '../../../../src/cli/common/access/invocation.ts';
import { loadOptions } from '../../../../src/cli/common/access/options/load-options.ts';
import {
  ALL_OPTIONS,
  type SetupCommand,
} from '../../../../src/cli/common/access/options/options.ts';
import { single } from '../../../../src/cli/common/access/options/types.ts';
import { fileFormat } from '../../../../src/shared/config/schema/file-format.ts';
import {
  durationOfAtLeast,
  flag,
  port,
  textLine,
} from '../../../../src/shared/config/schema/value-types.ts';
import { accessSchema } from '../../../../tools/generate/access-schema.ts';
import { fieldsReadIn } from '../../../../tools/lint/setup-options.ts';

function flagsOf(args: readonly string[]): SetupCommand {
  const inputs = { environment: {}, version: '', readFile: () => '' };
  const line = parseCommandLine(['setup', ...args], inputs, addSubcommands);
  return line.kind === 'setup' ? line.options : assert.fail(JSON.stringify(line));
}

for (const { name, field, type, flag, key } of ALL_OPTIONS) {
  if (!flag || !key) continue;
  test(`${name} means the same as a key, as a flag and in the remembered command`, () => {
    const flags = flagsOf([`--${name}`, ...(flag.argument ? [String(parse(key.example))] : [])]);
    // A folder with a placeholder needs a list of namespaces.
    const others = name === 'folder' ? { namespaces: ['shop'] } : {};
    const file = loadOptions({ filename: '/git/a', ...others }, () => `${name}: ${key.example}`);
    assert.deepEqual(file[field as never], type.locate?.(flags[field], '/git') ?? flags[field]);
    const words = invocationOf(flags, {}).command.replaceAll("'", '').split(' ').slice(2);
    assert.deepEqual(flagsOf(words), flag.later === 'forgotten' ? {} : flags);
  });
}

test('a flag with a type of the configuration is read, and refused, as its key is', () => {
  assert.equal(single(port).parse('8200', undefined), 8200);
  assert.throws(() => single(port).parse('http', undefined), /It is not a port/);
});

test('the JSON schema has the type that an editor sees, and needs a valid example for that', () => {
  const typeOf = (schema: z.ZodMiniType, example?: string) => {
    const keys = z.object({ key: z.optional(schema).check(z.meta({ example })) });
    return JSON.parse(accessSchema(fileFormat(keys, () => false))).properties.key.type;
  };
  assert.equal(typeOf(port, '8200'), 'integer');
  assert.equal(typeOf(flag, 'true'), 'boolean');
  assert.equal(typeOf(textLine, 'web'), 'string');
  assert.deepEqual(typeOf(durationOfAtLeast(1), '90s'), ['string', 'integer']);
  assert.throws(() => typeOf(port), /needs an example/);
  assert.throws(() => typeOf(port, 'http'), /refuses the example/);
});

test('an option counts as read only where it is taken from the plan or the options', () => {
  const source = `function f({ a }: SetupPlan, { no }: SetupPlan['vault'], { nor }: Other) {
    const { b = 1 } = plan; // plan.neither
    return { unread: options.c, other: url.port };
  }`;
  assert.deepEqual(fieldsReadIn(source), ['a', 'b', 'c']);
});

test('a registry loses the scheme of a URL, and is refused if no image can begin with it', () => {
  const read = (text: string) => loadOptions(flagsOf(['--registry', text]), () => '').registry;
  for (const good of [
    '',
    'team',
    'Registry.example:5000/a__b/c-d',
    '[::1]:5000',
    '$REGISTRY/team',
  ]) {
    assert.equal(read(good), good);
  }
  assert.equal(read('https://registry.example/team/'), 'registry.example/team');
  assert.equal(loadOptions({ filename: 'a' }, () => 'registry: oci://a.b/c').registry, 'a.b/c');
  for (const bad of [
    'a.b/Team',
    'a.b/c:1.0',
    'a.b//c',
    '/team',
    'https://',
    'ann:hunter2$A@registry.example',
    'me:hunter2@a.b',
  ]) {
    assert.throws(() => read(bad), /--registry cannot begin(?!.*hunter2)/, bad);
  }
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { environmentFor } from '../../../../src/cli/run/environment.ts';

const paths = new Map([
  ['/secrets', '/'],
  ['/secrets/ca', '/ca'],
]);

function combine(manifest: Record<string, string>, options: object, shell = {}) {
  const said: string[] = [];
  const say = (line: string) => void said.push(line);
  const rendered = {
    variables: new Map(Object.entries(manifest)),
    paths,
    sharedParents: new Set(['/app']),
  };
  const deps = { shell, directory: '/local', forTemplates: [], say };
  return { variables: environmentFor(rendered, options, deps), said };
}

test('a delivered path is reported, and replaced only with --local-paths', () => {
  for (const A of [
    '/secrets',
    'configtree:/secrets/',
    '/secrets/*',
    'file:///secrets/ca',
    'optional:file:/secrets/ca[.yaml],/secrets/ca',
    '-Dca=/secrets/ca -Db=/other',
    'postgres://db/shop?sslrootcert=/secrets/ca&a=b',
    '{"ca":"/secrets/ca"}',
  ]) {
    const { variables, said } = combine({ A }, {});
    assert.equal(variables['A'], A);
    assert.match(said.join(), /^A names [^/]*--local-paths$/);
    const local = combine({ A }, { localPaths: true });
    assert.deepEqual([local.variables['A'], local.said], [A.replaceAll('/secrets', '/local'), []]);
  }
});

test("other paths, and the shell's values, are left alone", () => {
  const A =
    '/ /secrets/ca2 /secrets2 /a/secrets ./secrets https://secrets/ca http://a:1/secrets classpath:/secrets/ca';
  const shell = { B: '/secrets' };
  const { variables } = combine({ A, ...shell }, { localPaths: true, skip: ['B'] }, shell);
  assert.deepEqual(variables, { A, ...shell, CREDENTIALS_PATH: '/local' });
});

test('a directory that may have other files is reported, and never replaced', () => {
  const { variables, said } = combine({ A: '/app' }, { localPaths: true });
  assert.equal(variables['A'], '/app');
  assert.match(said.join(), /^A names a directory .* stays unchanged/);
});

test("the shell's CREDENTIALS_PATH is reported", () => {
  const { said } = combine({ CREDENTIALS_PATH: '/secrets' }, {}, { CREDENTIALS_PATH: '/a' });
  assert.match(said.join('\n'), /^CREDENTIALS_PATH from your shell.*$/);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planSecrets, requestedSecrets } from '../../../../../src/pod/secrets/plan/plan.ts';
import { volumesOf } from '../../../../../src/pod/secrets/plan/volumes.ts';
import { renderTemplate } from '../../../../../src/pod/secrets/template/template.ts';

const SETTINGS = {
  mode: 'token',
  keepRenewing: true,
  statePath: undefined,
  credentialsPath: '/out',
  tokenFile: undefined,
} as const;

function planOf(annotation: string, lines: string, VAULT_KV_FOLDER = 'secret/apps') {
  const volumes = volumesOf(new Map([[`/in/pod.boostport.com/vault-${annotation}`, lines]]));
  return planSecrets(
    { ANNOTATIONS_PATH: '/in', POD_NAMESPACE: 'shop', VAULT_KV_FOLDER },
    SETTINGS,
    volumes,
  );
}

const problemOf = (...args: Parameters<typeof planOf>) =>
  planOf(...args).problems[0]?.problem ?? '';

for (const [layout, folder] of [
  ['secret/apps', 'secret/apps/shop'],
  ['kv/teams/{namespace}/prod', 'kv/teams/shop/prod'],
]) {
  test(`with the layout ${layout}, ./ is ${folder}, and both spellings share a request`, () => {
    const lines = `A = ./db#a\nB = ${folder}/db#b\nC = {{ with secret "./db" }}{{ end }}\nD = ./a/b?version=1#d`;
    for (const annotation of ['env', 'secrets']) {
      const paths = requestedSecrets(planOf(annotation, lines, layout)).map(
        ({ request }) => request.path,
      );
      assert.deepEqual(paths, [`${folder}/db`, `${folder}/a/b`]);
    }
  });
}

test('a path can neither leave the folder nor overwrite a secret in it', () => {
  for (const path of ['../billing/db', './../billing/db', './a/../../billing/db', './..'])
    assert.match(problemOf('env', `A = ${path}#a`), /can't leave/, path);
  assert.match(problemOf('env', 'A = .//db#a'), /empty part/);
  assert.match(problemOf('env', 'A = ./creds/db#a a=b', 'teams/{namespace}'), /would overwrite/);
  assert.match(problemOf('env', 'A = ./db#a B = ./db#b'), /several lines/);
});

test('that holds for a computed path too', async () => {
  const line = 'a = {{ with secret (printf "./%s" (env "NAME")) }}{{ .Data.path }}{{ end }}';
  const render = async (NAME: string, layout?: string) => {
    const source = planOf('secrets', line, layout).files[0]?.source;
    assert.equal(source?.kind, 'template');
    return String(
      await renderTemplate(source.template, async (data) => ({ data: { path: data.path } }), {
        NAME,
      }),
    );
  };
  assert.equal(await render('db'), 'secret/apps/shop/db');
  assert.equal(await render('/a/.//db'), 'secret/apps/shop/a/db');
  for (const name of ['../billing/db', '/../billing/db', './/../billing/db', 'a//..//../db'])
    await assert.rejects(render(name), /can't leave/, name);
  await assert.rejects(render('db', ''), /write the full path/);
});

test('without a folder, the line is refused', () => {
  assert.match(problemOf('env', 'A = ./db#a', ''), /^for A: .*write the full path/);
});

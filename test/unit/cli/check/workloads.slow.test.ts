import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { checkSecrets } from '../../../../src/pod/secrets/plan/check.ts';
import type { Fields } from '../../../../src/shared/base/json.ts';
import { webWith, withTemplates, writerWith } from '../../../support/check.ts';
import { reportOn } from '../../../support/check-report.ts';
import { injected, policyWith, prepareInitContainer } from '../../../support/inject/inject.ts';
import { LOGINS } from '../../../support/inject/pods.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

function check(objects: readonly Fields[], options = {}): string {
  const rendering = { values: {}, objects, lookups: undefined, deadValues: [], failure: undefined };
  const { text, isServed } = reportOn(rendering, { namespace: 'shop', ...options });
  return `${isServed ? 0 : 1} ${text}`;
}

const CLEAN = /^0 Deployment shop\/web: no errors found\n$/;
const env = 'A = ./db#a';

for (const [expected, annotations, options] of [
  [
    CLEAN,
    {
      env: 'DB_HOST, DB_USER = ./db',
      secrets: 'ca.crt = secret/data/apps/$(POD_NAMESPACE)/ca#pem',
    },
  ],
  [CLEAN, { env, 'on-change': 'restart' }],
  [/^0 .*\n {2}warning: .*\[needs-role\]\n$/, { env: 'A = kv/a#a', approle: 'web' }],
  [CLEAN, { env: 'A = kv/shop/prod/a#a' }, { folder: 'kv/{namespace}/prod' }],
  [CLEAN, { env: 'A = ./$(CLUSTER)#a' }, { env: { CLUSTER: 'prod' } }],
  [/^0 .*add --env CLUSTER=/s, { env: 'A = ./$(CLUSTER)#a' }],
  [/^0 .*placeholder/s, { env: `\${LINES}` }],
  [/^0 .*note: .*vault-owner is unknown/s, { env, owner: 'me' }],
  [/^0 .*needs a grant.*read: \[secret\/apps\/shop2\/db\]/s, { env: 'A = secret/apps/shop2/db#a' }],
  [/^0 .*files is not in the input/s, { templates: 'files' }],
  [/^0 .*fails if it reaches/s, { env: 'A = {{ (secret "./db").a }}' }],
  [/^1 .*vault-envs is unknown: the nearest name is \S+vault-env \[/s, { envs: env }],
  [/^1 .*vault-secret is unknown/s, { env, secret: 'a = ./db' }],
  [/^1 .*vault-renew must be/s, { env, renew: 'often' }],
  [/^1 .*line 2: names no field for B/s, { env: `${env}\nB = ./db` }],
  [/^1 .*the template for a: .*end/s, { secrets: 'a = {{ with secret "./db" }}' }],
  [
    /^1 .*\$\(NAMESPACE\), which is unknown/s,
    { env: 'A = secret/apps/$(NAMESPACE)/db#a' },
    { strict: true },
  ],
] as const) {
  test(`${JSON.stringify(annotations)} gives ${expected}`, () => {
    assert.match(check([webWith(annotations)], options), expected);
  });
}

test("a ConfigMap's templates and a writer's entries are checked", () => {
  assert.match(check(withTemplates({ a: '\n{{ nope . }}' })), /^1 .*ConfigMap files: a: line 2/s);
  assert.match(check(writerWith({ from: ['./db'] })), CLEAN);
  assert.match(check(writerWith({ from: ['../db'] })), /^1 .*the entry db, from: /s);
});

test("a writer's entry is named by its key, and its paths are counted", () => {
  const entries = Array.from({ length: 1_500 }, (_, n) => ({
    key: `team-${n}.db`,
    from: [`kv/team-${n}`],
  }));
  const printed = check(writerWith(...entries, { key: 'shop.db', from: ['../db'] }));
  assert.match(printed, /^1 .*the entry shop\.db, from: .*all 1500 paths/s);
});

test('it refuses exactly the lines that the pod refuses, before and after inject', async () => {
  const good = { env, secrets: 'a = ./db' };
  const deployment = await injected(policyWith(LOGINS), webWith(good));
  const { metadata, spec } = deployment.spec.template;
  const folder = new ScratchFolder('annotations').path;
  const line = fc
    .tuple(
      fc.constantFrom('A', 'B', 'ca.crt', 'A, B', 'a/', 'vault-token', 'C [optional]', 'C [x]'),
      fc.constantFrom(' = ', '=', '\t= ', ': '),
      fc.constantFrom(
        './db',
        'kv/db',
        'kv/$(POD_NAME)',
        'kv/$(NAME)',
        '../db',
        '{{ 1 }}',
        '{{ if 1 }}',
      ),
      fc.constantFrom('#a', '?version=1#a', '', '#a ttl=1h'),
    )
    .map((parts) => parts.join(''));
  const lines = fc.array(line, { minLength: 1, maxLength: 2 }).map((all) => all.join('\n'));
  const agrees = fc.property(
    fc.constantFrom('env', 'secrets'),
    lines,
    fc.boolean(),
    (key, text, isInjected) => {
      const web = webWith({ ...good, [key]: text });
      Object.assign(metadata.annotations, web.spec.template.metadata.annotations);
      const pod = { metadata: { ...metadata, name: 'web', namespace: 'shop' }, spec };
      const { isGood } = checkSecrets({
        ...prepareInitContainer(pod, `${folder}/pod`),
        VAULT_KV_FOLDER: 'secret/apps',
      });
      assert.match(
        check([isInjected ? deployment : web], { strict: true, accept: ['needs-grant'] }),
        isGood ? /^0/ : /^1/,
      );
    },
  );
  await fc.assert(agrees, { numRuns: 150 });
});

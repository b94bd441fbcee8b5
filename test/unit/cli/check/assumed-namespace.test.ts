/** Advice that rests on an assumed namespace says so first. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RenderedInput } from '../../../../src/cli/common/manifests/origins.ts';
import { webWith } from '../../../support/check.ts';
import { renderingFrom, reportOn } from '../../../support/check-report.ts';

const ASSUMED = { namespace: 'shop', isNamespaceAssumed: true };
const ofBank = webWith({ env: 'A = secret/apps/bank/db#a' });

function check(object: object, options: typeof ASSUMED, input?: RenderedInput): string {
  const source = { file: 'web.json', text: JSON.stringify(object), ...(input && { input }) };
  return reportOn(renderingFrom(source), options).text;
}

for (const [name, object, namespace] of [
  ['needs-grant', ofBank, 'shop'],
  ['missing-configmap', webWith({ templates: 'files' }), 'shop'],
  ['unserved-namespace', webWith({ env: 'A = ./db#a' }), 'kube-system'],
] as const) {
  test(`${name} begins with the assumption, unless the user has specified the namespace`, () => {
    assert.match(
      check(object, { ...ASSUMED, namespace }),
      new RegExp(`warning: the check assumes the namespace ${namespace}\\..* -n.*\\[${name}]`),
    );
    assert.doesNotMatch(check(object, { namespace, isNamespaceAssumed: false }), /assumes/);
  });
}

test("an object's own namespace is no assumption, unless a chart has taken it from the release", () => {
  const inShop = { ...ofBank, metadata: { name: 'web', namespace: 'shop' } };
  const chart = { kind: 'chart', path: 'web' } as const;
  assert.doesNotMatch(check(inShop, ASSUMED), /assumes/);
  assert.match(check(inShop, ASSUMED, chart), /assumes/);
  assert.doesNotMatch(check(inShop, { ...ASSUMED, namespace: 'default' }, chart), /assumes/);
});

test("a writer's values follow the assumption", () => {
  const spec = { tls: [{ secretName: 'from-vault.tls' }] };
  const ingress = { kind: 'Ingress', metadata: { name: 'web' }, spec };
  assert.match(check(ingress, ASSUMED), /assumes the namespace shop.*\nUse a real Secret/);
});

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseAllDocuments } from 'yaml';
import {
  type Finding,
  renderJson,
  renderTable,
} from '../../../../../../src/cli/common/findings/report.ts';
import {
  type ClusterObjects,
  objectsFromApiServer,
  objectsFromList,
  readList,
} from '../../../../../../src/cli/doctor/pod/network/cluster-objects.ts';
import {
  checkNeeds,
  type PortSeen,
} from '../../../../../../src/cli/doctor/pod/network/examine-network.ts';
import { findNeeds } from '../../../../../../src/cli/doctor/pod/network/needed-connections.ts';
import type { Fields } from '../../../../../../src/shared/base/json.ts';
import { FinalKubeError } from '../../../../../../src/shared/kube/api/kube-error.ts';
import { answering } from '../../../../../support/doctor/answering-client.ts';
import { inShort } from '../../../../../support/doctor/findings.ts';
import { ScratchFolder } from '../../../../../support/real/scratch-folder.ts';

const NO_RIGHTS = objectsFromApiServer(answering(new FinalKubeError('forbidden', 'list', '403')));
const POD = { metadata: { namespace: 'shop', labels: { vault: 'yes' } } };

function object(kind: string, path: string, spec: object): Fields {
  const [namespace, name] = path.split('/');
  return { kind, metadata: { namespace, name }, spec };
}

const policy = (path: string, spec: object) => object('NetworkPolicy', path, spec);
const DENY = policy('shop/deny', { podSelector: { matchLabels: { vault: 'yes' } } });
const VAULT = object('Service', 'vault/bao', {
  selector: { app: 'bao' },
  ports: [{ port: 443, targetPort: 8_200 }],
});

async function examined(
  items: readonly Fields[] | ClusterObjects,
  {
    seen = 'silent' as PortSeen,
    address = 'https://bao.vault.svc',
    reversePort = 0,
    hasNotConnected = false,
  } = {},
): Promise<Record<string, Finding>> {
  const objects = 'policies' in items ? items : objectsFromList(items, NO_RIGHTS);
  const pod = {
    json: POD,
    initContainer: 'init',
    pushPort: 50_000,
    reversePort: reversePort || undefined,
  };
  const home = { serviceNamespace: 'home', service: 'kv', vaultUrl: new URL(address) };
  const findings = await checkNeeds(
    objects,
    await findNeeds(objects, pod, home),
    seen,
    hasNotConnected,
  );
  return Object.fromEntries(findings.map((finding) => [finding.subject, finding]));
}

function assertSays(finding: Finding | undefined, words: RegExp): void {
  assert.match(inShort(finding ?? assert.fail()), words);
}

test('every policy that isolates the pod is named, and one addition is enough', async () => {
  const { push } = await examined([DENY, policy('shop/all', {}), policy('web/all', {})]);
  assertSays(push, /^failed .* shop\/deny \(ingress\), shop\/all \(ingress\) keep the controllers/);
  assert.equal(push?.manifests?.length, 1);
});

test('both ends get an addition if both block, after which nothing is in the way', async () => {
  const before = [DENY, policy('home/egress', { policyTypes: ['Egress'] })];
  const additions = ((await examined(before))['push']?.manifests ?? []) as Fields[];
  assert.equal(additions.length, 2);
  const { push } = await examined([...before, ...additions], { seen: 'unknown' });
  assertSays(push, /^ok .*no NetworkPolicy keeps/);
});

test('if no policy explains a silent port, the remedy names other kinds and meshes', async () => {
  assertSays((await examined([]))['push'], /^warning .* → .*Cilium.*service meshes/);
});

test('a policy that the network plugin ignores is only a warning', async () => {
  assertSays((await examined([DENY], { seen: 'answers' }))['push'], /^warning .* ignore policies/);
});

test('namespaces whose policies cannot be read are named', async () => {
  const policies = async (namespace: string) => (namespace === 'shop' ? [] : new Error('403'));
  const { push } = await examined({ ...NO_RIGHTS, policies }, { seen: 'unknown' });
  assertSays(push, /^skipped .* those in home cannot be read/);
});

for (const address of ['https://bao.vault', 'https://bao.vault.svc.cluster.local']) {
  test(`${address} is judged by the target port of its Service`, async () => {
    const withPort = async (port: number) => {
      const egress = policy('shop/egress', { egress: [{ ports: [{ port }] }] });
      return (await examined([VAULT, egress], { address }))['vault']?.result;
    };
    assert.deepEqual([await withPort(443), await withPort(8_200)], ['failed', 'ok']);
  });
}

test('a block of addresses decides about Vault’s IP, but not about its name, which also needs DNS', async () => {
  const egress = policy('shop/egress', {
    egress: [{ to: [{ ipBlock: { cidr: '192.0.2.0/24' } }] }],
  });
  const results = async (address: string) => {
    const { vault, dns } = await examined([egress], { address });
    return [vault?.result, dns?.result];
  };
  assert.deepEqual(await results('https://192.0.2.1:8200'), ['ok', undefined]);
  assert.deepEqual(await results('https://[2001:db8::1]:8200'), ['failed', undefined]);
  assert.deepEqual(await results('https://vault.example.com'), ['warning', 'warning']);
});

test('the report and the JSON have the same policy, with quotes where kubectl needs them', async () => {
  const findings = Object.values(await examined([DENY]));
  const table = renderTable(findings, { headline: undefined, colours: false });
  const yaml = /^kubectl apply -f - <<'EOF'\n(.*)^EOF$/ms.exec(table)?.[1] ?? '';
  const printed = parseAllDocuments(yaml, { version: '1.1' }).map((one) => one.toJS());
  assert.deepEqual(printed, JSON.parse(renderJson(findings)).findings[0].manifests);
  assert.deepEqual(printed[0].spec.podSelector, { matchLabels: { vault: 'yes' } });
});

test('input that is empty, no JSON, misshapen, too long or missing is not taken for a cluster without policies', async () => {
  const file = join(new ScratchFolder('policies').path, 'list.json');
  const problem = () =>
    readList(file)
      .then((items) => objectsFromList(items, NO_RIGHTS))
      .then(() => 'none', String);
  assert.match(await problem(), /ENOENT/);
  for (const [content, says] of [
    ['', /it is empty/],
    ['items: []', /not a list in JSON/],
    [
      JSON.stringify({ items: [policy('shop/a', { ingress: {} })] }),
      /shop\/a: spec.ingress must be a list/,
    ],
    [' '.repeat(2 ** 24 + 1), /more than 16 MiB/],
  ] as const) {
    writeFileSync(file, content);
    assert.match(await problem(), says);
  }
});

test('a pod that connects by itself fails only if both directions are closed, and gets the smaller addition', async () => {
  const push = async (...items: Fields[]) =>
    (await examined(items, { reversePort: 28_200 }))['push'];
  const added = (finding?: Finding) => JSON.stringify(finding?.manifests).match(/[\w-]+-\d{5}/g);
  assertSays(await push(DENY), /^warning .* connects to the controllers instead/);
  const locked = await push(policy('shop/all', { policyTypes: ['Ingress', 'Egress'] }));
  assertSays(locked, /^failed .*both directions are closed.*\(ingress\).*\(egress\)/);
  assertSays(locked, /DNS \(port \d+\) or port 28200/);
  assert.deepEqual(added(locked), ['all-from-home-50000']);
  const atHome = await push(DENY, policy('home/all', { policyTypes: ['Ingress', 'Egress'] }));
  assert.deepEqual(added(atHome), ['all-from-shop-28200']);
});

test('a closed pod that may connect, but has not, is a failure', async () => {
  const { push } = await examined([DENY], { reversePort: 28_200, hasNotConnected: true });
  assertSays(push, /^failed .*has not connected.* → apply .* DNS/);
});

/** Types the commands of the guide on who read a secret, and compares their answers with what the pods did. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { AGENT_LABEL } from '../../../src/cli/common/admission/policy.ts';
import { blocksIn, commandsIn } from '../../../test/support/docs/markdown.ts';
import { agentPod } from '../../../test/support/inject/pods.ts';
import { AUDIT_DEVICE } from '../../../test/support/real/openbao-config.ts';
import { kubectl } from '../../support/kubectl.ts';
import { type PodSeen, readyPods } from '../../support/pods.ts';
import { passage } from '../../support/reader.ts';
import { guide, IDLE_APP, shownIn, UPGRADE } from '../../support/shop.ts';
import {
  type AuditedInstallation,
  readingPod,
  runPod,
  SECRET,
  USER_OF_COPY,
} from './audited-installation.ts';

const section = (heading: string) => guide('how-to/audit-log', heading);
const PREPARATION = section('Prepare for the next investigation');

interface Read {
  readonly login: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly address: string;
  readonly token: string;
}

type Replacements = Readonly<Record<string, string>>;

const linesOf = (text: string) => text.split('\n').filter((line) => line !== '');

export function auditLogGuide(
  installation: AuditedInstallation,
  { isOpenBao }: { readonly isOpenBao: boolean },
): void {
  const { admin } = installation;

  function follow(heading: string, replacements: Replacements = {}): Promise<string> {
    const [setsSecret] = blocksIn(
      passage(section('Use the audit log to find who read a secret')),
      'sh',
    );
    let commands = setsSecret + commandsIn(passage(section(heading)));
    for (const [example, own] of Object.entries(replacements))
      commands = commands.replaceAll(example, own);
    return admin.typed(commands);
  }

  async function reads(replacements?: Replacements): Promise<Read[]> {
    // A full disk cuts a line short, and a log on standard output is mixed with the server's own.
    const otherLines = '{"time":"20\n[INFO] core: vault is unsealed\n';
    admin.writes('audit.log', otherLines + readFileSync(installation.vault.auditFile, 'utf8'));
    return linesOf(await follow('List the reads', replacements)).map((line) => JSON.parse(line));
  }

  async function readBy({ status }: PodSeen, replacements?: Replacements): Promise<Read> {
    const all = await reads(replacements);
    return all.find(({ address }) => address === status.podIP) ?? assert.fail(JSON.stringify(all));
  }

  /** Searches the controllers' logs, asserts that they name only this pod, and returns the accessors in them. */
  async function assertLeadsTo({ metadata }: PodSeen, text: string): Promise<string[]> {
    const lines = linesOf(await follow("Search the controllers' logs", { ADDRESS: text }));
    for (const line of lines)
      assert.ok(line.includes(`${metadata.namespace}/${metadata.name}`), line);
    return lines.flatMap((line) => /accessor\W+([\w-]+)/.exec(line)?.[1] ?? []);
  }

  async function accessorOf({ token }: Read, replacements?: Replacements): Promise<string> {
    const own = { ...replacements, TOKEN: token };
    return JSON.parse(await follow('Trace a token behind a proxy or NAT', own)).accessor;
  }

  for (const [what, namespace, annotations, login, role] of [
    ['a namespace role', 'shop', {}, 'prod-pods', 'shop'],
    ['a grant and no sidecar', 'billing', { renew: 'false' }, 'prod-pods', 'billing'],
    ['a role for one app', 'shop', { approle: 'shop.ledger' }, 'prod-pods', 'shop.ledger'],
    ['a named AppRole', 'legacy', { approle: 'web' }, 'approle', 'web'],
  ] as const) {
    test(`a deleted pod with ${what} is found by its address, and by its token`, async () => {
      const pod = await runPod(namespace, `as-${role}`, readingPod(annotations));
      await kubectl('delete', 'pod', '-n', namespace, pod.metadata.name);
      const read = await readBy(pod);
      assert.deepEqual([read.login, read.metadata['role_name']], [login, role]);
      const accessors = await assertLeadsTo(pod, read.address);
      const hash = (accessor: string) =>
        admin.typed(`vault write -field=hash sys/audit-hash/${AUDIT_DEVICE} input=${accessor}`);
      assert.ok((await Promise.all(accessors.map(hash))).includes(await accessorOf(read)));
    });
  }

  test('pods with JWT and Kubernetes auth are found among the running pods', async () => {
    await kubectl('label', 'namespace', 'legacy', `${AGENT_LABEL}=enabled`);
    const annotations = {
      role: 'injected',
      'auth-path': 'auth/kubernetes',
      'agent-inject-secret-db': SECRET,
    };
    const account = { service_account_namespace: 'legacy', service_account_name: 'default' };
    for (const [name, manifest, metadata] of [
      ['jwt', readingPod({ role: 'web' }), { role: 'web' }],
      ['kubernetes', agentPod(annotations, { containers: [IDLE_APP] }), account],
    ] as const) {
      const read = await readBy(await runPod('legacy', name, manifest));
      assert.partialDeepStrictEqual(read.metadata, metadata);
      const found = await follow('Search the running pods', { ADDRESS: read.address });
      assert.match(found, new RegExp(`^NAMESPACE.*\nlegacy +${name} .*\n$`));
    }
  });

  test('the reads of previews name each pod and its namespace, although they share an entity', async () => {
    const env = 'PASSWORD = secret/previews/shop/db#password';
    const run = (name: string) =>
      runPod('shop-pr-42', name, readingPod({ role: 'shop-previews', env }));
    for (const pod of await Promise.all(['first', 'second'].map(run))) {
      const { metadata } = await readBy(pod, { '/apps/': '/previews/' });
      assert.partialDeepStrictEqual(metadata, { namespace: 'shop-pr-42', pod: pod.metadata.name });
    }
  });

  test('a preview’s token without a pod still logs in, keeps its own metadata, and is not listed where it was denied', async () => {
    const token = await admin.typed(`kubectl -n shop-pr-42 create token default --audience=vault |
      vault write -field=token auth/prod-accounts/login role=shop-previews jwt=-`);
    await admin.typed(`kubectl -n shop-pr-42 create token default --audience=vault --bound-object-kind=Pod --bound-object-name=first |
      vault write auth/prod-accounts/login role=shop-previews jwt=-`);
    const get = (folder: string) =>
      installation.vault.requestAs(token, 'GET', `secret/data/${folder}/shop/db`);
    await get('previews');
    await assert.rejects(get('apps'), /permission denied/);
    const podsIn = (all: readonly Read[]) =>
      all
        .filter(({ metadata }) => metadata['role'] === 'shop-previews')
        .map(({ metadata }) => metadata['pod'] ?? 'none');
    const allowed = podsIn(await reads({ '/apps/': '/previews/' }));
    assert.deepEqual(allowed.toSorted(), ['first', 'none', 'second']);
    assert.deepEqual(podsIn(await reads()), []);
  });

  test('a real Secret’s writer is in the log, and its user only in the list of copies', async () => {
    const user = await runPod('shop', 'user', USER_OF_COPY);
    const [writer = assert.fail()] = await readyPods(
      'shop',
      'app.kubernetes.io/name=vault-secrets',
      1,
    );
    await assertLeadsTo(writer, (await readBy(writer)).address);
    assert.ok((await reads()).every(({ address }) => address !== user.status.podIP));
    const copies = await follow('Find the copies in Kubernetes');
    assert.match(copies, new RegExp(`^shop +copy +.*${SECRET}`, 'm'));
    assert.match(copies, /^shop +pod\/user /im);
  });

  test('exactly the policies that can allow the read are listed', async () => {
    assert.deepEqual(linesOf(await follow('Find the policies')), [
      'default: has a template',
      ...(isOpenBao ? [] : ['default-ceiling: has a template']),
      'prod-grants.billing: allows reading',
      'prod-own-folder: has a template',
      'prod-own-role-id: has a template',
      'web: allows reading',
    ]);
  });

  test('exactly the holders of a policy are listed', async () => {
    await admin.typed(`vault auth enable userpass
      vault write auth/userpass/users/ann password=example token_policies=web
      vault write auth/userpass/users/bob password=example token_policies=web-other
      vault write auth/token/roles/ci allowed_policies=web
      vault write identity/entity name=eve policies=web
      vault write identity/group name='on call' policies=web`);
    const output = await follow("Find a policy's holders", { POLICY: 'web' });
    assert.deepEqual(
      linesOf(output).map((line) => JSON.parse(line).holder),
      [
        'identity/entity/name/eve',
        'identity/group/name/on call',
        'auth/approle/role/web',
        'auth/kubernetes/role/injected',
        'auth/prod-accounts/role/web',
        'auth/prod-pods/role/shop.ledger',
        'auth/token/roles/ci',
        'auth/userpass/users/ann',
      ],
    );
    assert.match(output, /"bound_service_account_namespaces":\["legacy"\]/);
  });

  test('RBAC lists those who can reach the secret, but neither a viewer nor another team', async () => {
    await admin.typed(`bind() { kubectl -n $1 create rolebinding $2 --user=person-$2 $3; }
      allow() { kubectl -n shop create role $1 --verb=$2 --resource=$3; bind shop $1 --role=$1; }
      bind shop editor --clusterrole=edit
      bind shop viewer --clusterrole=view
      bind billing neighbor --clusterrole=admin
      allow exec create pods/exec
      allow jobs patch cronjobs
      allow secrets list secrets
      allow settings '*' configmaps
      allow tokens create serviceaccounts/token`);
    const subjects = await follow('Check Kubernetes RBAC');
    assert.deepEqual(subjects.match(/(?<=person-)\w+/g), [
      'editor',
      'exec',
      'jobs',
      'secrets',
      'tokens',
    ]);
    assert.match(subjects, /^Group\t-\tsystem:masters\tClusterRole\/cluster-admin$/m);
  });

  test('with the guide’s audit device, a token leads straight to its pod', {
    skip: isOpenBao && 'OpenBao takes audit devices only from its configuration',
  }, async () => {
    const file = admin.path('accessors.log');
    await follow('Prepare for the next investigation', { '/var/log/vault/audit.log': file });
    try {
      const pod = await runPod('shop', 'traced', readingPod({ renew: 'false' }));
      const inFile = { 'audit.log': file };
      await assertLeadsTo(pod, await accessorOf(await readBy(pod, inFile), inFile));
    } finally {
      await admin.typed('vault audit disable file');
    }
  });

  test('with the guide’s values, a read names its pod', async () => {
    admin.writes('metadata.yaml', stringify(shownIn(PREPARATION)));
    await admin.typed(`${UPGRADE} -f metadata.yaml`);
    const { metadata } = await readBy(await runPod('shop', 'tagged', readingPod()));
    assert.partialDeepStrictEqual(metadata, { kv_namespace: 'shop', kv_pod: 'tagged' });
  });
}

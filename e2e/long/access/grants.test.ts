/** Secrets at secret/NAMESPACE/ and in secret/shared/, on an installation by `apply`. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { podAskingFor, workload } from '../../../test/support/inject/pods.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl, kubectlJson } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { logOf, type PodSeen, podsOf, readyPods } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  APPLY,
  environmentOf,
  existingVault,
  IDLE_APP,
  inApp,
  installBySetup,
  uninstall,
} from '../../support/shop.ts';
import { deleteNamespaces, restart } from '../../support/users.ts';

const NAMESPACES = ['shop', 'billing', 'reports'];
const ACCESS = `registry: registry.example/team
folder: '{namespace}'
namespaces: [${NAMESPACES.join(', ')}]
grants:
  - namespaces: [shop, billing]
    read: [secret/shared/mail]
`;
const MAIL = 'MAIL = secret/shared/mail#password';
const MAIL_FILE = { secrets: 'mail = secret/shared/mail#password' };
const QUICK_VALUES = 'rollouts: { interval: 5s }\ninjection: { env: { SECRETS_REFRESH: 2s } }\n';

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;

describe('a layout with grants', { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      await put('shared/mail', 'first');
      for (const namespace of NAMESPACES) {
        await put(`${namespace}/db`, `of ${namespace}`);
        await kubectl('create', 'namespace', namespace);
      }
      reader.writes('access.yaml', ACCESS);
      reader.writes('values.own.yaml', QUICK_VALUES);
      assert.match(await installBySetup(reader, '-f access.yaml'), /\D0 failed/);
    }),
  );
  after(async () => {
    await Promise.all([uninstall(reader), deleteNamespaces('billing', 'reports')]);
    await vault[Symbol.asyncDispose]();
  });

  test('two namespaces read their own secret and the shared one', async () => {
    const secretKeyRef = { name: 'from-vault.db', key: 'password' };
    await deploy('shop', 'web', {
      env: `DB = secret/shop/db#password\n${MAIL}`,
      'on-change': 'rollout',
    });
    await deploy('billing', 'web', { env: MAIL, 'on-change': 'rollout' }, [
      { name: 'DB', valueFrom: { secretKeyRef } },
    ]);
    for (const namespace of ['shop', 'billing']) {
      const seen = await environmentOf(await onlyPod(namespace, 'web'));
      assert.deepEqual([seen.DB, seen.MAIL], [`of ${namespace}`, 'first']);
    }
  });

  test('a change of the shared one rolls both', async () => {
    await put('shared/mail', 'second');
    for (const namespace of ['shop', 'billing']) await rollsOutTo(namespace, 'second');
  });

  test('a third namespace is denied, and the grant from its Event starts the waiting pods', async () => {
    await deploy('reports', 'older', { secrets: 'db = secret/reports/db#password' });
    await onlyPod('reports', 'older');
    // The first has an ordinary init container, and the second a sidecar.
    await deploy('reports', 'web', { env: MAIL, 'on-change': 'rollout' });
    await deploy('reports', 'files', MAIL_FILE);
    const waiting = await eventually('both pods exist', async () => {
      const pods = await podsOf('reports', 'app in (web, files)');
      return pods.length === 2 && pods;
    });
    let advice = '';
    for (const pod of waiting)
      advice = await eventWith('reports', 'VaultSecretFailed', /namespaces: /, pod);
    const [grant] = /- \{namespaces: .*?\}/.exec(advice) ?? [];
    const [command = ''] = /kubernetes-vault apply -f access\.yaml/.exec(advice) ?? [];
    assert.equal(grant, '- {namespaces: [reports], read: [secret/shared/mail]}', advice);

    reader.writes('access.yaml', `${ACCESS}  ${grant}\n`);
    await reader.typed(command);
    const started = await readyPods('reports', 'app in (web, files)', 2);
    assert.deepEqual(started.map(uidOf), waiting.map(uidOf));
    assert.equal((await environmentOf(await onlyPod('reports', 'web'))).MAIL, 'second');
  });

  test('after that one command, the third namespace follows the shared secret too', async () => {
    await put('shared/mail', 'third');
    await rollsOutTo('reports', 'third');
  });

  test('a pod that ran before its namespace’s first grant gets it only when it is replaced', async () => {
    assert.deepEqual(await rightsOnMail(await onlyPod('reports', 'older')), ['deny']);
    await restart('reports', 'deployment/older');
    assert.deepEqual(await rightsOnMail(await onlyPod('reports', 'older')), ['read']);
  });

  test('a running pod loses a grant that is taken away, and recovers by itself when it is back', async () => {
    await deploy('billing', 'files', MAIL_FILE);
    const pod = await onlyPod('billing', 'files');
    reader.writes('access.yaml', ACCESS.replace('[shop, billing]', '[shop]'));
    await assert.rejects(reader.typed(APPLY), /Deployment billing\/files: secret\/shared\/mail/);
    await reader.typed(`${APPLY} --as-given=access`);
    await eventWith('billing', 'VaultSecretStale', /grant/, pod);
    const [grant] = /- \{namespaces: .*?\}/.exec(await initLogOf(pod)) ?? [];
    assert.equal(grant, '- {namespaces: [billing], read: [secret/shared/mail]}');

    await reader.typed(`echo '  ${grant}' >> access.yaml; ${APPLY}`);
    // That command also replaces the leader, and a new leader records no Event for a problem that has just ended.
    await put('shared/mail', 'fourth');
    const file = `fs.readFileSync('/var/run/secrets/boostport.com/mail', 'utf8')`;
    const isCurrent = async () => (await inApp(pod, file)) === 'fourth';
    await eventually('the pod has the new value', isCurrent, 120_000);
  });
});

function put(path: string, password: string): Promise<unknown> {
  return vault.request('POST', `secret/data/${path}`, { data: { password } });
}

async function deploy(
  namespace: string,
  name: string,
  annotations: Record<string, string>,
  env: readonly object[] = [],
): Promise<void> {
  const pod = podAskingFor(annotations, { containers: [{ ...IDLE_APP, env }] });
  const text = JSON.stringify(workload('Deployment', pod))
    .replace(/"(app|name)":"web"/g, `"$1":"${name}"`)
    .replaceAll('"namespace":"shop"', `"namespace":"${namespace}"`);
  await applyObjects(JSON.parse(text));
}

async function onlyPod(namespace: string, app: string): Promise<PodSeen> {
  return (await readyPods(namespace, `app=${app}`, 1))[0] as PodSeen;
}

function uidOf({ metadata }: PodSeen): string {
  return metadata.uid;
}

/** Waits for such an Event in the namespace, or on one of its pods, and returns its message. */
function eventWith(
  namespace: string,
  reason: string,
  text: RegExp,
  pod?: PodSeen,
): Promise<string> {
  const onPod = pod ? `,involvedObject.uid=${uidOf(pod)}` : '';
  const which = [`--namespace=${namespace}`, `--field-selector=reason=${reason}${onPod}`];
  const find = async () => {
    const { items } = await kubectlJson<{ items: { message: string }[] }>(
      'get',
      'events',
      ...which,
    );
    return items.find(({ message }) => text.test(message))?.message;
  };
  return eventually(`${namespace} has an Event ${reason} that says ${text.source}`, find, 120_000);
}

async function rollsOutTo(namespace: string, value: string): Promise<void> {
  await eventWith(namespace, 'VaultRolloutComplete', /./);
  assert.equal((await environmentOf(await onlyPod(namespace, 'web'))).MAIL, value);
}

function initLogOf(pod: PodSeen): Promise<string> {
  return logOf(pod, { container: 'kubernetes-vault' });
}

/** What Vault lets the pod's token do with the shared secret. */
async function rightsOnMail(pod: PodSeen): Promise<string[]> {
  const [, accessor] = /"tokenAccessor":"([^"]+)"/.exec(await initLogOf(pod)) ?? [];
  const asked = `sys/capabilities-accessor accessor=${accessor} paths=secret/data/shared/mail`;
  return JSON.parse(await reader.typed(`vault write -format=json ${asked}`)).data.capabilities;
}

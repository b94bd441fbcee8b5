/** The newest warning of a pod that has not started names the true cause. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { groupPods } from '../../../../src/controller/status/collect/groups.ts';
import type { PodFacts } from '../../../../src/shared/kube/pod-facts.ts';
import { RetryableVaultError } from '../../../../src/shared/vault/client/vault-error.ts';
import { diagnose } from '../../../../src/shared/wire/diagnosis.ts';
import { aPod } from '../../../support/delivery/pods.ts';
import { leading, minted, type Rig, vaultProblem, WEB } from '../../../support/delivery/rig.ts';
import { listWaiting } from '../../../support/delivery/waiting.ts';
import { messageFor } from '../../../support/messages.ts';

const lacking = (path: string) =>
  ({
    reason: 'secret-missing',
    waits: true,
    ...diagnose({ kind: 'missing-secret', path }),
  }) as const;
const SEALED = new RetryableVaultError('unavailable', 'a mint', 'HTTP 503: Vault is sealed', {
  reason: 'sealed',
});
const STOPPED_ANSWERING = messageFor('VaultSecretFailed', 'silent, after it has answered');
const OWN_LOGIN = { approle: undefined, vaultRole: 'web' };

const sees = (rig: Rig, more: Partial<PodFacts> = {}, pod = WEB) =>
  rig.watchSays({ kind: 'pod', facts: { ...pod.facts(), waitsForSecrets: true, ...more } });
const pathsIn = (texts: string[]) => texts.map((text) => /secret\/\w+/.exec(text)?.[0]);
const groupsOf = (rig: Rig) =>
  pathsIn(
    groupPods(listWaiting(rig.controller.waitingPods(), rig.clock)).groups.map(
      ({ message }) => message,
    ),
  );

async function answersPush(rig: Rig, path: string, pod = WEB) {
  await sees(rig, {}, pod);
  await rig.mints(pod);
  await rig.answers(pod, 'write-failed', { diagnosis: lacking(path), tokenUsed: true });
}

for (const isPushed of [true, false]) {
  test(`the warning follows what the pod lacks, and outlasts an hour and a term, ${isPushed ? 'after one push' : 'with vault-role'}`, async () => {
    let path = 'secret/a';
    const rig = await leading([], {
      onCall: { ask: (call) => call.end(lacking(path)) },
    });
    await (isPushed ? answersPush(rig, path) : sees(rig, OWN_LOGIN));
    await rig.advance(600_000);
    path = 'secret/b';
    await rig.advance(15_000);
    assert.deepEqual([pathsIn(rig.events()), groupsOf(rig)], [['secret/a', path], [path]]);
    await rig.advance(3_700_000);
    assert.deepEqual(pathsIn(rig.events()).slice(2), [path, path]);

    await rig.losesLeadership();
    const asked = rig.asked('ask').length;
    await rig.advance(3_700_000);
    assert.deepEqual([rig.asked('ask').length, rig.events().length], [asked, 4]);
    await rig.leads();
    await rig.advance(15_000);
    assert.equal(pathsIn(rig.events()).slice(4).at(-1), path);
    assert.equal(rig.asked('mint').length, Number(isPushed));

    await rig.loses(WEB);
    assert.equal(await rig.until('ask'), undefined);
  });
}

test('a sidecar that starts after its wait is done, and does not count as a slow delivery', async () => {
  const rig = await leading();
  await answersPush(rig, 'secret/a');
  const { initState } = WEB.facts();
  assert.ok(initState.kind === 'running');
  await sees(rig, { initState: { ...initState, sidecarStarted: true } });
  assert.deepEqual([rig.reported.at(-1)?.kind, groupsOf(rig)], ['delivered-by-another', []]);
});

test('the status lists each pod under its own cause', async () => {
  const rig = await leading();
  await answersPush(rig, 'secret/a');
  await answersPush(rig, 'secret/b', aPod().named('other'));
  assert.deepEqual(groupsOf(rig), ['secret/a', 'secret/b']);
});

test('the pods of all namespaces that find Vault sealed are one cause', async () => {
  const rig = await leading();
  const diagnosis = { text: 'Vault is sealed', cause: 'sealed' } as const;
  for (const pod of [WEB, aPod().named('other').inNamespace('billing')]) {
    await sees(rig, {}, pod);
    await rig.mints(pod);
    await rig.answers(pod, 'write-failed', { diagnosis, tokenUsed: true });
  }
  const { groups } = groupPods(listWaiting(rig.controller.waitingPods(), rig.clock));
  assert.deepEqual(
    groups.map(({ count }) => count),
    [2],
  );
});

test('a pod with vault-role that cannot be asked gets one warning, but not while it may just be slow', async () => {
  const rig = await leading([], { onCall: { ask: (call) => call.end('unanswered') } });
  await sees(rig, OWN_LOGIN);
  await rig.advance(30_000);
  assert.deepEqual(rig.events(), []);
  await rig.advance(600_000);
  assert.deepEqual(
    rig.events().map((text) => text.includes('kubectl logs')),
    [true],
  );
});

test('a thousand waiting pods are asked about ten times a second', async () => {
  const rig = await leading([], { onCall: { ask: (call) => call.end(undefined) } });
  for (let at = 0; at < 1_000; at += 1) await sees(rig, OWN_LOGIN, aPod().named(`pod-${at}`));
  await rig.advance(300_000);
  assert.ok(rig.asked('ask').length <= 3_300);
});

test("neither the container's timeout nor the kubelet's SIGTERM hides that Vault is sealed", async () => {
  const failure = {
    reason: 'no-credential',
    text: 'no push',
    containerId: WEB.facts().uid,
  } as const;
  const rig = await leading([WEB]);
  await rig.mintFails(WEB, 'unreachable');
  await rig.until('mint');
  await rig.ends('mint', SEALED);
  await sees(rig, { failure }, WEB.ended(143));
  assert.match(
    rig.events().at(-1) ?? '',
    messageFor('VaultSecretFailed', 'vault-unavailable, sealed'),
  );
  assert.equal(rig.reports('init-failed').length, 1);
});

test("Vault's internal error points to its own log, because it is running and reachable", async () => {
  const detail = 'HTTP 500 from https://vault:8200: internal error';
  const rig = await leading([WEB]);
  await rig.mintFails(WEB, 'unreachable');
  await rig.until('mint');
  await rig.ends(
    'mint',
    new RetryableVaultError('unavailable', 'a mint', detail, { reason: 'internal-error' }),
  );
  const { groups } = groupPods(listWaiting(rig.controller.waitingPods(), rig.clock));
  assert.match(JSON.stringify(groups), /full audit disk/);
});

for (const isPushed of [true, false]) {
  test(`a pod that stops answering loses its old warning until it answers again, ${isPushed ? 'after one push' : 'with vault-role'}`, async () => {
    let hangs = false;
    const rig = await leading([], {
      onCall: { ask: (call) => call.end(hangs ? 'unanswered' : lacking('secret/a')) },
    });
    await (isPushed ? answersPush(rig, 'secret/a') : sees(rig, OWN_LOGIN));
    await rig.advance(isPushed ? 0 : 60_000);
    hangs = true;
    await rig.advance(20_000);
    assert.deepEqual(pathsIn(rig.events()), ['secret/a']);
    await rig.advance(600_000);
    assert.match(rig.events()[1] ?? '', STOPPED_ANSWERING);
    assert.deepEqual([rig.events().length, groupsOf(rig)], [2, [undefined]]);
    hangs = false;
    await rig.advance(15_000);
    assert.deepEqual([pathsIn(rig.events()).slice(2), groupsOf(rig)], [['secret/a'], ['secret/a']]);
  });
}

test("the warning changes from an outage to the controller's token and back, once each time", async () => {
  const rig = await leading([WEB]);
  const causes = ['unreachable', 'token-invalid', 'unreachable'] as const;
  for (const cause of causes.flatMap((one) => [one, one])) {
    await rig.mintFails(WEB, cause === 'token-invalid' ? 'denied' : cause);
    if (cause === 'token-invalid') await rig.ends('lookUpSelf', vaultProblem(cause));
    const words = messageFor('VaultSecretFailed', `vault-unavailable, ${cause}`);
    assert.match(rig.events().at(-1) ?? '', words);
    await rig.until('mint');
  }
  assert.equal(rig.events().length, causes.length);
});

test('a cause that returns is reported again, and the limit on credentials does not hide it', async () => {
  const rig = await minted();
  for (let at = 0; rig.reports('waiting').at(-1)?.symptom.reason !== 'mint-limit'; at += 1) {
    assert.ok(at < 30);
    await rig.answers(WEB, at % 2 ? 'login-refused' : 'pin-mismatch', { reason: `cause ${at}` });
    await rig.until('mint');
    assert.ok(rig.events().at(-1)?.includes(`cause ${at}`));
    await rig.mints(WEB);
  }
});

test('a container that refuses connections for 25 s is not taken for a NetworkPolicy', async () => {
  const namespaces = [{ source: '.*', matches: /.*/ }];
  const namespaceRoles = { mount: 'pods', namespaces, ownNamespace: 'home', reversePort: 1 };
  const rig = await leading([], {
    namespaceRoles,
    onCall: {
      push: (call) => call.end({ kind: 'unsent', detail: 'ECONNREFUSED', isRefused: true }),
    },
  });
  await sees(rig, {
    approle: WEB.facts().namespace,
    usesNamespaceRole: true,
    connectsToControllers: true,
  });
  await rig.mints(WEB);
  await rig.advance(25_000);
  assert.deepEqual(rig.events(), []);
  await rig.advance(10_000);
  assert.equal(rig.events().length, 1);
});

test("a sidecar that has started, but is not ready yet, gets no warning for its last run's failure", async () => {
  const rig = await leading();
  const { initState } = WEB.facts();
  assert.ok(initState.kind === 'running');
  const failure = { ...lacking('secret/a'), containerId: 'last run' };
  await sees(rig, {
    failure,
    initState: { ...initState, sidecarStarted: true, isStartDoubtful: true },
  });
  assert.deepEqual(rig.events(), []);
});

test('the warning of a pod with vault-role is followed by a Normal Event, once its sidecar is ready', async () => {
  const rig = await leading([], { onCall: { ask: (call) => call.end(lacking('secret/a')) } });
  await sees(rig, OWN_LOGIN);
  await rig.advance(10_000);
  const { initState } = WEB.facts();
  assert.ok(initState.kind === 'running');
  for (const [isStartDoubtful, last] of [
    [true, 'init-waiting'],
    [false, 'wait-ended'],
  ] as const) {
    await sees(rig, {
      ...OWN_LOGIN,
      initState: { ...initState, sidecarStarted: true, isStartDoubtful },
    });
    assert.equal(rig.reported.at(-1)?.kind, last);
  }
  assert.deepEqual(rig.remembered(), []);
});

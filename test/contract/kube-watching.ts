import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type KubeFixture, spaceOf, told } from './kube-fixture.ts';

/** Watches: their start, their events, and their end. */
export function watching(on: KubeFixture): void {
  test('a watch from a version shows all later events, in order, and no earlier ones', async () => {
    const pods = await on.freshPods();
    await on.create(pods, 'before');
    const resourceVersion = await on.versionOf(pods);
    await on.create(pods, 'a');
    const stream = await on.watch(pods, { resourceVersion });
    assert.deepEqual(await told(stream), 'ADDED a');
    await on.setPhase(pods, 'a', 'Running');
    assert.deepEqual(await told(stream), 'MODIFIED a');
    await on.ask('DELETE', `${pods}/a`);
    // First marked as being deleted, and then removed, even without a grace period.
    assert.deepEqual(await told(stream), 'MODIFIED a');
    assert.deepEqual(await told(stream), 'DELETED a');
    stream.close();
  });

  test('the versions in a watch increase, also for deletions', async () => {
    const pods = await on.freshPods();
    const stream = await on.watch(pods, { resourceVersion: await on.versionOf(pods) });
    await on.create(pods, 'a');
    await on.ask('DELETE', `${pods}/a`);
    const versions = [];
    for (const _ of ['ADDED', 'MODIFIED', 'DELETED']) {
      versions.push(Number((await stream.next()).object.metadata.resourceVersion));
    }
    assert.deepEqual(
      versions.toSorted((a, b) => a - b),
      versions,
    );
    assert.equal(new Set(versions).size, 3);
    stream.close();
  });

  test('a pod that starts to match a watch’s selector is ADDED, and one that no longer matches is DELETED in its last matching state', async () => {
    const pods = await on.freshPods();
    await on.create(pods, 'a');
    const stream = await on.watch(pods, {
      resourceVersion: await on.versionOf(pods),
      fieldSelector: 'status.phase=Running',
    });
    await on.create(pods, 'never');
    await on.setPhase(pods, 'a', 'Running');
    const joined = await stream.next();
    assert.deepEqual([joined.type, joined.object.status.phase], ['ADDED', 'Running']);
    const last = (await on.setPhase(pods, 'a', 'Succeeded')).json;
    const left = await stream.next();
    assert.deepEqual([left.type, left.object.status.phase], ['DELETED', 'Running']);
    assert.equal(left.object.metadata.resourceVersion, last.metadata.resourceVersion);
    stream.close();
  });

  test('a watch without a version starts with the existing objects and a bookmark', async () => {
    const pods = await on.freshPods();
    for (const name of ['a', 'b']) await on.create(pods, name);
    const stream = await on.watch(pods, { allowWatchBookmarks: 'true' });
    assert.deepEqual([await told(stream), await told(stream)], ['ADDED a', 'ADDED b']);
    const { type, object } = await stream.next();
    assert.deepEqual([type, object.kind], ['BOOKMARK', 'Pod']);
    assert.equal(object.metadata.annotations['k8s.io/initial-events-end'], 'true');
    stream.close();
  });

  test('at timeoutSeconds, a watch ends normally, after a bookmark to resume from if it allows them', async () => {
    const pods = await on.freshPods();
    const resourceVersion = await on.versionOf(pods);
    // kube-apiserver sends the bookmark 2 s before the end, and only if a pod has changed since the watch began.
    const query = { timeoutSeconds: '8', resourceVersion };
    const plain = await on.watch(pods, query);
    const stream = await on.watch(pods, { ...query, allowWatchBookmarks: 'true' });
    await on.create(pods, 'a');
    const events = await stream.rest();
    const [first, ...later] = events.map(({ type }) => type);
    assert.equal(first, 'ADDED');
    assert.deepEqual([...new Set(later)], ['BOOKMARK']);
    assert.deepEqual(await plain.rest(), events.slice(0, 1));
    const resumed = await on.watch(pods, {
      timeoutSeconds: '1',
      resourceVersion: events.at(-1).object.metadata.resourceVersion,
    });
    assert.deepEqual(await resumed.rest(), []);
  });

  test('a watch of all namespaces shows the pods of each', async () => {
    const [one, two] = [await on.freshPods(), await on.freshPods()];
    const stream = await on.watch('/api/v1/pods', { resourceVersion: await on.versionOf(one) });
    await on.create(one, 'a');
    await on.create(two, 'a');
    const spaces = [await stream.next(), await stream.next()].map(
      ({ object }) => object.metadata.namespace,
    );
    assert.deepEqual(spaces, [spaceOf(one), spaceOf(two)]);
    stream.close();
  });

  test('a watch from an expired version is answered with 200 and an ERROR event with code 410', async () => {
    const pods = await on.freshPods();
    const resourceVersion = await on.versionOf(pods);
    await on.create(pods, 'a');
    await on.kube.forgetHistory();
    const stream = await on.watch(pods, { resourceVersion });
    assert.equal(stream.status, 200);
    const { type, object } = await stream.next();
    assert.equal(type, 'ERROR');
    assert.deepEqual([object.kind, object.reason, object.code], ['Status', 'Expired', 410]);
    assert.match(
      object.message,
      new RegExp(`^too old resource version: ${resourceVersion} \\(\\d+\\)$`),
    );
    assert.equal(await stream.next(), undefined);
    const fresh = await on.watch(pods, { resourceVersion: await on.versionOf(pods) });
    await on.create(pods, 'b');
    assert.equal(await told(fresh), 'ADDED b');
    fresh.close();
  });
}

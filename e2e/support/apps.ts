import assert from 'node:assert/strict';
import { quoting } from '../../test/support/quoting.ts';
import { eventually } from './eventually.ts';
import { kubectlJson } from './kubectl.ts';
import { logOf, type PodSeen, readyPods, runIn } from './pods.ts';

/** The sample app's namespace, and its pods. */
export const APPS = 'sample-app';
const SELECTOR = 'app=sample-app';

/** Reads the app's own secret with the app's token, and prints only whether that worked. */
const USES_TOKEN = `
  const { readFileSync } = require('node:fs');
  const folder = '/var/run/secrets/boostport.com/';
  const { clientToken, vaultAddr } = JSON.parse(readFileSync(folder + 'vault-token', 'utf8'));
  const { get } = require(vaultAddr.startsWith('https') ? 'node:https' : 'node:http');
  const ca = vaultAddr.startsWith('https') ? readFileSync(folder + 'ca.crt') : undefined;
  const headers = { 'x-vault-token': clientToken };
  get(vaultAddr + '/v1/secret/data/sample-app', { headers, ca }, (answer) => {
    let body = '';
    answer.on('data', (part) => { body += part; });
    answer.on('end', () => console.log(answer.statusCode, JSON.parse(body).data?.data?.greeting));
  });
`;

/** Waits until there are this many pods of the sample app, and all are ready. */
export function readyApps(count: number, selector = SELECTOR): Promise<readonly PodSeen[]> {
  return readyPods(APPS, selector, count);
}

/** The accessors of these pods' tokens, as their apps print them. Fails if two have the same token. */
export async function servedEach(pods: readonly PodSeen[]): Promise<readonly string[]> {
  const accessors = await Promise.all(pods.map(accessorOf));
  assert.equal(new Set(accessors).size, pods.length, 'two pods have the same token');
  return accessors;
}

function accessorOf(pod: PodSeen): Promise<string> {
  return eventually(`the app of ${pod.metadata.name} has found a token`, async () => {
    const said = await logOf(pod, { container: 'sample-app' });
    return quoting(
      'src/pod/sample/describe-credential.ts',
      /^/,
      'Found Vault token',
      /\.\.\..*\nAccessor: +(\S+)/s,
    ).exec(said)?.[1];
  });
}

/** Checks that the app in each pod has its own token, and can read its secret from Vault with it. */
export async function tokensWork(pods: readonly PodSeen[]): Promise<void> {
  await servedEach(pods);
  for (const pod of pods) {
    assert.equal(await runIn(pod, USES_TOKEN), '200 hello', pod.metadata.name);
  }
}

interface EventSeen {
  readonly message: string;
  readonly count?: number;
}

/** The messages of a pod's Events with this reason, each as often as it was counted. */
export async function eventsOf({ metadata }: PodSeen, reason: string): Promise<string[]> {
  const which = `--field-selector=involvedObject.uid=${metadata.uid},reason=${reason}`;
  const { items } = await kubectlJson<{ items: EventSeen[] }>('get', 'events', '-n', APPS, which);
  return items.flatMap(({ message, count = 1 }) => Array<string>(count).fill(message));
}

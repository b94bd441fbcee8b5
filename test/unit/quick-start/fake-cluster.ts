import assert from 'node:assert/strict';
import { parseAllDocuments, stringify } from 'yaml';
import { readCommandLine } from '../../../quick-start/command-line.ts';
import type { Answer, Kubectl } from '../../../quick-start/kubectl.ts';
import { perform } from '../../../quick-start/perform.ts';
import type { World } from '../../../quick-start/steps.ts';
import type { Clock } from '../../../src/shared/base/clock.ts';
import { tokenIssuer } from '../../support/vault/service-accounts.ts';
import { FakeVault } from './fake-vault.ts';

interface FakeObject {
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly creationTimestamp?: string;
  };
  readonly data?: Readonly<Record<string, string>>;
  readonly stringData?: Readonly<Record<string, string>>;
  status?: object;
  /** The process in a pod of Vault. */
  vault?: FakeVault;
  /** What a controller has read from its Secret, or an app has received. */
  token?: string | undefined;
  accessor?: string | undefined;
}

export const printing = (stdout: string): Answer => ({ code: 0, stdout, stderr: '' });
export const failing = (stderr: string): Answer => ({ code: 1, stdout: '', stderr });
export const listing = (...items: readonly object[]) => printing(JSON.stringify({ items }));

export const ISSUER = tokenIssuer();

const CONFIG = { 'current-context': 'test', clusters: [{ cluster: { server: 'https://test' } }] };

/** A cluster as kubectl shows it. Each Deployment has one pod of its name, and everything happens at once. */
export class FakeCluster {
  objects: FakeObject[] = [];
  readonly calls: string[] = [];
  /** Sees each command first, and may answer in place of the cluster. */
  intercept: (line: string, input: string) => Answer | undefined = () => undefined;

  /** Runs the quick start on a clock on which waiting takes no time. */
  async run(line: string, agree?: World['agree']) {
    const request = readCommandLine(line.split(' '), {});
    assert.ok(typeof request === 'object');
    let now = 0;
    const callAt: Clock['callAt'] = (at, wake) => {
      now = at;
      queueMicrotask(wake);
      return () => undefined;
    };
    const clock = { now: () => now, wallClock: () => now, callAt };
    const lines: string[] = [];
    const say = (text: string) => lines.push(text);
    const code = await perform(request, { kubectl: this.#kubectl, clock, say, agree });
    return { code, printed: lines.join('\n'), seconds: now / 1_000 };
  }

  pod(name: string): FakeObject | undefined {
    return this.#find(`pod ${name}`)[0];
  }

  restartVault(): void {
    const pod = this.pod('vault');
    if (pod) pod.vault = new FakeVault();
  }

  canMint(): boolean {
    const { tokens, stored } = this.pod('vault')?.vault ?? new FakeVault();
    const hasToken = tokens.has(this.pod('kubernetes-vault')?.token ?? '');
    const canLogIn = stored.has('auth/kubernetes/role/kubernetes-vault');
    return (hasToken || canLogIn) && stored.has('auth/approle/role/sample-app/role-id');
  }

  readonly #kubectl: Kubectl = async (args, input = '') => {
    this.calls.push(args.join(' '));
    const answer = this.intercept(args.join(' '), input) ?? this.#answer(args, input);
    for (const deployment of this.#find('deployments')) this.#settle(deployment);
    return answer;
  };

  #answer([verb, ...words]: readonly string[], input: string): Answer {
    const line = words.join(' ');
    if (verb === 'config') return printing(JSON.stringify(CONFIG));
    if (verb === 'auth') return printing('yes');
    if (verb === 'describe') return printing('Name: x\nEvents:\n  Normal  VaultSecretDelivered');
    if (verb === 'kustomize') return printing(rendered(line));
    if (verb === 'get') return this.#get(line);
    if (verb === 'exec') return this.#exec(words, input);
    if (verb === 'logs') {
      return printing(`[pod/sample-app/sample-app] Accessor:  ${this.pod('sample-app')?.accessor}`);
    }
    if (verb === 'delete') this.#remove(line);
    if (verb === 'rollout') this.#remove(`pod ${line.split('/')[1]}`);
    for (const object of objectsIn(input)) this.#create(object);
    return printing('');
  }

  #get(line: string): Answer {
    if (line.endsWith('/jwks')) return printing(JSON.stringify({ keys: [ISSUER.publicJwk] }));
    const found = this.#find(line);
    if (found.length === 0) return printing('');
    const key = /jsonpath={\.\w+\.(.*)}/.exec(line)?.[1]?.replace('\\', '');
    if (key === undefined) return listing(...found);
    const [{ metadata, data, stringData } = assert.fail()] = found;
    if (key === 'creationTimestamp') return printing(metadata[key] ?? '');
    return printing(data?.[key] ?? btoa(stringData?.[key] ?? ''));
  }

  #exec(words: readonly string[], input: string): Answer {
    const pod = this.pod(words.includes('external-ca') ? 'external-ca' : 'vault');
    if (pod === undefined) return failing('error: pods "vault" not found');
    pod.vault ??= new FakeVault();
    const answer = pod.vault.run(words.slice(words.indexOf('--') + 2), input);
    return answer === undefined ? failing('command terminated with exit code 2') : printing(answer);
  }

  /** By the words after `get` or `delete`. */
  #find(line: string): FakeObject[] {
    const namespace = / -n (\S+)/.exec(line)?.[1];
    const [kinds = '', ...names] = line.replace(/ -.*/, '').split(' ');
    return this.objects.filter(({ kind, metadata }) => {
      if (kinds.includes('/')) return line.includes(`${kind.toLowerCase()}/${metadata.name} `);
      const isNamed = names.length === 0 || names.includes(metadata.name);
      const isThere = namespace === undefined || metadata.namespace === namespace;
      return kinds.includes(kind.toLowerCase()) && isNamed && isThere;
    });
  }

  #create(object: FakeObject): void {
    const { name, namespace } = object.metadata;
    const where = namespace === undefined ? '' : ` -n ${namespace}`;
    if (this.#find(`${object.kind.toLowerCase()} ${name}${where}`).length > 0) return;
    const creationTimestamp = new Date(this.calls.length * 1_000).toISOString();
    const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
    this.objects.push({ ...object, status, metadata: { ...object.metadata, creationTimestamp } });
  }

  #remove(line: string): void {
    for (const gone of this.#find(line)) {
      const isInside = ({ metadata }: FakeObject) =>
        gone.kind === 'Namespace' && metadata.namespace === gone.metadata.name;
      this.objects = this.objects.filter((one) => one !== gone && !isInside(one));
    }
  }

  /** Does the work of the controller manager, the node, the controllers and the init container. */
  #settle(deployment: FakeObject): void {
    const { metadata } = deployment;
    const token = this.#find(`secrets -n ${metadata.name}`)[0]?.stringData?.['token'];
    this.#create({ kind: 'Pod', metadata, token });
    const app = metadata.name === 'sample-app' ? this.pod('sample-app') : undefined;
    const vault = this.pod('vault')?.vault;
    if (app && vault && this.canMint()) {
      app.token ??= vault.login();
      app.accessor ??= vault.tokens.get(app.token);
    }
    const isReady = metadata.name === 'vault' || app?.token !== undefined || this.canMint();
    deployment.status = { replicas: 1, updatedReplicas: 1, availableReplicas: Number(isReady) };
  }
}

const parsed = new Map<string, readonly FakeObject[]>();

/** Thousands of runs apply the same few texts. */
function objectsIn(input: string): readonly FakeObject[] {
  const objects =
    parsed.get(input) ?? parseAllDocuments(input).flatMap((one) => one.toJS().items ?? one.toJS());
  parsed.set(input, objects);
  return objects;
}

function rendered(folder: string): string {
  const apps = folder.endsWith('vault') ? ['vault'] : ['vault', 'kubernetes-vault', 'sample-app'];
  const spec = { replicas: 1, template: { spec: { containers: [] } } };
  const objects = apps.map((name) =>
    stringify({ kind: 'Deployment', metadata: { name, namespace: name }, spec }),
  );
  const metadata = { name: 'vault-token-review', labels: { app: 'vault' } };
  if (folder.includes('secured')) objects.push(stringify({ kind: 'ClusterRole', metadata }));
  return objects.join('---\n');
}

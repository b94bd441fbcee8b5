/** A team's manifests, with a namespace, a folder in Vault, and a developer who may read only that folder. */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { ScratchFolder } from '../../../test/support/real/scratch-folder.ts';
import { eventsIn } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { kubectl, kubectlWith } from '../../support/kubectl.ts';
import { logOf, podsOf } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import { filesOf, type Manifests, type Values, type Verdict } from './rows.ts';

/** Saves part of the time that each of the many starts of `check` takes. */
const COMPILE_CACHE = new ScratchFolder('compile-cache').path;

let count = 0;

export class Project implements AsyncDisposable {
  readonly #reader = new Reader();
  readonly #manifests: Manifests;
  readonly #namespace: string;
  readonly #ownsNamespace: boolean;

  constructor(manifests: Manifests, existingNamespace?: string) {
    count += 1;
    this.#manifests = manifests;
    this.#namespace = existingNamespace ?? `shop-${count}`;
    this.#ownsNamespace = existingNamespace === undefined;
    this.#reader.exports({ NODE_COMPILE_CACHE: COMPILE_CACHE });
    this.#reader.substitutes(/\bshop\b/g, this.#namespace);
    if (manifests.values !== undefined)
      cpSync(join(import.meta.dirname, 'chart'), this.#reader.path('git/chart'), {
        recursive: true,
      });
    for (const [name, text] of Object.entries(filesOf(manifests))) {
      mkdirSync(dirname(this.#reader.path('git', name)), { recursive: true });
      this.#reader.writes(join('git', name), text);
    }
  }

  /** Creates the namespace, fills its folder, and logs the developer in. */
  async prepare(vault: OpenBao, secrets: Readonly<Record<string, object>>): Promise<void> {
    if (this.#ownsNamespace) await kubectl('create', 'namespace', this.#namespace);
    const folder = `secret/data/apps/${this.#namespace}`;
    for (const [name, data] of Object.entries(secrets))
      await vault.request('POST', `${folder}/${name}`, { data });

    const name = `developer-${this.#namespace}`;
    const policy = `path "${folder}/*" { capabilities = ["read"] }`;
    await vault.request('PUT', `sys/policies/acl/${name}`, { policy });
    type Created = { auth: { client_token: string } };
    const { auth } = await vault.request<Created>('POST', 'auth/token/create', {
      policies: [name],
    });
    for (const prefix of ['VAULT', 'BAO']) {
      this.#reader.exports({
        [`${prefix}_ADDR`]: vault.addr,
        [`${prefix}_CACERT`]: vault.caFile,
        [`${prefix}_TOKEN`]: auth.client_token,
      });
    }
  }

  /** Types commands with no access to the cluster. */
  onLaptop(commands: string): Promise<string> {
    return this.#typed(`export KUBECONFIG=/dev/null\n${commands}`);
  }

  /** The verdict comes from the exit codes alone. */
  async check(): Promise<{ verdict: Verdict | 'cannot check'; report: string }> {
    const input = this.#manifests.input ?? this.#usualCommands().input;
    const checkWith = async (flags: string) => {
      const command = `kubernetes-vault check ${input} -n shop ${flags}`;
      const output = await this.onLaptop(`set +e; ${command} 2>&1; echo $?`);
      const lines = output.trimEnd().split('\n');
      return { code: Number(lines.pop()), report: lines.join('\n') };
    };
    const { code: strict, report } = await checkWith('--vault --strict');
    if (strict === 0) return { verdict: 'passes', report };
    const { code: lenient } = await checkWith('--vault');
    const verdicts: Record<string, Verdict> = { '0 1': 'warns', '1 1': 'fails' };
    return { verdict: verdicts[`${lenient} ${strict}`] ?? 'cannot check', report };
  }

  /**
   * Deploys the manifests, and waits until every app has printed its values, or a Warning Event matches `failure`.
   * @returns `works`, or else the evidence
   */
  async tryOnNode(wants: Values, failure?: RegExp): Promise<string> {
    try {
      await this.#deploy();
    } catch (error) {
      return `refused: ${(error as { stderr: string }).stderr.trim()}`;
    }
    const outcome = async () => {
      const apps = await this.#valuesOfApps();
      if (apps.length > 0) {
        const isWrong = (name: string) => apps.some((app) => (app[name] ?? null) !== wants[name]);
        const wrong = Object.keys(wants).filter(isWrong);
        return wrong.length === 0 ? 'works' : `wrong: ${wrong.join(', ')}`;
      }
      const warnings = await eventsIn(this.#namespace, 'type=Warning');
      return warnings.find((event) => failure?.test(event)) ?? assert.fail(warnings.join('\n'));
    };
    return eventually('the app starts, or fails as expected', outcome, 90_000, 1_000).catch(
      (error: Error) => `no evidence: ${String(error.cause)}`,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#ownsNamespace) await kubectl('delete', 'namespace', this.#namespace, '--wait=false');
    else await this.#typed('kubectl delete -n shop -f . --ignore-not-found');
  }

  #typed(commands: string): Promise<string> {
    return this.#reader.typed(`cd git\n${commands}`);
  }

  #usualCommands(): { input: string; deploy: string } {
    const { values, files } = this.#manifests;
    if (values !== undefined) {
      const input = 'web ./chart -f values.yaml';
      return { input, deploy: `helm install ${input} -n shop` };
    }
    const input = files ? '.' : 'web.yaml';
    const flag = files?.['kustomization.yaml'] ? '-k' : '-f';
    return { input, deploy: `kubectl apply -n shop ${flag} ${input}` };
  }

  async #deploy(): Promise<string> {
    const { substitute, deploy = this.#usualCommands().deploy } = this.#manifests;
    if (substitute === undefined) return this.#typed(deploy);
    // This imitates Flux, which builds, replaces ${NAME} and ${NAME:=DEFAULT}, and applies on the server.
    const built = await this.#typed('kubectl kustomize .');
    const text = built.replaceAll(
      /\$\{(\w+)(?::=([^}]*))?\}/g,
      (_, name: string, fallback = '') => substitute[name] ?? fallback,
    );
    return kubectlWith(text, 'apply', '--server-side', '-n', this.#namespace, '--filename=-');
  }

  /** Empty until the workload's pod and those of its hooks have all started. */
  async #valuesOfApps(): Promise<Values[]> {
    const [apps, hooks] = await Promise.all([
      podsOf(this.#namespace, 'app=web'),
      podsOf(this.#namespace, 'app=migrate'),
    ]);
    const pods = [...apps, ...hooks];
    const haveStarted = pods.every(({ status }) => ['Running', 'Succeeded'].includes(status.phase));
    if (apps.length === 0 || !haveStarted) return [];
    return Promise.all(pods.map(async (pod) => JSON.parse(await logOf(pod, { container: 'web' }))));
  }
}

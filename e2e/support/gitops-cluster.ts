/** A cluster that Flux or Argo CD fills from the files of its guide, and the repository with those files. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parseAllDocuments, stringify } from 'yaml';
import { version } from '../../src/shared/base/version.ts';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { blocksIn, commandsIn } from '../../test/support/docs/markdown.ts';
import { type ChartRegistry, startChartRegistry } from './chart-registry.ts';
import { eventually } from './eventually.ts';
import { type Files, type GitServer, startGitServer } from './git-server.ts';
import type { GitOpsTool } from './gitops-tools.ts';
import { kubectl } from './kubectl.ts';
import { passage, type Reader } from './reader.ts';
import { guide, uninstall } from './shop.ts';

export const ORDER = 'cluster/order.yaml';
const WITHIN_MS = 300_000;
const PAUSE_MS = 1_500;

/** Like `eventually`, for what takes a sync. */
export function afterSync<T>(what: string, probe: () => Promise<T>) {
  return eventually(what, probe, WITHIN_MS, PAUSE_MS);
}

export function sectionOfPage(heading: string): string {
  return passage(guide('how-to/gitops', heading));
}

/** A YAML file after `change` has seen each of its objects. Those for which it returns false are left out. */
export function edited(text = '', change: (object: KubeObject) => unknown): string {
  const objects = parseAllDocuments(text).map((one) => one.toJS());
  const kept = objects.filter((object) => change(object) !== false);
  return kept.map((object) => stringify(object)).join('---\n');
}

/** Like `uninstall`, also for a chart that the tool has left, and that Helm doesn't know. */
export async function removeChart(reader: Reader): Promise<void> {
  const kinds =
    'clusterrolebindings,clusterroles,mutatingadmissionpolicybindings,mutatingadmissionpolicies,validatingadmissionpolicybindings,validatingadmissionpolicies';
  await kubectl('delete', kinds, '--selector=app.kubernetes.io/instance=kubernetes-vault');
  await uninstall(reader);
}

export class GitOpsCluster implements AsyncDisposable {
  readonly registry: ChartRegistry;
  readonly #tool: GitOpsTool;
  readonly #git: GitServer;
  readonly #reader: Reader;
  readonly #running: AsyncDisposable;
  #head = '';

  private constructor(
    tool: GitOpsTool,
    reader: Reader,
    [git, registry]: [GitServer, ChartRegistry],
    running: AsyncDisposable,
  ) {
    this.registry = registry;
    this.#tool = tool;
    this.#git = git;
    this.#reader = reader;
    this.#running = running;
  }

  /** Starts the tool with an empty repository and an empty registry, and types the commands of its section. */
  static async start(tool: GitOpsTool, reader: Reader): Promise<GitOpsCluster> {
    await using stack = new AsyncDisposableStack();
    const git = stack.use(await startGitServer());
    const registry = stack.use(await startChartRegistry());
    await git.commit({ 'cluster/.keep': '' });
    stack.use(await tool.start(git.url, registry.caFile));
    const commands = commandsIn(sectionOfPage(`Configure ${tool.name}`))
      .replace('=USER', `=${registry.user}`)
      .replace('=PASSWORD', `=${registry.password}`);
    await reader.typed(`REGISTRY=${registry.host}/team\n${commands}`);
    return new GitOpsCluster(tool, reader, [git, registry], stack.move());
  }

  /** The files of the page and of `apply`, with this registry and repository, and these versions of the two charts. */
  files(main = version(), writer = version()): Files {
    const blocks = ['Add the sample app', `Configure ${this.#tool.name}`].flatMap((one) =>
      blocksIn(sectionOfPage(one), 'yaml'),
    );
    const ofPage = blocks.map((block) => {
      const [, path = ''] = /^# (\S+)\n/.exec(block) ?? assert.fail(`no name of a file: ${block}`);
      const own = this.withOwnAddresses(block)
        .replace(/(kubernetes-vault\n.*(?:tag|targetRevision): )\S+/, `$1${main}`)
        .replace(/(vault-secrets\n.*(?:tag|targetRevision): )\S+/, `$1${writer}`);
      return [path, edited(own, this.#tool.hurry)];
    });
    const ofSetup = ['values.setup.yaml', 'values.own.yaml'].map((name) => [
      `kubernetes-vault/${name}`,
      readFileSync(this.#reader.path(name), 'utf8'),
    ]);
    return Object.fromEntries([...ofPage, ...ofSetup]);
  }

  /** A file of the manual, with this registry and repository. */
  withOwnAddresses(file: string): string {
    return file
      .replaceAll('registry.example/team/charts', this.registry.charts)
      .replaceAll('https://git.example/team/cluster.git', this.#git.url);
  }

  async commit(changes: Parameters<GitServer['commit']>[0]): Promise<void> {
    this.#head = await this.#git.commit(changes);
  }

  async revert(): Promise<void> {
    this.#head = await this.#git.revert();
  }

  /** Waits until the tool has applied the last commit, and calls everything healthy. */
  async isHealthy(): Promise<void> {
    await afterSync(`${this.#tool.name} is content`, async () => {
      assert.equal(await this.complaints(), '');
      return true;
    });
  }

  /** Waits until the tool reports this. */
  async complains(text: RegExp): Promise<void> {
    await afterSync(`${this.#tool.name} reports ${text.source}`, async () => {
      assert.match(await this.complaints(), text);
      return true;
    });
  }

  async complaints(): Promise<string> {
    return (await this.#tool.complaints(this.#head)).join('\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#running[Symbol.asyncDispose]();
  }
}

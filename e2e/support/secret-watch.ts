import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { until } from '../../test/support/until.ts';
import { kubectl } from './kubectl.ts';

const EVENT =
  '{.type} {.object.metadata.namespace}/{.object.metadata.name} {.object.metadata.uid} {.object.type} {.object.data}{"\\n"}';

/** Shared by all watches, because the marks of an earlier one remain. */
let marks = 0;

/** Sees every version of the cluster's Secrets, except for Helm's own. */
export class SecretWatch implements Disposable {
  /** For each `NAMESPACE/NAME`, the UID, type and data with which it was first seen. */
  readonly #first = new Map<string, string>();
  readonly #harmed = new Set<string>();
  readonly #kubectl = spawn(
    'kubectl',
    [
      ...['get', 'secrets', '--all-namespaces', '--field-selector=type!=helm.sh/release.v1'],
      ...['--watch', '--output-watch-events', `--output=jsonpath=${EVENT}`],
    ],
    { stdio: ['ignore', 'pipe', 'inherit'] },
  );

  constructor() {
    createInterface({ input: this.#kubectl.stdout }).on('line', (line) => {
      const [event, name = '', ...rest] = line.split(' ');
      const content = rest.join(' ');
      if (!this.#first.has(name)) this.#first.set(name, content);
      if (event === 'DELETED' || content !== this.#first.get(name)) this.#harmed.add(name);
    });
  }

  /**
   * The Secrets that have vanished or changed so far, even for a moment. To prove that the watch is alive and has caught up,
   * this creates a Secret in `namespace`, and waits until the watch has seen it.
   */
  async harmed(namespace: string): Promise<string[]> {
    const mark = `watch-mark-${marks++}`;
    await kubectl('create', 'secret', 'generic', mark, `--namespace=${namespace}`);
    await until('the watch has caught up', () => this.#first.has(`${namespace}/${mark}`));
    return [...this.#harmed];
  }

  [Symbol.dispose](): void {
    this.#kubectl.kill();
  }
}

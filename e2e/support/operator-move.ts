import { readFileSync } from 'node:fs';
import { parse, stringify } from 'yaml';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { commandsIn } from '../../test/support/docs/markdown.ts';
import { kubectlJson } from './kubectl.ts';
import { passage, type Reader } from './reader.ts';
import { guide } from './shop.ts';

/** The steps of from-external-secrets.md, by their headings. */
export class OperatorMove {
  readonly #reader: Reader;

  constructor(reader: Reader) {
    this.#reader = reader;
  }

  section(heading: string): string {
    return passage(guide('how-to/from-external-secrets', heading));
  }

  /** With a namespace, they name its file wherever they have a folder, as the page says. */
  commandsOf(heading: string, namespace?: string): string {
    const commands = commandsIn(this.section(heading));
    if (namespace === undefined) return commands;
    return commands.replace(/converted\/\w+/g, `$&/${namespace}.yaml`);
  }

  follow(heading: string, namespace?: string): Promise<string> {
    return this.#reader.typed(this.commandsOf(heading, namespace));
  }

  /** Merges what `convert` proposes into this access file, and applies that. */
  async grant(access: object, flags = ''): Promise<void> {
    const grants = parse(readFileSync(this.#reader.path('converted/_grants.yaml'), 'utf8'));
    this.#reader.writes('access.yaml', stringify({ ...access, ...grants }));
    await this.#reader.typed(`${this.commandsOf('Grant').trim()} ${flags}\n`);
  }

  /** As `NAMESPACE/NAME`, the Secrets that would be deleted with an operator's objects. */
  async owned(): Promise<string[]> {
    const { items } = await kubectlJson<KubeObject>('get', 'secrets', '--all-namespaces');
    return items.flatMap(({ metadata: { namespace, name, ownerReferences = [] } }: KubeObject) =>
      /ExternalSecret|VaultStaticSecret/.test(ownerReferences[0]?.kind)
        ? `${namespace}/${name}`
        : [],
    );
  }

  async removePolicy(): Promise<void> {
    await this.#reader.typed(
      'kubectl delete -f deploy/keep-secrets/policy.yaml --ignore-not-found',
    );
  }
}

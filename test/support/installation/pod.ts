import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { PodBuilder } from '../kube/pods.ts';
import type { PodOnNode } from '../kubelet/pod-on-node.ts';
import { within } from '../until.ts';
import type { Image, Place } from './image.ts';
import type { Printed } from './printed.ts';

/** The content of `vault-token`. */
export interface TokenFile {
  readonly clientToken: string;
  readonly accessor: string;
  readonly leaseDuration: number;
  readonly renewable: boolean;
  readonly vaultAddr: string;
}

export interface PodSetup extends Omit<Place, 'name'> {
  readonly uid: string;
  /** The folder of its credential files. */
  readonly folder: string;
  readonly image: Image;
}

/** A pod of the installation, and the volume that its containers share. */
export class Pod {
  readonly uid: string;
  readonly ip: string;
  readonly folder: string;
  readonly #setup: PodSetup;
  readonly #onNode: PodOnNode;
  readonly #printed: Printed;

  constructor(setup: PodSetup, onNode: PodOnNode, printed: Printed) {
    this.uid = setup.uid;
    this.ip = setup.ip;
    this.folder = setup.folder;
    this.#setup = setup;
    this.#onNode = onNode;
    this.#printed = printed;
  }

  /** The output of its init container so far. */
  get printed(): string {
    return this.#printed.all().get(this.name) ?? '';
  }

  /** The pod as last reported. */
  get builder(): PodBuilder {
    return this.#onNode.builder;
  }

  get name(): string {
    const { namespace, name } = this.builder.build().metadata;
    return `${namespace}/${name}`;
  }

  /** Starts its init container, again if it ran before. Resolves when that has been reported. */
  async start(image = this.#setup.image): Promise<void> {
    await this.#onNode.runs(image({ ...this.#setup, name: this.name }, this.#printed));
  }

  /** Reports a change of it, like its kubelet. */
  async report(change: (pod: PodBuilder) => PodBuilder): Promise<void> {
    await this.#onNode.report(change);
  }

  /** Its init container's exit code. */
  async ended(withinMs = 30_000): Promise<number> {
    try {
      return await within(`${this.name} has ended`, this.#onNode.ended, withinMs);
    } catch (cause) {
      throw new Error(`${this.name} did not end.\n${this.#lastWords()}`, { cause });
    }
  }

  /** Waits until its init container has succeeded. */
  async served(withinMs?: number): Promise<this> {
    const code = await this.ended(withinMs);
    if (code === 0) return this;
    throw new Error(`${this.name} ended with ${code}.\n${this.#lastWords()}`);
  }

  /** The text of a file in its volume. */
  file(name: string): string {
    return readFileSync(join(this.folder, name), 'utf8');
  }

  token(): TokenFile {
    return JSON.parse(this.file('vault-token'));
  }

  /** The last output of all programs, for the message of a failed test. */
  #lastWords(): string {
    const ends = [...this.#printed.all()].map(
      ([name, text]) => `== ${name}\n${text.trimEnd().split('\n').slice(-15).join('\n')}`,
    );
    return ends.slice(-4).join('\n');
  }
}

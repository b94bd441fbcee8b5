/** Renders single files and real Secrets through the guarded reader. A failure is returned, so that one attempt shows all. */
import type { PlannedFile } from '../../pod/secrets/plan/planned-file.ts';
import type { Output } from '../../pod/secrets/write/outputs.ts';
import type { RenderedFile } from '../../pod/secrets/write/render.ts';
import type { Source } from '../../writer/sources.ts';
import { UNKNOWN } from '../common/admission/admit.ts';
import type { Caller } from '../common/caller/login.ts';
import { CallerRenderer } from '../common/caller/render.ts';
import type { App } from './app.ts';
import { type GuardedReader, NEEDS_POD, NotIssuedError } from './guarded-reader.ts';
import type { RealSecret } from './real-secrets.ts';
import { whyUnusable } from './unusable.ts';

export interface Rendered {
  readonly files: readonly RenderedFile[];
  readonly problems: readonly string[];
  /** Whether it has failed because the caller has not allowed a new credential. */
  readonly isNotIssued: boolean;
}

export class Values {
  readonly #caller: Caller;
  readonly #reader: GuardedReader;
  readonly #ofPod: CallerRenderer;
  /** As in the writer, each entry has its own answers, and thus its own certificate. */
  readonly #ofSecrets = new Map<RealSecret, CallerRenderer>();

  constructor(caller: Caller, reader: GuardedReader, { files, environment }: App) {
    this.#caller = caller;
    this.#reader = reader;
    this.#ofPod = new CallerRenderer(caller, files, environment);
  }

  get warnings(): string[] {
    return [this.#ofPod, ...this.#ofSecrets.values()].flatMap(({ warnings }) =>
      warnings.map(({ message }) => message),
    );
  }

  async renderFile(file: PlannedFile): Promise<Rendered> {
    const problem = file.source.kind === 'template' && whyUnusable(file.source.template.source);
    if (problem)
      return { files: [], problems: [`${file.path}: its template ${problem}`], isNotIssued: false };
    const renderer = this.#ofPod;
    const outputs = await renderer.render((one) => this.#reader.load(one, renderer), [file]);
    return resultOf(outputs, renderer);
  }

  /** Returns a file for each key. Only the selected sources are read. */
  async renderSecret(secret: RealSecret, select: (source: Source) => boolean): Promise<Rendered> {
    const { id, entry, sources, environment } = secret;
    if (sources instanceof Error)
      return { files: [], problems: [`the entry ${id}: ${sources.message}`], isNotIssued: false };
    const files = sources.map(({ file }) => file);
    const renderer =
      this.#ofSecrets.get(secret) ?? new CallerRenderer(this.#caller, files, environment);
    this.#ofSecrets.set(secret, renderer);
    const outputs = await renderer.renderEntry(
      (one) => this.#reader.load(one, renderer),
      entry,
      sources.filter(select),
    );
    return resultOf(outputs, renderer);
  }
}

function resultOf(outputs: readonly Output[], renderer: CallerRenderer): Rendered {
  const problems = outputs.flatMap((output) =>
    output.files.some(({ content }) => content.includes(UNKNOWN))
      ? `${output.name}: ${NEEDS_POD}`
      : (renderer.problemOf(output) ?? []),
  );
  return {
    files: problems.length > 0 ? [] : outputs.flatMap(({ files }) => files),
    problems,
    isNotIssued: outputs.some(({ error }) => error instanceof NotIssuedError),
  };
}

export interface RenderContext {
  readonly values: Values;
  /** The variables, files, volumes and sources of `envFrom` to leave out. */
  readonly skip: readonly string[];
  /** They prevent the start. */
  readonly problems: string[];
  readonly say: (line: string) => void;
}

export function warnLeftOut(
  name: string,
  problems: readonly string[],
  { say }: RenderContext,
): void {
  for (const problem of problems) say(`warning: ${name} is left out: ${problem}`);
}

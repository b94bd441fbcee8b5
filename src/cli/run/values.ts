/** Renders single files and real Secrets through the guarded reader. A failure is returned, so that one attempt shows all. */
import type { PlannedFile } from '../../pod/secrets/plan/planned-file.ts';
import type { Output } from '../../pod/secrets/write/outputs.ts';
import type { RenderedFile } from '../../pod/secrets/write/render.ts';
import type { Source } from '../../writer/sources.ts';
import { UNKNOWN } from '../common/admission/admit.ts';
import type { Caller } from '../common/caller/login.ts';
import { type Rendering, readAhead } from '../common/caller/read-ahead.ts';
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

/** The sources of a real Secret that something needs. */
export interface Selection {
  readonly secret: RealSecret;
  readonly select: (source: Source) => boolean;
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

  /** @param wanted only what will be rendered, because it is read from Vault */
  readAhead(wanted: readonly (PlannedFile | Selection)[]): Promise<void> {
    const filesOf = (one: PlannedFile | Selection) => {
      if ('secret' in one) return selectedSources(one).map(({ file }) => file);
      return problemWith(one) ? [] : one;
    };
    const byRenderer = Map.groupBy(wanted, (one) =>
      'secret' in one ? this.#rendererOf(one.secret) : this.#ofPod,
    );
    return readAhead(
      [...byRenderer].map(([renderer, all]) => this.#rendering(renderer, all.flatMap(filesOf))),
    );
  }

  async renderFile(file: PlannedFile): Promise<Rendered> {
    const problem = problemWith(file);
    if (problem)
      return { files: [], problems: [`${file.path}: its template ${problem}`], isNotIssued: false };
    const { renderer, guard, files } = this.#rendering(this.#ofPod, [file]);
    return resultOf(await renderer.render(guard, files), renderer);
  }

  /** Returns a file for each key. Only the selected sources are read. */
  async renderSecret(selection: Selection): Promise<Rendered> {
    const { id, entry, sources } = selection.secret;
    if (sources instanceof Error)
      return { files: [], problems: [`the entry ${id}: ${sources.message}`], isNotIssued: false };
    const { renderer, guard } = this.#rendering(this.#rendererOf(selection.secret), []);
    return resultOf(await renderer.renderEntry(guard, entry, selectedSources(selection)), renderer);
  }

  #rendererOf(secret: RealSecret): CallerRenderer {
    const files = selectedSources({ secret, select: () => true }).map(({ file }) => file);
    const renderer =
      this.#ofSecrets.get(secret) ?? new CallerRenderer(this.#caller, files, secret.environment);
    this.#ofSecrets.set(secret, renderer);
    return renderer;
  }

  #rendering(renderer: CallerRenderer, files: readonly PlannedFile[]): Rendering {
    return { renderer, files, guard: (one) => this.#reader.load(one, renderer) };
  }
}

function problemWith({ source }: PlannedFile): string | undefined {
  return source.kind === 'template' ? whyUnusable(source.template.source) : undefined;
}

function selectedSources({ secret: { sources }, select }: Selection): Source[] {
  return sources instanceof Error ? [] : sources.filter(select);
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

/** Parses the sources of an entry: the paths and templates in `from`, `keys` and `binaryKeys`. */
import { LineError, parseLine } from '../pod/secrets/plan/grammar.ts';
import { withFullPaths } from '../pod/secrets/plan/own-folder.ts';
import { secretsRequestedBy } from '../pod/secrets/plan/plan.ts';
import type { PlannedFile } from '../pod/secrets/plan/planned-file.ts';
import { splitCertificate } from '../pod/secrets/plan/split-certificate.ts';
import { type SecretRequest, typedPath } from '../pod/secrets/read/request.ts';
import { parseTemplate, TemplateError } from '../pod/secrets/template/template.ts';
import { InitError } from '../shared/wire/termination.ts';
import { unusable } from './entry-error.ts';
import type { Entry } from './list.ts';
import { styleOf } from './value-style.ts';

export interface Source {
  /** Undefined for a source in `from`, each of whose fields becomes a key. */
  readonly key: string | undefined;
  readonly text: string;
  /** The code that renders a pod's files renders this too. */
  readonly file: PlannedFile;
}

/**
 * Returns the sources in the order in which they override each other, or the entry's first mistake.
 * @param folder what `./` stands for: the folder of the writer's own namespace
 */
export function parseSources(
  entry: Entry,
  folder: string | undefined,
): readonly Source[] | InitError {
  const { from, keys, binaryKeys } = entry;
  const context = { entry, folder };
  try {
    const sources = [
      ...from.map((text) => parseSource(context, undefined, text)),
      ...Object.entries(keys).map(([key, text]) => parseSource(context, key, text)),
      ...Object.entries(binaryKeys).map(([key, text]) => parseSource(context, key, text, 'base64')),
    ];
    const problem = splitCertificate(sources.map(({ file }) => file));
    return problem === undefined ? sources : unusable('split-certificate', problem);
  } catch (error) {
    if (error instanceof InitError) return error;
    throw error;
  }
}

/** The paths that the sources spell out. Any other path is computed, and may hold a part of a secret. */
export function pathsIn(sources: readonly Source[]): string[] {
  const requested = sources.flatMap(({ file }) => secretsRequestedBy(file));
  return [...new Set(requested.map(({ request }) => request.path))];
}

/** Whether a request shows nothing but the source's own text, even if it is made only under a condition. */
export function isSpelledOut(request: SecretRequest, source: Source): boolean {
  if (source.file.source.kind !== 'template') return true;
  const args = Object.values(request.args ?? {});
  return mentions(source, typedPath(request)) && args.every((arg) => source.text.includes(arg));
}

/** Whether a path may be shown, because one of the sources has it in its text. */
export function isNamedIn(sources: readonly Source[], path: string): boolean {
  return pathsIn(sources).includes(path) || sources.some((source) => mentions(source, path));
}

/** A template can have the path in full, or relative to its folder. */
function mentions({ text, file: { source } }: Source, path: string): boolean {
  const folder = source.kind === 'template' ? `${source.template.folder}/` : '';
  return text.includes(path.startsWith(folder) ? path.slice(folder.length) : path);
}

/** @param text the right side of a line of vault-secrets, or a template of any length */
function parseSource(
  { entry, folder }: { readonly entry: Entry; readonly folder: string | undefined },
  key: string | undefined,
  text: string,
  option = '',
): Source {
  const name = key ?? 'from';
  const { format, noValue } = styleOf(entry);
  try {
    const isTemplate = text.includes('{{') && option === '';
    const line = isTemplate ? undefined : parseLine(`key [${option}] = ${text}`, '{{').source;
    const source = withFullPaths(
      line?.kind === 'secret'
        ? { ...line, format, acceptsNull: true }
        : {
            kind: 'template',
            template: {
              ...parseTemplate(text),
              noValue,
              roundsNumbers: entry.valuesLike !== undefined,
              budgetShare: entry.budgetShare,
            },
          },
      folder,
    );
    const reference = { name, optional: false };
    return { key, text, file: { path: name, mode: undefined, source, reference } };
  } catch (error) {
    if (!(error instanceof LineError || error instanceof TemplateError)) throw error;
    const cause = error instanceof TemplateError ? 'invalid-template' : 'invalid-source';
    throw unusable(cause, `${name}: ${error.message}`, key);
  }
}

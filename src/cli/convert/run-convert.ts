import { createReadStream } from 'node:fs';
import type { Readable } from 'node:stream';
import { codeOf, messageOf } from '../../shared/base/errors.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { decodeUnicode, type ReadFile } from '../../shared/base/user-text.ts';
import { whyUnreadable } from '../../shared/config/unreadable.ts';
import { loadOptions } from '../common/access/options/load-options.ts';
import { SetupError, type SetupOptions } from '../common/access/options/options.ts';
import { InputError } from '../common/manifests/input-error.ts';
import { invalidBytesIn, legible, manifestFiles } from '../common/manifests/manifest-files.ts';
import { parseManifest } from '../common/manifests/manifests.ts';
import { sizeProblem } from '../common/manifests/size-limit.ts';
import { impliedChildren } from './cluster-external-secret.ts';
import { type Conversion, convertAll } from './conversion.ts';
import { filesOf } from './files.ts';
import { missingAccess } from './grants.ts';
import { ESO, type InputObject, Objects, UnconvertibleError, VSO } from './objects.ts';
import { earlierIn, requireNoHelmValues, writeAll } from './output-folder.ts';
import { convertEntries, entriesIn } from './release-values.ts';
import { report } from './report.ts';

export interface ConvertCommand {
  readonly filename: readonly string[];
  readonly outputDir: string;
  readonly recursive?: boolean;
  readonly accessFile?: string;
  readonly namespace?: string;
  readonly vault?: readonly string[];
  /** Only refused, with what to do instead. */
  readonly sharedWriter?: string;
  readonly force?: boolean;
  readonly add?: boolean;
}

interface ConvertDeps {
  readonly stdin: Readable & { readonly isTTY?: boolean };
  /** Reads the access file, and the files of an earlier run. */
  readonly readFile: ReadFile;
  readonly print: (text: string) => void;
  readonly complain: (text: string) => void;
}

const EXIT = { converted: 0, someSkipped: 1, badInput: 2 } as const;
const MAX_INPUT_MIB = 32;
/** Parsing this much takes seconds. */
const SLOW_INPUT_LENGTH = 2_000_000;

/** Runs `kubernetes-vault convert`, and returns the exit code. */
export async function runConvert(command: ConvertCommand, deps: ConvertDeps): Promise<number> {
  try {
    if (command.sharedWriter !== undefined)
      throw new InputError(
        "--shared-writer no longer exists, because the cluster's writer serves all namespaces. Omit it, and apply the VaultSecrets that convert writes (docs/how-to/from-external-secrets.md)",
      );
    const layout = loadOptions({ filename: command.accessFile }, deps.readFile);
    requireNoHelmValues(command.outputDir);
    const { conversion, input } = convertInput(
      await readInput(command, deps),
      layout,
      command,
      deps,
    );
    if (conversion.converted.length + conversion.skipped.length === 0) {
      const advice = command.recursive ? '' : '. To read subfolders, add -R';
      throw new InputError(
        `the input has no ExternalSecret and no VaultStaticSecret, and is not one file with the values of a release of vault-secrets${advice}`,
      );
    }

    deps.print(writeOutput(conversion, { input, layout }, command, deps));
    return conversion.skipped.length === 0 ? EXIT.converted : EXIT.someSkipped;
  } catch (error) {
    if (!(error instanceof InputError || error instanceof SetupError)) throw error;
    deps.complain(`kubernetes-vault convert: ${error.message}\n`);
    return EXIT.badInput;
  }
}

/** Other charts have a value `secrets` too, so a file counts as a release's values only if it is the whole input. */
function convertInput(
  texts: ReadonlyMap<string, string>,
  layout: SetupOptions,
  command: ConvertCommand,
  deps: ConvertDeps,
): { readonly conversion: Conversion; readonly input: readonly InputObject[] } {
  const [first, second] = texts;
  const entries = first && !second ? entriesIn(first[1], first[0]) : undefined;
  if (entries) return { conversion: convertEntries(entries, command.namespace, layout), input: [] };
  const { objects, unreadable } = findObjects(texts, command, deps);
  const conversion = convertAll(objects, layout, command.vault);
  const skipped = [...unreadable, ...conversion.skipped];
  return { conversion: { ...conversion, skipped }, input: objects.all };
}

/** Writes the files, and returns the report. */
function writeOutput(
  conversion: Conversion,
  { input, layout }: { readonly input: readonly InputObject[]; readonly layout: SetupOptions },
  { outputDir, add = false, force = false }: ConvertCommand,
  { readFile }: ConvertDeps,
): string {
  const { converted, skippedUses = [], differences = [] } = conversion;
  const earlier = add ? earlierIn(outputDir, input, converted, readFile) : new Map();
  const access = missingAccess(converted, skippedUses, layout);
  const { files, withOtherSpec } = filesOf(converted, access, earlier);
  writeAll(outputDir, files, add || force);
  const kept = withOtherSpec.map(({ what }) => [what, 'other-entry'] as const);
  return report({ ...conversion, differences: [...differences, ...kept] }, access, outputDir);
}

/** Returns each file's text. All are read before any is parsed, so that too much input is refused at once. */
async function readInput(
  { filename, recursive = false }: ConvertCommand,
  { stdin }: ConvertDeps,
): Promise<Map<string, string>> {
  const texts = new Map<string, string>();
  let room = MAX_INPUT_MIB * 1024 * 1024;
  const nameOf = (file: string) => (file === '-' ? 'standard input' : sanitize(file));
  const read = async (file: string) => {
    if (file === '-' && stdin.isTTY)
      throw new InputError('pipe in the objects, or name a file with -f');
    const chunks: Buffer[] = [];
    for await (const chunk of file === '-' ? stdin : createReadStream(file)) {
      room -= chunk.length;
      if (room < 0)
        throw new InputError(
          `the input is larger than ${MAX_INPUT_MIB} MiB. Convert some namespaces at a time`,
        );
      chunks.push(chunk);
    }
    const bytes = Buffer.concat(chunks);
    const text = decodeUnicode(bytes);
    const problem = sizeProblem(bytes.length) ?? invalidBytesIn(bytes, text);
    if (problem !== undefined && (isWanted(legible(text)) || /^secrets:/m.test(text)))
      throw new InputError(`cannot read ${nameOf(file)}: ${problem}`);
    return text;
  };
  for (const path of new Set(filename)) {
    try {
      for (const file of manifestFiles(path, recursive)) texts.set(nameOf(file), await read(file));
    } catch (error) {
      if (error instanceof InputError) throw error;
      const why = codeOf(error) ? ` ${whyUnreadable(error)}` : `: ${messageOf(error)}`;
      throw new InputError(`${sanitize(path)}${why}`);
    }
  }
  return texts;
}

function isOperators(text: string): boolean {
  return text.includes(`${ESO}/`) || text.includes(`${VSO}/`);
}

function isWanted(text: string): boolean {
  return isOperators(text) || /ConfigMap|kind["']?: *["']?Namespace/.test(text);
}

/** A repository also has files that are not manifests, such as a chart's templates. Only those of an operator matter. */
function findObjects(
  texts: ReadonlyMap<string, string>,
  { namespace }: ConvertCommand,
  deps: ConvertDeps,
) {
  const objects = new Objects();
  const unreadable: [string, UnconvertibleError][] = [];
  const wanted = [...texts].filter(([, text]) => isWanted(text));
  if (wanted.reduce((sum, [, text]) => sum + text.length, 0) > SLOW_INPUT_LENGTH)
    deps.complain('kubernetes-vault convert: reading the objects …\n');
  for (const [file, text] of wanted) {
    try {
      for (const object of parseManifest(text, 'its file').objects) objects.add(object, namespace);
    } catch (error) {
      if (!(error instanceof InputError)) throw error;
      const remedy = "correct the file, or render it first if it is a chart's template";
      if (isOperators(text))
        unreadable.push([
          file,
          new UnconvertibleError(`can't be read, because ${error.message}`, remedy),
        ]);
    }
  }
  for (const child of impliedChildren(objects)) objects.add(child);
  return { objects, unreadable };
}

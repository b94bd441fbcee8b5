import { createReadStream } from 'node:fs';
import type { Readable } from 'node:stream';
import { codeOf, messageOf } from '../../shared/base/errors.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { decodeUnicode, type ReadFile } from '../../shared/base/user-text.ts';
import { whyUnreadable } from '../../shared/config/files.ts';
import { loadOptions } from '../common/access/options/load-options.ts';
import { SetupError, type SetupOptions } from '../common/access/options/options.ts';
import { InputError } from '../common/manifests/input-error.ts';
import { invalidBytesIn, legible, manifestFiles } from '../common/manifests/manifest-files.ts';
import { parseManifest } from '../common/manifests/manifests.ts';
import { sizeProblem } from '../common/manifests/size-limit.ts';
import { type Conversion, convertAll } from './conversion.ts';
import { filesOf } from './files.ts';
import { missingAccess, missingSharedAccess } from './grants.ts';
import { ESO, nameOf, Objects, UnconvertibleError, VSO } from './objects.ts';
import { withOtherEntry } from './other-entry.ts';
import { earlierIn, NOTHING_EARLIER, requireSameWriters, writeAll } from './output-folder.ts';
import { namespaceReleases } from './release.ts';
import { report } from './report.ts';
import { requireSharedWriterIn, sharedDifferences, sharedRelease } from './shared-writer.ts';

export interface ConvertCommand {
  readonly filename: readonly string[];
  readonly outputDir: string;
  readonly recursive?: boolean;
  readonly accessFile?: string;
  readonly namespace?: string;
  readonly vault?: readonly string[];
  /** The namespace of the one writer for all objects. */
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
    const layout = loadOptions({ filename: command.accessFile }, deps.readFile);
    const { sharedWriter } = command;
    if (sharedWriter !== undefined) requireSharedWriterIn(sharedWriter, layout);
    requireSameWriters(command.outputDir, sharedWriter);
    const { objects, unreadable } = findObjects(await readInput(command, deps), command, deps);
    const conversion = convertAll(objects, layout, command.vault, sharedWriter !== undefined);
    const skipped = [...unreadable, ...conversion.skipped];
    if (conversion.converted.length + skipped.length === 0) {
      const advice = command.recursive ? '' : '. To read subfolders, add -R';
      throw new InputError(`the input has no ExternalSecret and no VaultStaticSecret${advice}`);
    }

    deps.print(writeOutput({ ...conversion, skipped }, { objects, layout }, command, deps));
    return skipped.length === 0 ? EXIT.converted : EXIT.someSkipped;
  } catch (error) {
    if (!(error instanceof InputError || error instanceof SetupError)) throw error;
    deps.complain(`kubernetes-vault convert: ${error.message}\n`);
    return EXIT.badInput;
  }
}

/** Writes the files, and returns the report. */
function writeOutput(
  conversion: Conversion,
  { objects, layout }: { readonly objects: Objects; readonly layout: SetupOptions },
  { outputDir, sharedWriter, add = false, force = false }: ConvertCommand,
  { readFile }: ConvertDeps,
): string {
  const { converted, skippedUses } = conversion;
  const earlier = add ? earlierIn(outputDir, objects.all, readFile, sharedWriter) : NOTHING_EARLIER;
  const defaults = layout.registry ? { global: { imageRegistry: layout.registry } } : {};
  const shared =
    sharedWriter === undefined
      ? undefined
      : sharedRelease(sharedWriter, converted, defaults, earlier);
  const releases = shared ? [shared] : namespaceReleases(converted, defaults, earlier);
  const access = shared
    ? missingSharedAccess(shared, earlier.grants(), layout)
    : missingAccess(releases, skippedUses, layout);
  writeAll(outputDir, filesOf(releases, access, earlier), add || force);

  const changed = new Set(releases.flatMap(withOtherEntry));
  const kept = converted
    .filter((one) => changed.has(one))
    .map(({ object }) => [nameOf(object), 'other-entry'] as const);
  const ofReleases = shared
    ? sharedDifferences(shared)
    : [...earlier.releases].map(
        ([namespace, release]) => [`${release} in ${namespace}`, 'other-release'] as const,
      );
  const differences = [...conversion.differences, ...kept, ...ofReleases];
  return report({ ...conversion, differences }, access, outputDir, shared);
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
    if (problem !== undefined && isWanted(legible(text)))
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
  return { objects, unreadable };
}

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const SOURCES = join(import.meta.dirname, '..', '..', 'deploy', 'policies');

/** The admission policy that is installed, from its source in deploy/policies. The README there explains the sources. */
export function policyFrom(source: string): string {
  const notice = `# Written by \`make generate\` from deploy/policies/${source} and its pieces. Change those.`;
  return `${notice}\n#\n${expanded(source)}`;
}

/** A source with each line `# include FILE [as PREFIX]` replaced by that file, at the line's indentation. */
function expanded(source: string): string {
  return readFileSync(join(SOURCES, source), 'utf8').replace(
    /^( *)# include (\S+)(?: as (\w+))?\n/gm,
    (_, indentation: string, piece: string, prefix: string | undefined) =>
      prefixed(expanded(piece), prefix ?? '').replace(/^(?=.)/gm, indentation),
  );
}

/** Renames the variables that a piece defines, so that one policy can hold two pieces that define the same names. */
function prefixed(piece: string, prefix: string): string {
  const defined = new Set(piece.match(/(?<=^- name: )\w+/gm));
  return piece.replace(/(?<=^- name: |\bvariables\.)\w+/gm, (name) =>
    defined.has(name) ? prefix + name : name,
  );
}

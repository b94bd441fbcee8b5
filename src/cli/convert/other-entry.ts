/** Compares an entry in the output folder with its object by what it says, because versions of `convert` spell it differently. */
import { isDeepStrictEqual } from 'node:util';
import { type Node, Parser } from '../../pod/secrets/template/parse.ts';
import { scan } from '../../pod/secrets/template/scan.ts';
import { TemplateProblem } from '../../pod/secrets/template/values.ts';
import { type Fields, fields, isObject, text } from '../../shared/base/json.ts';
import type { Converted, Entry } from './entry.ts';
import { type Release, valuesOf } from './release.ts';

/** The objects for whose Secret the folder keeps another entry than the object has become. */
export function withOtherEntry({ kept, isShared }: Release): Converted[] {
  return [...kept]
    .filter(([{ entry }, before]) => differs(before, entry, isShared))
    .map(([one]) => one);
}

function differs(kept: Fields, entry: Entry, isShared: boolean): boolean {
  const made = valuesOf(entry);
  const place = { name: null, ...(isShared && { namespaces: null }) };
  // A person may remove takeOver and valuesLike after the takeover.
  const masked = { ...place, takeOver: null, valuesLike: null, keys: null };
  if (!isDeepStrictEqual({ ...kept, ...masked }, { ...made, ...masked })) return true;
  const [keptKeys, madeKeys] = [fields(kept['keys']), fields(made['keys'])];
  return Object.keys({ ...keptKeys, ...madeKeys }).some((key) => {
    const wanted = meaningOf(text(madeKeys[key]) ?? '');
    return !spellingsOf(text(keptKeys[key]) ?? '', entry).some((one) =>
      isDeepStrictEqual(meaningOf(one), wanted),
    );
  });
}

/** An output folder of 1.0.0-rc.2 has a line for every template that prints one field. */
function spellingsOf(source: string, { reads }: Entry): string[] {
  const [path, field] = source.split('#');
  const secret = reads.find((read) => read.secret.source === path)?.secret;
  if (secret === undefined) return [source];
  const data = secret.kvVersion === 2 ? '.Data.data' : '.Data';
  const beginnings = [
    `{{ with ${secret.call} }}{{ ${data}.${field}`,
    `{{ with ${secret.call} }}{{ get ${data} "${field}"`,
    `{{ with textFields ${secret.fields} }}{{ get . "${field}"`,
  ];
  return [
    source,
    ...beginnings.flatMap((one) => [`${one} }}{{ end }}`, `${one} | print }}{{ end }}`]),
  ];
}

/** Returns a template's syntax tree without its layout, or its text if it has a mistake. */
function meaningOf(source: string): unknown {
  try {
    return withoutLayout(new Parser(scan(source, { left: '{{', right: '}}' })).template());
  } catch (error) {
    if (error instanceof TemplateProblem) return source;
    throw error;
  }
}

function withoutLayout(tree: unknown): unknown {
  // A comment splits a text in two, so texts are compared by their characters.
  if (Array.isArray(tree))
    return tree.flatMap((node: Node) =>
      node.kind === 'text' ? node.text.split('') : [withoutLayout(node)],
    );
  if (!isObject(tree)) return tree;
  const { offset: _, ...parts } = tree;
  // An output folder of 1.0.0-rc.2 has `index` in place of `get`.
  if (parts['name'] === 'get') return { ...parts, name: 'index' };
  return Object.fromEntries(Object.entries(parts).map(([key, part]) => [key, withoutLayout(part)]));
}

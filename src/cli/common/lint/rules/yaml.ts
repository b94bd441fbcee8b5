/** Finds what YAML silently drops from our annotations. Only the text shows that, and not the objects. */

import { isMap, isNode, isScalar, type Pair, visit, type YAMLMap } from 'yaml';
import { text } from '../../../../shared/base/json.ts';
import { sanitize } from '../../../../shared/base/sanitize.ts';
import { ANNOTATION_PREFIX } from '../../../../shared/wire/annotations.ts';
import type { Origin, Source } from '../../manifests/origins.ts';
import { eachDocument, writtenKeyOf } from '../../manifests/yaml/kubectl-values.ts';
import { lineFinder, startOf } from '../../manifests/yaml/lines.ts';
import { titleOf } from '../../model/workloads.ts';
import { type Finding, warning } from '../finding.ts';
import { ANNOTATIONS_WITH_LINES } from '../locator.ts';

interface Loss {
  /** That of the object, or else the file's name. */
  readonly title: string;
  readonly origin: Origin;
  readonly findings: readonly Finding[];
}

type OriginAt = (node: unknown) => Origin;

export function lossesInYaml(
  { file, text: source, input, isExcerpt, isLossless }: Source,
  namespace: string,
): Loss[] {
  if (isLossless || !source.includes(ANNOTATION_PREFIX)) return [];
  const lineAt = lineFinder(source);
  const originAt: OriginAt = (node) =>
    input ? { input } : { file, line: isExcerpt ? undefined : lineAt(startOf(node)) };
  const losses: Loss[] = [];
  for (const document of eachDocument(source)) {
    visit(document, {
      Map(_, map, parents) {
        const findings = [
          ...duplicateKeys(map, source, originAt),
          ...map.items.flatMap((pair) => cutLine(pair, source, originAt)),
        ];
        if (findings.length === 0) return;
        const object = [...parents, map]
          .filter(isMap)
          .find((one) => one.has('kind') && !one.has('items'));
        losses.push({
          title: object ? titleIn(object, namespace) : sanitize(file),
          origin: originAt(object ?? map),
          findings,
        });
      },
    });
  }
  return losses;
}

function titleIn(object: YAMLMap, defaultNamespace: string): string {
  const field = (name: string) => text(object.getIn(['metadata', name]));
  const metadata = { name: field('name') ?? field('generateName') ?? '' };
  return titleOf(
    { kind: text(object.get('kind')) ?? '', metadata },
    field('namespace') || defaultNamespace,
  );
}

/** The key may also be one around our annotations, such as a second `annotations`. */
function duplicateKeys({ items }: YAMLMap, source: string, originAt: OriginAt): Finding[] {
  const written = ({ value }: Pair) =>
    isNode(value) && value.range ? source.slice(value.range[0], value.range[1]).trim() : '';
  return [...Map.groupBy(items, writtenKeyOf)].flatMap(([key, pairs]) => {
    if (pairs.length === 1 || key === '<<') return [];
    const values = pairs.map(written);
    const dropped = values.filter((value) => value !== values.at(-1));
    if (!dropped.some((value) => `${key} ${value}`.includes(ANNOTATION_PREFIX))) return [];
    return warning(
      'duplicate-key',
      `the key ${key} appears more than once, and only the last one counts: merge them`,
      originAt(pairs.at(-1)?.key),
    );
  });
}

/** A comment that may be meant as a field: it has no space after the #, or is a single word. */
const FIELD_AS_COMMENT = /^[ \t]+#(?:\S| \S+ *(?:\r?\n|$))/;

function cutLine(pair: Pair, source: string, originAt: OriginAt): Finding[] {
  const { value } = pair;
  const key = writtenKeyOf(pair);
  if (!(ANNOTATIONS_WITH_LINES.includes(key) && isScalar(value) && value.type === 'PLAIN'))
    return [];
  const hasField = String(value.value).includes('#');
  if (hasField || !FIELD_AS_COMMENT.test(source.slice(value.range?.[1]))) return [];
  return [
    warning(
      'yaml-comment',
      `in ${key}, YAML drops the # and what follows as a comment: for a field, write PATH#FIELD without spaces`,
      originAt(value),
    ),
  ];
}

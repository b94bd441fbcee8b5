import { ALL_ANNOTATIONS, AUTHORS_ANNOTATIONS } from '../../src/shared/wire/annotations.ts';
import { replacePart } from './replace-part.ts';

/** docs/reference/annotations.md, with a table for each topic and one for the annotations that we write. */
export function withAnnotationTables(page: string): string {
  const written = ALL_ANNOTATIONS.filter((annotation) => 'writtenBy' in annotation).map(
    ({ name, writtenBy, content }) => `| \`${name}\` | ${writtenBy} | ${content} |`,
  );
  let text = replacePart(page, 'written', table('Written by | Content', written));
  for (const [topic, annotations] of Map.groupBy(AUTHORS_ANNOTATIONS, (one) => one.topic)) {
    const rows = annotations.map(
      ({ name, value, effect }) => `| \`${name}\` | ${value} | ${effect} |`,
    );
    text = replacePart(text, topic, table('Value | Effect', rows));
  }
  return text;
}

function table(headings: string, rows: readonly string[]): string {
  return [`| Annotation | ${headings} |`, '|---|---|---|', ...rows].join('\n');
}

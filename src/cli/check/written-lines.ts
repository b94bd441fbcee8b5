/** The output of kustomize or Helm has no lines, but a field is usually the same as in one of their files. */
import { fields, text } from '../../shared/base/json.ts';
import { templatesAndSubchartsOf } from '../common/inputs/written-files.ts';
import { keyOf, type Node, nodesUnder, parseNodes } from '../common/lint/unrendered/nodes.ts';
import type { Source } from '../common/manifests/origins.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';

interface Candidate {
  readonly node: Node;
  readonly source: Source;
  /** The name of the object in that file. */
  readonly name: string | undefined;
}

export type LineFinder = (node: Node, object: ManifestObject) => Node;

interface Index {
  readonly byContent: ReadonlyMap<string, readonly Candidate[]>;
  /** The annotations whose value Helm computes, by their key. */
  readonly computed: ReadonlyMap<string, readonly Node[]>;
}

const HELM_ACTION = /\{\{`|\.(Values|Release|Chart|Files)\b|\{\{-?\s*(include|template|tpl) /;

/** Returns a function that gives a field of a rendered object the lines that it was written on. */
export function lineFinderFor(sources: readonly Source[]): LineFinder {
  let index: Index | undefined;
  return (node, object) => ({
    ...node,
    originAt(steps, line) {
      const own = node.originAt(steps, line);
      if (own.file) return own;
      index ??= indexOf(withChartFiles(sources));
      const same = bestFor(object, index.byContent.get(contentOf(node)) ?? []);
      if (same) return { ...own, ...same.node.originAt(steps, line) };
      const [computed, ...others] = index.computed.get(keyOf(node)) ?? [];
      if (computed === undefined || others.length > 0) return own;
      // An action can add or remove lines.
      const isAligned = lineCountOf(computed) === lineCountOf(node);
      return { ...own, ...computed.originAt(steps, isAligned ? line : undefined) };
    },
  });
}

function indexOf(sources: readonly Source[]): Index {
  const candidates = sources.flatMap(candidatesIn);
  const computed = candidates
    .map(({ node }) => node)
    .filter((node) => isAnnotation(node) && HELM_ACTION.test(JSON.stringify(node.value) ?? ''));
  return {
    byContent: Map.groupBy(candidates, ({ node }) => contentOf(node)),
    computed: Map.groupBy(computed, keyOf),
  };
}

/** A chart's templates and subcharts come first, because its values override them. */
function withChartFiles(sources: readonly Source[]): Source[] {
  const chart = sources.find(({ input }) => input?.kind === 'chart')?.input?.path;
  return [...(chart === undefined ? [] : templatesAndSubchartsOf(chart)), ...sources];
}

function candidatesIn(source: Source): Candidate[] {
  const { file, text: content, input, isExcerpt } = source;
  if (input || isExcerpt) return [];
  const { nodes, error } = parseNodes(content, file);
  if (error) {
    const invalidYaml = { content, error };
    nodes.push({
      value: undefined,
      path: [],
      invalidYaml,
      originAt: (_, line) => ({ file, line }),
    });
  }
  return nodes.flatMap((document) => {
    const name = text(fields(fields(document.value)['metadata'])['name']);
    return [...nodesUnder(document)].map((node) => ({ node, source, name }));
  });
}

/** Several files can have the same field. */
function bestFor(object: ManifestObject, candidates: readonly Candidate[]): Candidate | undefined {
  const name = text(object.metadata?.name) ?? '';
  const files = Object.values(fields(object['data'])).map((one) =>
    object.kind === 'Secret' ? Buffer.from(String(one), 'base64').toString() : one,
  );
  return (
    candidates.findLast((one) => one.name === name) ??
    candidates.findLast((one) => files.includes(one.source.text)) ??
    // kustomize can add a prefix or a suffix.
    candidates.findLast((one) => one.name !== undefined && name.includes(one.name)) ??
    candidates.at(-1)
  );
}

/** A mapping is known by its keys alone, because each level would otherwise repeat all that it contains. */
function contentOf(node: Node): string {
  const { path, value, invalidYaml } = node;
  // A chart may put a number or a boolean in quotes.
  const scalar = (): string => text(value)?.trim() ?? JSON.stringify(value);
  const own = typeof value === 'object' ? Object.keys(fields(value)) : scalar();
  // The key above an annotation varies, as in podAnnotations.
  return invalidYaml?.content ?? JSON.stringify([path.slice(isAnnotation(node) ? -1 : -2), own]);
}

function isAnnotation(node: Node): boolean {
  return keyOf(node).includes('/');
}

function lineCountOf({ value }: Node): number {
  return (text(value) ?? '').trimEnd().split('\n').length;
}

/** The output of kustomize or Helm has no lines, but a field is usually the same as in one of their files. */
import { fields, text } from '../../../../shared/base/json.ts';
import type { Source } from '../../manifests/origins.ts';
import type { ManifestObject } from '../../manifests/shapes.ts';
import { type Node, nodesUnder, parseNodes } from './nodes.ts';

interface Candidate {
  readonly node: Node;
  readonly source: Source;
  /** The name of the object in that file. */
  readonly name: string | undefined;
}

/** Returns a function that gives a field of a rendered object the lines that it was written on. */
export function lineFinderFor(
  sources: readonly Source[],
): (node: Node, object: ManifestObject) => Node {
  let candidates: ReadonlyMap<string, readonly Candidate[]> | undefined;
  return (node, object) => ({
    ...node,
    originAt(steps, line) {
      const own = node.originAt(steps, line);
      if (own.file) return own;
      candidates ??= Map.groupBy(sources.flatMap(candidatesIn), (one) => contentOf(one.node));
      const written = bestFor(object, candidates.get(contentOf(node)) ?? []);
      return { ...own, ...written?.node.originAt(steps, line) };
    },
  });
}

function candidatesIn(source: Source): Candidate[] {
  const { file, text: content, input, isExcerpt } = source;
  if (input || isExcerpt) return [];
  const { nodes, error } = parseNodes(content, file);
  if (error) {
    const invalidYaml = { content, problem: error.message };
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
function contentOf({ path, value, invalidYaml }: Node): string {
  const own = typeof value === 'object' ? Object.keys(fields(value)) : value;
  return invalidYaml?.content ?? JSON.stringify([path.slice(-2), own]);
}

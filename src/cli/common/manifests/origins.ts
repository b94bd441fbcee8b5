/** Records where each object came from. The objects themselves stay as the user wrote them. */
import type { LineTree, Step } from './yaml/lines.ts';

/** A kustomization or a chart. Each is deployed on its own, so its objects belong together. */
export interface RenderedInput {
  readonly kind: 'kustomization' | 'chart';
  /** The directory, or the chart's reference. */
  readonly path: string;
  /** The discovered file of values with which the chart was rendered. */
  readonly values?: string | undefined;
}

/** YAML as it was written, or as a program has printed it. */
export interface Source {
  readonly file: string;
  readonly text: string;
  /** The kustomization or chart whose output this is. */
  readonly input?: RenderedInput;
  /** Whether the text is only a part of the file, such as an inline patch, so that its lines are not the file's. */
  readonly isExcerpt?: boolean;
  /**
   * Whether its parsing has shown that no key is repeated, and that no comment can have cut one of our annotations.
   * Nothing then has to parse it again to look for those.
   */
  readonly isLossless?: boolean;
}

export interface Origin {
  /** Undefined for plain files. */
  readonly input?: RenderedInput | undefined;
  readonly file?: string | undefined;
  readonly line?: number | undefined;
  /** Set instead of `file` for an annotation of a rendered workload, so that the report can search the input's files. */
  readonly field?: { readonly steps: readonly Step[]; readonly line: number | undefined };
}

interface Recorded extends Pick<Origin, 'input' | 'file'> {
  /** The lines of the file's documents. */
  readonly lines?: LineTree;
  /** The path to the object, which begins with the index of its document. */
  readonly steps?: readonly Step[];
}

const origins = new WeakMap<object, Recorded>();

export function recordOrigin(object: object, origin: Recorded): void {
  origins.set(object, origin);
}

/** Undefined for an object in a plain file. */
export function inputOf(object: object | undefined): RenderedInput | undefined {
  return object && origins.get(object)?.input;
}

/** Undefined for a rendered object. */
export function fileOf(object: object): string | undefined {
  return origins.get(object)?.file;
}

/**
 * Empty for an object that `parseManifest` didn't return, such as a copy.
 * @param field the path to a field. If the file doesn't have it, the nearest field around it counts.
 * @param lineInValue a line of that field's text, from 1
 */
export function originOf(
  object: object,
  field: readonly Step[] = [],
  lineInValue?: number,
): Origin {
  const { input, file, lines, steps = [] } = origins.get(object) ?? {};
  if (lines === undefined) return { input };
  let tree = lines;
  for (const step of [...steps, ...field]) {
    const child = tree.children?.get(step);
    if (child === undefined) break;
    tree = child;
  }
  const { line, blockLine } = tree;
  return { file, line: blockLine && lineInValue ? blockLine + lineInValue - 1 : line };
}

/** Records where each object came from. The objects themselves stay as the user wrote them. */

/** A kustomization or a chart. Each is deployed on its own, so its objects belong together. */
export interface RenderedInput {
  readonly kind: 'kustomization' | 'chart';
  /** The directory, or the chart's reference. */
  readonly path: string;
}

export interface Origin {
  /** Undefined for plain files. */
  readonly input?: RenderedInput | undefined;
  readonly file?: string | undefined;
  readonly line?: number | undefined;
}

const origins = new WeakMap<object, Origin>();

export function recordOrigin(object: object, origin: Origin): void {
  origins.set(object, origin);
}

/** Empty for an object that `parseManifest` didn't return, such as a copy. */
export function originOf(object: object): Origin {
  return origins.get(object) ?? {};
}

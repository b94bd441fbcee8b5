/** A pattern as written in the configuration, and its compiled form. */
export interface Pattern {
  readonly source: string;
  /** Matches whole names. Has no `g` flag, so `test` keeps no state. */
  readonly matches: RegExp;
}

/** Compiles a glob for whole names, case-sensitive. `*` is any text, `?` one character. */
export function compileGlob(source: string): Pattern {
  const body = source
    .replace(/[\\^$.+()[\]{}|/]/g, '\\$&')
    .replace(/\*+/g, '.*')
    .replaceAll('?', '.');
  return { source, matches: new RegExp(`^${body}$`, 'su') };
}

/** The setting `kubernetes.watchNamespace`. */
export type WatchedNamespaces =
  | { readonly kind: 'one'; readonly name: string }
  | { readonly kind: 'matching'; readonly regex: RegExp };

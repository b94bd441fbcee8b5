/** A pattern as written in the configuration, and its compiled form. */
export interface Pattern {
  readonly source: string;
  /** Matches whole names. Has no `g` flag, so `test` keeps no state. */
  readonly matches: RegExp;
}

/** Compiles a glob for whole names, case-sensitive. `*` is any text, `?` one character. */
export function compileGlob(source: string): Pattern {
  const parts = source
    .replace(/[\\^$.+()[\]{}|/]/g, '\\$&')
    .replaceAll('?', '.')
    .split(/\*+/);
  const body = parts
    .map((part, index) => {
      if (index === 0) return part;
      // The first place where a part fits is always the best. A lookahead never tries a later one, which would
      // multiply the time by the name's length for each `*`.
      return index === parts.length - 1 ? `.*${part}` : `(?=(.*?${part}))\\${index}`;
    })
    .join('');
  return { source, matches: new RegExp(`^${body}$`, 'su') };
}

/** The setting `kubernetes.watchNamespace`. */
export type WatchedNamespaces =
  | { readonly kind: 'one'; readonly name: string }
  | { readonly kind: 'matching'; readonly regex: RegExp };

/** Lets pods have AppRoles. All given fields must match. */
export interface AuthorizationRule {
  readonly approles: readonly Pattern[];
  readonly namespaces: readonly Pattern[];
  readonly serviceAccounts?: readonly Pattern[] | undefined;
  /** Whether it includes pods with hostNetwork, for which any process of the node can answer. */
  readonly hostNetwork: boolean;
}

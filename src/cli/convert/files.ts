/** The texts of the files that `convert` writes. */
import type { Entry } from './entry.ts';
import type { MissingAccess } from './grants.ts';
import type { KeySource } from './kv-secret.ts';
import { yamlOf } from './yaml-text.ts';

/** No namespace has an underscore in its name. */
export const GRANTS_FILE = '_grants.yaml';

/** Returns the entry as the chart takes it, without what the chart would assume anyway. */
export function valuesOf({ type, from, keys, labels, annotations }: Entry): object {
  const ofKind = (wanted: KeySource['kind']) =>
    Object.fromEntries(
      [...keys].flatMap(([key, { kind, text }]) => (kind === wanted ? [[key, text]] : [])),
    );
  return withoutEmpty({
    type: type === 'Opaque' ? undefined : type,
    from: from.length === 1 ? from[0] : from,
    keys: ofKind('keys'),
    binaryKeys: ofKind('binaryKeys'),
    constants: ofKind('constants'),
    labels,
    annotations,
    takeOver: 'if-equal',
  });
}

export function valuesFile(
  namespace: string,
  entries: readonly Entry[],
  registry: string | undefined,
): string {
  const sorted = entries.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const secrets = new Map(sorted.map((entry) => [entry.name, valuesOf(entry)]));
  const values = { ...(registry && { global: { imageRegistry: registry } }), secrets };
  return `# The values of the chart vault-secrets in the namespace ${namespace}.\n${yamlOf(values)}`;
}

export function grantsFile({ engines, grants }: MissingAccess): string {
  if (grants.length === 0) return '# The access file needs no further grant.\n';
  const heading =
    '# Add these to the access file. If it has one of these keys already, add the items to that.\n';
  return heading + yamlOf(withoutEmpty({ engines, grants }));
}

function withoutEmpty(fields: Readonly<Record<string, string | object | undefined>>): object {
  const present = Object.entries(fields).filter(([, value]) => Object.keys(value ?? {}).length > 0);
  return Object.fromEntries(present);
}

/** Makes an entry from a VaultStaticSecret. */
import * as z from 'zod/mini';
import type { Difference, Entry } from './entry.ts';
import { type KeySource, KvSecret, withoutEmptyParts } from './kv-secret.ts';
import {
  type InputObject,
  ignored,
  maybeText,
  maybeTexts,
  type Objects,
  specOf,
  UnconvertibleError,
} from './objects.ts';
import { requireNoFailure } from './status.ts';
import { translate } from './template.ts';
import { dataOfVso } from './template-data.ts';
import { vaultOf } from './vault-auth.ts';

const maybeBoolean = z.optional(z.boolean());
const TEMPLATES_AND_FILTERS = {
  templates: z.optional(z.record(z.string(), z.strictObject({ name: ignored, text: z.string() }))),
  includes: z.optional(z.array(z.string())),
  excludes: z.optional(z.array(z.string())),
};
/** A template that uses one of `sourceTemplates` is refused. */
const SHARED = z.strictObject({ ...TEMPLATES_AND_FILTERS, sourceTemplates: ignored });
const TRANSFORMATION = z.strictObject({
  ...TEMPLATES_AND_FILTERS,
  excludeRaw: maybeBoolean,
  transformationRefs: z.optional(
    z.array(
      z.strictObject({
        name: z.string(),
        namespace: maybeText,
        templateRefs: z.optional(
          z.array(z.strictObject({ name: z.string(), keyOverride: maybeText })),
        ),
        ignoreIncludes: maybeBoolean,
        ignoreExcludes: maybeBoolean,
      }),
    ),
  ),
});
const SPEC = z.strictObject({
  type: z.enum(['kv-v1', 'kv-v2']),
  mount: z.string(),
  path: z.string(),
  version: z.optional(z.number()),
  namespace: maybeText,
  vaultAuthRef: maybeText,
  rolloutRestartTargets: z.optional(z.array(z.unknown())),
  refreshAfter: ignored,
  hmacSecretData: ignored,
  syncConfig: ignored,
  destination: z.strictObject({
    name: z.string(),
    create: maybeBoolean,
    overwrite: ignored,
    type: maybeText,
    labels: maybeTexts,
    annotations: maybeTexts,
    transformation: z.optional(TRANSFORMATION),
  }),
});

const MATCHES_ALL = /^\^?\.[*+]\$?$|^\.$/;

/** @throws UnconvertibleError */
export function fromVaultStaticSecret(object: InputObject, objects: Objects): Entry {
  const spec = specOf(object, SPEC);
  const {
    name,
    create,
    type,
    labels = {},
    annotations = {},
    transformation = {},
  } = spec.destination;
  if (!create)
    throw new UnconvertibleError(
      "fills a Secret that it doesn't create, so the Secret's type is unknown",
    );
  const secret = new KvSecret({
    vault: vaultOf(object, spec, objects),
    mount: withoutEmptyParts(spec.mount),
    name: withoutEmptyParts(spec.path),
    kvVersion: spec.type === 'kv-v2' ? 2 : 1,
    version: String(spec.version ?? ''),
  });
  const { templates, includes, excludes } = gather(transformation, object.namespace, objects);
  const chosen = chosenFields(includes, excludes);
  const keys = new Map<string, KeySource>(chosen?.map((field) => [field, secret.field(field)]));
  for (const [key, text] of templates) keys.set(key, translate(key, text, dataOfVso(secret)));

  const differences: Difference[] = spec.rolloutRestartTargets?.length ? ['restart-targets'] : [];
  if (!transformation.excludeRaw) {
    keys.set('_raw', { kind: 'keys', text: `{{ toJSON (${secret.call}).Data }}` });
    differences.push('raw');
  }
  const from = chosen === undefined ? [secret.source] : [];
  const isWhole = chosen === undefined || keys.has('_raw');
  const reads = [{ secret, parts: isWhole ? undefined : [...chosen, ...templates.values()] }];
  const valuesLike = 'vault-secrets-operator';
  return { name, type, labels, annotations, from, keys, valuesLike, reads, differences };
}

/** Adds the templates and filters of the SecretTransformations to the object's own. */
function gather(own: z.infer<typeof TRANSFORMATION>, home: string, objects: Objects) {
  const [includes, excludes] = [[...(own.includes ?? [])], [...(own.excludes ?? [])]];
  const all = Object.entries(own.templates ?? {});
  for (const ref of own.transformationRefs ?? []) {
    const object = objects.require('SecretTransformation', ref.namespace || home, ref.name);
    // Any namespace may use a SecretTransformation, as long as it is valid.
    requireNoFailure(object);
    const { templates = {}, ...filters } = specOf(object, SHARED);
    if (!ref.ignoreIncludes) includes.push(...(filters.includes ?? []));
    if (!ref.ignoreExcludes) excludes.push(...(filters.excludes ?? []));
    if (!ref.templateRefs?.length) all.push(...Object.entries(templates));
    for (const { name, keyOverride } of ref.templateRefs ?? []) {
      const template = Object.hasOwn(templates, name) ? templates[name] : undefined;
      if (template === undefined)
        throw new UnconvertibleError(
          `needs the template ${name}, which is missing from ${ref.name}`,
        );
      all.push([keyOverride || name, template]);
    }
  }
  const templates = new Map(all.map(([key, { text }]) => [key, text]));
  // The operator chooses between them by the order of their internal names.
  if (templates.size < all.length) throw new UnconvertibleError('has two templates for one key');
  return { templates, includes, excludes };
}

/** Returns undefined for all fields. Only Vault knows their names, so a pattern must match all, or spell names out. */
function chosenFields(
  includes: readonly string[],
  excludes: readonly string[],
): string[] | undefined {
  if (excludes.some((pattern) => MATCHES_ALL.test(pattern))) return [];
  const isAll = includes.length === 0 || includes.some((pattern) => MATCHES_ALL.test(pattern));
  if (isAll && excludes.length === 0) return undefined;
  const refuse = () => {
    throw new UnconvertibleError(
      'chooses its fields by a pattern',
      'in the input, name each field in includes, as in ^password$',
    );
  };
  const namesIn = (pattern: string) => {
    const [, one, several] = /^\^(?:([^|]+)|\((?:\?:)?(.+)\))\$$/.exec(pattern) ?? refuse();
    const names = (one ?? several ?? '').split('|');
    if (!names.every((name) => /^(?:[\w-]|\\\.)+$/.test(name))) refuse();
    return names.map((name) => name.replaceAll('\\', ''));
  };
  const excluded = excludes.flatMap(namesIn);
  return isAll ? refuse() : includes.flatMap(namesIn).filter((name) => !excluded.includes(name));
}

/** Makes an entry from an ExternalSecret. */
import * as z from 'zod/mini';
import { fields, text } from '../../shared/base/json.ts';
import type { Difference, Entry } from './entry.ts';
import { fetchedBy, SOURCES } from './external-sources.ts';
import type { KeySource } from './kv-secret.ts';
import {
  type InputObject,
  ignored,
  maybeText,
  maybeTexts,
  type Objects,
  specOf,
  UnconvertibleError,
} from './objects.ts';
import { translate } from './template.ts';
import { dataOfEso } from './template-data.ts';

const TEMPLATE = z.strictObject({
  type: maybeText,
  engineVersion: z.optional(z.literal('v2')),
  mergePolicy: z.optional(z.enum(['Replace', 'Merge'])),
  metadata: z.optional(z.strictObject({ labels: maybeTexts, annotations: maybeTexts })),
  data: maybeTexts,
  templateFrom: z.optional(
    z.array(
      z.strictObject({
        target: z.optional(z.literal('Data')),
        configMap: z.strictObject({
          name: z.string(),
          items: z.array(
            z.strictObject({ key: z.string(), templateAs: z.optional(z.literal('Values')) }),
          ),
        }),
      }),
    ),
  ),
});

const SPEC = z.strictObject({
  ...SOURCES,
  refreshInterval: ignored,
  refreshPolicy: z.optional(z.enum(['Periodic', 'OnChange', 'CreatedOnce'])),
  target: z.optional(
    z.strictObject({
      name: maybeText,
      creationPolicy: z.optional(z.enum(['Owner', 'Orphan', 'Merge', 'None'])),
      deletionPolicy: z.optional(z.enum(['Retain', 'Delete', 'Merge'])),
      immutable: z.optional(z.boolean()),
      template: z.optional(TEMPLATE),
    }),
  ),
});

/**
 * With these labels and annotations, a tool marks the object as its own. On a Secret, they could get that pruned. The
 * same tools act on others, such as argocd.argoproj.io/secret-type, so those must stay.
 */
const OWNER_MARKS = [
  /^app\.kubernetes\.io\/(?:instance|managed-by)$/,
  /^argocd\.argoproj\.io\/(?:instance|tracking-id|installation-id)$/,
  /^(?:[\w.]+\.)?fluxcd\.(?:controlplane\.)?io\/(?:name|namespace|checksum|sync-checksum|sync-gc-mark)$/,
  /^(?:meta\.helm\.sh|kapp\.k14s\.io|objectset\.rio\.cattle\.io|applyset\.kubernetes\.io)\//,
  /^(?:kubectl\.kubernetes\.io\/last-applied-configuration|config\.k8s\.io\/owning-inventory)$/,
  /^(?:[\w.-]+\.)?external-secrets\.io\/|^force-sync$/,
];

/** @throws UnconvertibleError */
export function fromExternalSecret(object: InputObject, objects: Objects): Entry {
  if (!/\/v1(?:beta1)?$/.test(object.apiVersion))
    throw new UnconvertibleError(`has the version ${object.apiVersion}`, 'change it to v1');
  const spec = specOf(object, SPEC);
  const { name, deletionPolicy = 'Retain', template } = spec.target ?? {};
  const fetched = fetchedBy(spec, object, objects);
  requireFollowsVault(spec);

  const templates = templatesOf(template, object.namespace, objects);
  const keepsFetched = templates.size === 0 || template?.mergePolicy === 'Merge';
  const keys = new Map<string, KeySource>();
  if (keepsFetched) for (const [key, { source }] of fetched.keys) keys.set(key, source);
  for (const [key, source] of templates) keys.set(key, translate(key, source, dataOfEso(fetched)));

  const differences: Difference[] = [];
  if (deletionPolicy !== 'Retain') differences.push('deletion-policy');
  if (fetched.hasDottedProperty) differences.push('dotted-property');
  const from = keepsFetched ? fetched.extracted.map(({ source }) => source) : [];
  // A secret that no key uses needs no grant.
  const texts = [...from, ...[...keys.values()].map((source) => source.text)];
  const withActions = texts.filter((one) => one.includes('{{'));
  const linesBySource = Map.groupBy(texts, (one) => one.split('#')[0]);
  const reads = fetched.reads.flatMap(({ secret, parts }) => {
    const users = [
      ...(linesBySource.get(secret.source) ?? []),
      ...withActions.filter((one) => one.includes(secret.call)),
    ];
    // A template replaces the fetched keys, and usually takes only some of them.
    return users.length === 0
      ? []
      : [{ secret, parts: parts ?? (keepsFetched ? undefined : users) }];
  });
  return {
    name: name || object.name,
    type: template?.type,
    labels: metadataOfEso('labels', object, template),
    annotations: metadataOfEso('annotations', object, template),
    from,
    keys,
    reads,
    differences,
  };
}

/** The writer owns the whole Secret, and always follows Vault. */
function requireFollowsVault(spec: z.infer<typeof SPEC>): void {
  const { refreshPolicy = 'Periodic', refreshInterval = '1h', target } = spec;
  const { creationPolicy = 'Owner', immutable } = target ?? {};
  if (creationPolicy === 'Merge' || creationPolicy === 'None') {
    throw new UnconvertibleError(
      `has creationPolicy: ${creationPolicy}, and the writer only keeps whole Secrets`,
      'put the other keys into Vault too, and write its VaultSecret by hand',
    );
  }
  if (refreshPolicy !== 'Periodic' || !/[1-9]/.test(String(refreshInterval)) || immutable) {
    throw new UnconvertibleError(
      "keeps its first value, and the writer would follow Vault's changes",
      'if that is fine, remove its refreshInterval, refreshPolicy and immutable from the input',
    );
  }
}

type Template = z.infer<typeof TEMPLATE> | undefined;

function templatesOf(template: Template, namespace: string, objects: Objects): Map<string, string> {
  const fromConfigMaps = (template?.templateFrom ?? []).flatMap(({ configMap }) => {
    const data = fields(objects.require('ConfigMap', namespace, configMap.name).json['data']);
    return configMap.items.map(({ key }) => {
      if (typeof data[key] === 'string') return [key, data[key]] as const;
      throw new UnconvertibleError(
        `needs the key ${key}, which is missing from the ConfigMap ${configMap.name}`,
      );
    });
  });
  return new Map([...fromConfigMaps, ...Object.entries(template?.data ?? {})]);
}

/** The operator copies the object's own labels and annotations only if there is no template. */
function metadataOfEso(part: 'labels' | 'annotations', object: InputObject, template: Template) {
  if (template === undefined) {
    const own = Object.entries(fields(object.json.metadata?.[part]));
    const kept = own.filter(([key]) => !OWNER_MARKS.some((mark) => mark.test(key)));
    return Object.fromEntries(kept.map(([key, value]) => [key, text(value) ?? '']));
  }
  const given = template.metadata?.[part] ?? {};
  if (!Object.values(given).some((value) => value.includes('{{'))) return given;
  throw new UnconvertibleError(
    `has a template in its ${part}, and those of a VaultSecret are plain text`,
  );
}

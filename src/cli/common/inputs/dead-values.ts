/**
 * Finds the values that reach no pod, although another value with the same name does. The chart is rendered with a
 * different name in each value, so that the manifests show where each one ends up.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { FROM_VAULT_PREFIX } from '../../../shared/wire/from-vault.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { namesIn, placesIn } from '../references/places.ts';
import { findUses } from '../references/uses.ts';

export interface DeadValue {
  readonly secret: string;
  /** Such as `admin.existingSecret`. */
  readonly key: string;
}

/** @param render returns the chart's objects for other flags than the user's */
export async function findDeadValues(
  { values, valueFlags }: { readonly values: unknown; readonly valueFlags: readonly string[] },
  folder: string,
  render: (valueFlags: readonly string[]) => Promise<readonly ManifestObject[]>,
): Promise<DeadValue[]> {
  const places = placesIn(values).filter(({ value }) => namesIn(value).length > 0);
  const all = places.flatMap((place, index) =>
    [...new Set(namesIn(place.value))].map((secret) => ({ ...place, secret, index })),
  );
  const shared = all.filter((one) => all.some((it) => it !== one && it.secret === one.secret));
  if (shared.length === 0) return [];

  // Files keep the values out of the list of processes. Only --set-literal would override them.
  const flags = valueFlags.filter(
    (flag) => !places.some(({ key }) => flag.startsWith(`--set-literal=${key}=`)),
  );
  for (const [index, { key, value }] of places.entries()) {
    const file = join(folder, `value-${index}`);
    await writeFile(file, marked(value, index));
    flags.push(`--set-file=${key}=${file}`);
  }
  const uses = findUses(await render(flags), { namespace: '' });
  return shared
    .filter(({ secret, index, path, value }) => {
      const isMeantAsMention = value !== secret || /annotations|labels/i.test(path);
      return !uses.some(
        (use) =>
          use.secret.startsWith(marked(secret, index)) && (isMeantAsMention || !use.isMention),
      );
    })
    .map(({ secret, key }) => ({ secret, key }));
}

const marked = (value: string, index: number) =>
  value.replaceAll(FROM_VAULT_PREFIX, `${FROM_VAULT_PREFIX}${index}-`);

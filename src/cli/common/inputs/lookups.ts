/** Learns whether a `lookup` matters, by comparing renderings in which it finds nothing and something. */
import { isDeepStrictEqual } from 'node:util';
import { type Fields, fields, text } from '../../../shared/base/json.ts';
import { FROM_VAULT_PREFIX } from '../../../shared/wire/from-vault.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { placesIn } from '../references/places.ts';
import type { Output } from './helm.ts';

/**
 * What happens when the lookup finds something:
 * - `none`: the objects are the same.
 * - `stops`: the chart refuses to go on, as it may for a leftover of an old version.
 * - `reads`: the chart reads a real Secret that its pods use too, and was rendered with that Secret.
 * - `unknown`: the chart depends on the content, which only the user's cluster has.
 */
export type Effect = 'none' | 'stops' | 'reads' | 'unknown';

export interface Trial extends Output {
  /** The API paths that the chart has looked up, other than those of its own objects. */
  readonly asked: readonly string[];
}

/** Renders the chart against a cluster that also has this object at this path. */
export type Try = (found?: readonly [path: string, object: Fields]) => Promise<Trial>;

/**
 * We can't know which keys a chart wants. So this object has a text wherever a template expects a map, and any attempt
 * to read its content fails the rendering.
 */
const UNREADABLE = {
  apiVersion: 'v1',
  kind: 'Found',
  ...Object.fromEntries(
    ['metadata', 'type', 'data', 'binaryData', 'spec', 'status'].map((key) => [key, 'unreadable']),
  ),
};
const LIST = /^\/api$|^\/(api|apis\/[^/]+)\/v[^/]+(\/namespaces\/[^/]+)?\/[^/]+$/;
/** Helm's words for a call of `fail` or `required`. */
const REFUSAL = /^Error: execution error at /m;

/** The value of each key in a Secret that we make up. It is no ordinary word, so that `run` can recognize it in a variable. */
export const STAND_IN = 'st4nd-in';

export function secretAt(
  path: string,
): { name: string; namespace: string | undefined } | undefined {
  const [, namespace, name] = /^\/api\/v1(?:\/namespaces\/(.+))?\/secrets\/(.+)/.exec(path) ?? [];
  return name === undefined ? undefined : { name, namespace };
}

/**
 * @param without the rendering in which no lookup has found anything
 * @param known the chart's objects so far
 * @returns with `reads`, also the objects that the chart has then
 */
export async function effectOf(
  path: string,
  without: Trial,
  known: readonly ManifestObject[],
  attempt: Try,
): Promise<{ effect: Effect; objects?: readonly ManifestObject[] }> {
  const asksMore = ({ asked }: Trial) => asked.some((one) => !without.asked.includes(one));
  const something = LIST.test(path)
    ? { apiVersion: 'v1', kind: 'List', items: [UNREADABLE] }
    : UNREADABLE;
  const found = await attempt([path, something]);
  if (found.failure === without.failure && !asksMore(found)) {
    if (isDeepStrictEqual(found.objects, without.objects)) return { effect: 'none' };
    // Charts make up passwords and certificates, so two renderings can differ without any cause.
    const [foundAgain, withoutAgain] = [await attempt([path, something]), await attempt()];
    const isSame = isDeepStrictEqual(
      common(found.objects, foundAgain.objects),
      common(without.objects, withoutAgain.objects),
    );
    if (isSame) return { effect: 'none' };
  }
  const secret = realSecret(path, known);
  const real = secret && (await attempt([path, secret]));
  if (real && !real.failure && !asksMore(real)) return { effect: 'reads', objects: real.objects };
  const stops = !without.failure && REFUSAL.test(found.failure ?? '') && !asksMore(found);
  return { effect: stops ? 'stops' : 'unknown' };
}

/** A value with null wherever it differs from the other one. */
function common(one: unknown, other: unknown): unknown {
  if (typeof one !== 'object' || one === null) return one === other ? one : null;
  const others = new Map(Object.entries(other ?? {}));
  return Object.entries(one).map(([key, inner]) => [key, common(inner, others.get(key))]);
}

/** A real Secret with the keys that the chart's pods take from it. Undefined if they don't use it. */
function realSecret(path: string, objects: readonly ManifestObject[]): Fields | undefined {
  const metadata = secretAt(path);
  if (metadata === undefined || metadata.name.startsWith(FROM_VAULT_PREFIX)) return undefined;
  const keys = placesIn(objects, (value) => value === metadata.name)
    .filter((place) => place.path.endsWith('secretKeyRef.name'))
    .map(({ parents }) => text(fields(parents.at(-1))['key']));
  const data = Object.fromEntries(keys.map((key) => [key, btoa(STAND_IN)]));
  return keys.length > 0 ? { apiVersion: 'v1', kind: 'Secret', metadata, data } : undefined;
}

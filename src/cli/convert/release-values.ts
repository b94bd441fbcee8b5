/**
 * Converts the values of a release of the chart vault-secrets. An entry's text stays as it is, because a writer keeps a
 * certificate only if the entry that it was issued for has the same digest.
 */
import * as z from 'zod/mini';
import { isRelative, needsArguments, requestFor } from '../../pod/secrets/read/request.ts';
import { type Fields, fields, isObject } from '../../shared/base/json.ts';
import { isGrantable } from '../../shared/wire/grant.ts';
import type { EntrySpec } from '../../shared/wire/vault-secret.ts';
import { splitKvPath } from '../common/access/grant-policies.ts';
import { FORMS } from '../common/access/options/names.ts';
import type { SetupOptions } from '../common/access/options/options.ts';
import { readsOfEntry, type SourceRead } from '../common/access/secret-sources.ts';
import { InputError } from '../common/manifests/input-error.ts';
import { parseManifest } from '../common/manifests/manifests.ts';
import { Permissions } from '../common/model/permissions.ts';
import type { Conversion } from './conversion.ts';
import { type Converted, type Difference, type Read, withoutEmpty } from './entry.ts';
import { KvSecret, type VaultPath, vaultAt } from './kv-secret.ts';
import { ignored, maybeText, maybeTexts, orSkip, parsed, UnconvertibleError } from './objects.ts';
import { placed } from './placement.ts';

const ENTRY = z.strictObject({
  name: maybeText,
  namespaces: z.optional(z.array(z.string().check(z.regex(FORMS.label)))),
  type: maybeText,
  from: z.optional(z.union([z.string(), z.array(z.string())])),
  keys: maybeTexts,
  binaryKeys: maybeTexts,
  constants: maybeTexts,
  valuesLike: z.optional(z.literal('vault-secrets-operator')),
  labels: maybeTexts,
  annotations: maybeTexts,
  takeOver: ignored,
});

const BY_HAND = 'write its VaultSecret and its grants by hand, with takeOver: if-equal';

/**
 * Returns the entries if the text is a file of values.
 * @throws InputError
 */
export function entriesIn(text: string, file: string): Fields | undefined {
  if (!/^secrets:|"secrets" *:/m.test(text) || /^kind:/m.test(text)) return undefined;
  const [values, other] = parseManifest(text, file).documents.map(fields);
  const { kind, secrets } = values ?? {};
  return other === undefined && kind === undefined && isObject(secrets) ? secrets : undefined;
}

/**
 * @param home the release's namespace
 * @throws InputError
 */
export function convertEntries(
  entries: Fields,
  home: string | undefined,
  layout: SetupOptions,
): Conversion {
  if (home === undefined)
    throw new InputError(
      "the input has the values of a release, so pass that release's namespace with --namespace",
    );
  const permissions = Permissions.ofAccessFile(layout);
  const folderOf = (namespace: string) => permissions.homeOf(namespace).folder;
  const skipped: [string, UnconvertibleError][] = [];
  const attempt = <Result>(what: string, work: () => Result) =>
    orSkip(work, (why) => skipped.push([what, why]));
  // For the chart, an entry of null is no entry.
  const present = Object.entries(entries).filter(([, json]) => json !== null);
  const converted = present.flatMap(([key, json]) =>
    attempt(`entry ${key}`, () => {
      const { name = key, namespaces = [home], ...given } = parsed(json, ENTRY, [], 'entry');
      const own = withoutEmpty({ ...given, takeOver: 'if-equal' });
      const full = withFullPaths(own, folderOf(home));
      const reads = readsOf(full, layout);
      return namespaces.flatMap((namespace) => {
        const what = `entry ${key} in ${namespace}`;
        const one = { what, namespace, name, secretName: name, spec: own, reads, differences: [] };
        return attempt(what, () => {
          const result = placed(one, layout);
          const keepsFolder = !result.inAccessFile && folderOf(namespace) === folderOf(home);
          return keepsFolder ? result : withSpec(result, full);
        });
      });
    }).flat(),
  );
  const takesBack = present.some(([, json]) => fields(json)['takeOver'] === true);
  return { converted, skipped, release: { namespace: home, takesBack } };
}

function withSpec(one: Converted, spec: EntrySpec): Converted {
  const isChanged = JSON.stringify(spec) !== JSON.stringify(one.spec);
  const isIssued = one.reads.some(({ isWrite }) => isWrite);
  const more: Difference[] = isChanged && isIssued ? ['new-certificate'] : [];
  return { ...one, spec, differences: [...one.differences, ...more] };
}

/** @throws UnconvertibleError */
function requestsOf(spec: EntrySpec): (SourceRead & { readonly path: string })[] {
  const requests = readsOfEntry('', { ...spec, namespaces: [] });
  if (requests instanceof Error)
    throw new UnconvertibleError(
      "has an error in a path or a template, so the release can't write its Secret either",
      'correct or remove the entry. `kubernetes-vault status` shows the error',
    );
  return requests.map(({ path, ...rest }) => {
    if (path !== undefined) return { ...rest, path };
    throw new UnconvertibleError(
      'has a template that computes a path, so its grants are unknown',
      BY_HAND,
    );
  });
}

/** In a VaultSecret, `./` is the folder of its own namespace. */
function withFullPaths(spec: EntrySpec, folder: string): EntrySpec {
  const relative = requestsOf(spec)
    .map(({ path }) => path)
    .filter(isRelative);
  // A template can also print a path such as ./data, so only the strings that name a secret change.
  const inAction = (action: string) =>
    action.replace(/(?<=["`])\.\/[^"`?]*/g, (path) =>
      relative.includes(path.replace(/\/$/, '')) ? folder + path.slice(1) : path,
    );
  const inSource = (text: string) =>
    text.replace(/\{\{.*?\}\}/gs, inAction).replace(/^(\s*)\.\/(?!.*\{\{)/s, `$1${folder}/`);
  const inEach = (texts: EntrySpec['keys']) =>
    Object.fromEntries(Object.entries(texts ?? {}).map(([key, text]) => [key, inSource(text)]));
  const { from = [], keys, binaryKeys } = spec;
  const sources = withoutEmpty({
    from: typeof from === 'string' ? inSource(from) : from.map(inSource),
    keys: inEach(keys),
    binaryKeys: inEach(binaryKeys),
  });
  return { ...spec, ...sources };
}

/** @throws UnconvertibleError */
function readsOf(spec: EntrySpec, layout: SetupOptions): Read<VaultPath>[] {
  const sources = { ...spec.keys, ...spec.binaryKeys };
  return requestsOf(spec).map(({ key, path, hasArguments }) => {
    const secret = vaultPathOf(path, layout);
    const source = key === undefined ? '' : (sources[key] ?? '');
    const part = source.includes('{{') ? source : source.split('#')[1];
    const isWrite = hasArguments || (!secret.kvVersion && needsArguments(requestFor(path)));
    return { secret, parts: part === undefined ? undefined : [part], isWrite };
  });
}

/** @throws UnconvertibleError */
function vaultPathOf(path: string, layout: SetupOptions): VaultPath {
  if (!isGrantable(path))
    throw new UnconvertibleError("has a path that the access file can't grant", BY_HAND);
  const known = splitKvPath(layout, path);
  // In an engine that the access file doesn't list, only data/ shows that it is KV.
  const mount = known?.mount ?? /^(.+?)\/data\//.exec(path)?.[1];
  if (mount === undefined) return { path, apiPath: path, grantedPath: path, mount: '' };
  const kvVersion = layout.engines?.[mount] === 1 ? 1 : 2;
  const below = path.slice(mount.length + 1);
  const name = kvVersion === 2 ? below.replace(/^data\//, '') : below;
  return new KvSecret({ vault: vaultAt(undefined), mount, kvVersion, name });
}

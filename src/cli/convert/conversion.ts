/** Converts all objects, and skips those that can't be part of one installation. */
import { isSecretKey } from '../../pod/secrets/plan/references.ts';
import { fields, text } from '../../shared/base/json.ts';
import { splitKvPath } from '../common/access/grant-policies.ts';
import { FORMS } from '../common/access/options/names.ts';
import type { SetupOptions } from '../common/access/options/options.ts';
import { withSharedEntries } from './cluster-external-secret.ts';
import { type Converted, type Difference, type Entry, specOfEntry } from './entry.ts';
import { fromExternalSecret } from './external-secret.ts';
import { hasVariable } from './files.ts';
import { FOR_LEASES, requirePlainlyKv, type Vault } from './kv-secret.ts';
import {
  ESO,
  EXPORTS,
  exportOf,
  type InputObject,
  nameOf,
  type Objects,
  ONE_CLUSTER,
  orSkip,
  requireNoVariable,
  UnconvertibleError,
} from './objects.ts';
import { placed } from './placement.ts';
import { type Use, usesOf } from './skipped-uses.ts';
import { requireNotRefused } from './status.ts';
import { fromVaultStaticSecret } from './vault-static-secret.ts';

export interface Conversion {
  readonly converted: readonly Converted[];
  readonly skipped: readonly (readonly [what: string, why: UnconvertibleError])[];
  /** Set if the input is the values of a release. The rest is set only for an operator's objects. */
  readonly release?: {
    readonly namespace: string;
    /** Whether an entry has `takeOver: true`, with which the release would take its Secret back. */
    readonly takesBack: boolean;
  };
  readonly skippedUses?: readonly Use[];
  /** Those that are not of one converted Secret, each with the object that it concerns. */
  readonly differences?: readonly (readonly [what: string, Difference])[];
  /** The Vault that the converted objects read. */
  readonly vaults?: readonly string[];
  /** The kinds of the input's objects. */
  readonly kinds?: ReadonlySet<string>;
  /** The converted or skipped objects whose namespace comes from the command line. */
  readonly assumed?: readonly InputObject[];
}

interface Candidate {
  readonly object: InputObject;
  readonly entry: Entry;
}

const SECRET_NAME = /^(?!from-vault\.)(?=.{1,253}$)[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?$/;
const PUSH = new UnconvertibleError(
  'pushes a Secret into a store',
  'write the value with `vault kv put`, or keep the operator for it',
);

/** These kinds only serve other objects. */
const SUPPORTING =
  /^(?:(?:Cluster)?SecretStore|Vault(?:Auth(?:Global)?|Connection)|HCPAuth|SecretTransformation)$/;
const NOT_CONVERTIBLE: ReadonlyMap<string, UnconvertibleError> = new Map(
  Object.entries({
    PushSecret: PUSH,
    ClusterPushSecret: PUSH,
    ClusterExternalSecret: new UnconvertibleError(
      "makes an ExternalSecret in namespaces that the input doesn't show",
      `convert the output of ${EXPORTS[ESO]}`,
    ),
    VaultDynamicSecret: new UnconvertibleError(
      'may have a lease, which would end with the writer',
      FOR_LEASES,
    ),
    VaultPKISecret: new UnconvertibleError(
      "holds a certificate, which can't stay the same",
      'write a VaultSecret that issues it, with takeOver: true (docs/how-to/real-secrets.md#entry-syntax)',
    ),
  }),
);

/** @param givenVaults the Vaults whose objects to convert; by default the one that most objects read */
export function convertAll(
  objects: Objects,
  layout: SetupOptions,
  givenVaults: readonly string[] | undefined,
): Conversion {
  const skipped: [string, UnconvertibleError][] = [];
  const leftObjects = new Set<InputObject>();
  const attempt = <Result>(object: InputObject, work: () => Result) =>
    orSkip(work, (why) => {
      skipped.push([nameOf(object), why]);
      leftObjects.add(object);
    });
  const isExpanded = (one: InputObject) =>
    one.kind === 'ClusterExternalSecret' && objects.childrenOf(one).length > 0;
  const wanted = objects.all.filter((one) => !SUPPORTING.test(one.kind) && !isExpanded(one));
  const candidates = wanted.flatMap((object) =>
    attempt(object, () => ({ object, entry: convert(object, objects, layout) })),
  );

  const vaultsOf = vaultNamer(candidates);
  const vaults = givenVaults?.map(withoutFinalSlash) ?? mostUsed(candidates.flatMap(vaultsOf));
  const bySecret = Map.groupBy(
    candidates,
    ({ object, entry }) => `${object.namespace}/${entry.name}`,
  );
  const convertible = new Set(candidates.map(({ object }) => object));
  const stillWritten = new Set(
    objects.all.filter((object) => !convertible.has(object)).flatMap(secretWrittenBy),
  );
  const separate = [...bySecret].flatMap(([secret, rivals]) => {
    const forms = new Set(
      rivals.map((one) => JSON.stringify([specOfEntry(one.entry), vaultsOf(one)])),
    );
    // The same object may be in the input twice.
    const copies = [...Map.groupBy(rivals, ({ object }) => nameOf(object)).values()];
    const distinct = forms.size === 1 ? copies.flatMap((same) => same.slice(0, 1)) : rivals;
    return distinct.flatMap((one) =>
      attempt(one.object, () => {
        if (forms.size > 1)
          throw new UnconvertibleError(
            `writes the Secret ${one.entry.name}, as another object does`,
            `remove one of them, or ${ONE_CLUSTER}`,
          );
        if (stillWritten.has(secret))
          throw new UnconvertibleError(
            `shares the Secret ${one.entry.name} with an object that is skipped`,
            'write one VaultSecret with the keys of both by hand',
          );
        requireVault(vaultsOf(one), vaults);
        return placed(convertedOf(one), layout);
      }),
    );
  });
  const converted = withSharedEntries(separate, objects, layout);
  const sharedKeys = new Set(converted.map(({ inAccessFile }) => inAccessFile?.key));
  const differences = objects.all
    .filter(isExpanded)
    .map(
      (one) =>
        [nameOf(one), sharedKeys.has(one.name) ? 'cluster-entry' : 'cluster-object'] as const,
    );
  const kinds = new Set(objects.all.map(({ kind }) => kind));
  const foreign = candidates.filter((one) => !vaultsOf(one).some((it) => vaults.includes(it)));
  for (const { object } of foreign) leftObjects.delete(object);
  const skippedUses = [...leftObjects].flatMap((object) => usesOf(object, objects));
  const assumed = wanted.filter(({ isNamespaceAssumed }) => isNamespaceAssumed);
  return { converted, skipped, skippedUses, differences, vaults, kinds, assumed };
}

function convertedOf({ object, entry }: Candidate): Converted {
  const { namespace, name } = object;
  const spec = specOfEntry(entry);
  const differences = entry.differences.concat(hasVariable(spec) ? ['variable'] : []);
  const { name: secretName, reads } = entry;
  return { what: nameOf(object), namespace, name, secretName, spec, reads, differences, object };
}

/** As `NAMESPACE/NAME`. The object may be one that can't be converted, so its spec is not checked. */
function secretWrittenBy({ kind, namespace, name, json }: InputObject): string[] {
  const { target, destination } = fields(json['spec']);
  const named = text(fields(target ?? destination)['name']);
  const secret = kind === 'ExternalSecret' ? named || name : named;
  return secret ? [`${namespace}/${secret}`] : [];
}

function convert(object: InputObject, objects: Objects, layout: SetupOptions): Entry {
  const { kind, namespace } = object;
  if (kind !== 'ExternalSecret' && kind !== 'VaultStaticSecret')
    throw (
      NOT_CONVERTIBLE.get(kind) ??
      new UnconvertibleError('has no counterpart', 'keep the operator for it')
    );
  requireNoVariable(namespace + object.name);
  requireValidNamespace(object);
  const entry = (kind === 'ExternalSecret' ? fromExternalSecret : fromVaultStaticSecret)(
    object,
    objects,
  );
  requireNoVariable(entry.name);
  if (!SECRET_NAME.test(entry.name))
    throw new UnconvertibleError('makes a Secret whose name the writer refuses', 'choose another');
  if (![...entry.keys.keys()].every(isSecretKey))
    throw new UnconvertibleError("has a key that a Secret can't have", 'correct the key');
  if (entry.from.length + entry.keys.size === 0)
    throw new UnconvertibleError('has no key', 'remove it');
  for (const { secret } of entry.reads)
    if (!splitKvPath(layout, secret.path)) requirePlainlyKv(secret);
  // This comes last, because every other reason says more than a status does.
  requireNotRefused(object);
  return entry;
}

function requireValidNamespace(object: InputObject): void {
  if (FORMS.label.test(object.namespace)) return;
  // --namespace has no effect on an object that has one.
  if (object.json.metadata?.namespace !== undefined && object.json.metadata.namespace !== null)
    throw new UnconvertibleError('has no valid namespace', 'correct metadata.namespace');
  throw new UnconvertibleError(
    'specifies no namespace, so Argo CD, Flux or kustomize may set one',
    `convert the output of ${exportOf(object)}. Pass --namespace only if all of these objects belong in the same namespace`,
  );
}

/** Names each Vault as `--vault` takes it. If the input has one address, that is also the operator's default. */
function vaultNamer(all: readonly Candidate[]): (one: Candidate) => string[] {
  const vaultsOf = ({ entry }: Candidate) => entry.reads.map(({ secret }) => secret.vault);
  const [first, second] = new Set(all.flatMap(vaultsOf).flatMap(({ address }) => address ?? []));
  const usual = (second === undefined && first) || 'default';
  const named = ({ address = usual, namespace }: Vault) => address + (namespace && `#${namespace}`);
  return (one) => [...new Set(vaultsOf(one).map(named))];
}

function withoutFinalSlash(vault: string): string {
  return vault.replace(/(?<!\/)\/+(?=#|$)/g, '');
}

function mostUsed(vaults: readonly string[]): string[] {
  const groups = [...Map.groupBy(vaults, (vault) => vault)];
  return groups
    .toSorted(([, a], [, b]) => b.length - a.length)
    .slice(0, 1)
    .map(([vault]) => vault);
}

function requireVault(needed: readonly string[], ours: readonly string[]): void {
  const other = needed.find((vault) => !ours.includes(vault));
  if (other === undefined) return;
  throw new UnconvertibleError(
    `reads from another Vault or Vault namespace, ${other}`,
    'keep the operator for it, or pass each name of the Vault that your pods use with --vault',
  );
}

/** Writes a VaultSecret for each name that needs a real Secret. */
import { stringify } from 'yaml';
import { FROM_VAULT_PREFIX } from '../../shared/wire/from-vault.ts';
import { VAULT_SECRET } from '../../shared/wire/vault-secret.ts';
import { SHARED_FOLDER } from '../common/access/plan.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';
import {
  DEFAULT_LAYOUT,
  hasAssumedNamespace,
  isLeftAlone,
  namespaceAssumption,
  type Target,
} from '../common/model/target.ts';
import { isVaultSecret, secretNameOf } from '../common/model/vault-secrets.ts';
import { namesSecret, placesIn } from '../common/references/places.ts';
import type { Verdict } from './verdicts.ts';

const TYPES = [
  [/imagePullSecrets/, 'kubernetes.io/dockerconfigjson'],
  [/^spec\.tls\[\]\.secretName$|\.certificateRefs\[\]/, 'kubernetes.io/tls'],
] as const;

export function adviceFor(
  secrets: readonly Verdict[],
  objects: readonly ManifestObject[],
  target: Target,
): string {
  // Several inputs can have a verdict on the same name.
  const byName = Map.groupBy(secrets, ({ name }) => name);
  const named = objects
    .flatMap((object) =>
      placesIn(object, (_, step) => typeof step === 'string').filter(namesSecret),
    )
    .filter((place) => !byName.has(place.value))
    .map(({ value }) => value);
  const own = objects.filter(({ kind }) => kind === 'Secret').map(({ metadata }) => metadata?.name);
  const taken = new Set([...named, ...own, ...objects.filter(isVaultSecret).map(secretNameOf)]);
  const [mount] = (target.folder ?? DEFAULT_LAYOUT).split('/');
  const entries = [...byName].flatMap(([name, verdicts]): Entry[] => {
    const uses = verdicts.flatMap((one) => one.uses);
    const inVault = name.replace(FROM_VAULT_PREFIX, '');
    let realName = inVault;
    while (taken.has(realName)) realName += '-vault';
    taken.add(realName);
    const type = TYPES.find(([pattern]) => uses.some(({ path }) => pattern.test(path)))?.[1];
    const namespaces = uses.length > 0 ? uses.map((use) => use.namespace) : [target.namespace];
    return [...new Set(namespaces)].map((namespace) => {
      const isServed = !isLeftAlone({ ...target, namespace });
      const folder = isServed ? '.' : `${mount}/${SHARED_FOLDER}`;
      const isDefined = verdicts.some((one) => one.isDefined);
      const from = isDefined ? 'THE PATH IN vault-as-secret' : `${folder}/${inVault}`;
      return { name: realName, namespace, isServed, spec: { from, type } };
    });
  });
  const { served = [], others = [] } = Object.groupBy(entries, ({ isServed }) =>
    isServed ? 'served' : 'others',
  );
  const isAssumed = objects.some((object) => hasAssumedNamespace(object, target));
  const assumption = isAssumed ? `Note: ${namespaceAssumption(target)}.\n` : '';
  return [
    `${assumption}Use a real Secret (docs/how-to/real-secrets.md), and give your chart each name below instead.`,
    ...vaultSecretsFor(served, target),
    ...accessFileEntriesFor(others),
  ].join('\n\n');
}

interface Entry {
  readonly name: string;
  readonly namespace: string;
  /** Whether its namespace can have a VaultSecret. */
  readonly isServed: boolean;
  readonly spec: { readonly from: string; readonly type: string | undefined };
}

function vaultSecretsFor(entries: readonly Entry[], { permissions }: Target): string[] {
  if (entries.length === 0) return [];
  const { apiVersion, kind } = VAULT_SECRET;
  const documents = entries.map(({ name, namespace, spec }) =>
    toYaml({ apiVersion, kind, metadata: { name, namespace }, spec }),
  );
  const condition = permissions?.hasWriter
    ? ''
    : '. If access.yaml lacks real-secrets: true, ask your platform team to add it, or use the chart vault-secrets instead';
  return [`Add this to your manifests${condition}:\n\n${documents.join('\n---\n')}`];
}

function accessFileEntriesFor(entries: readonly Entry[]): string[] {
  if (entries.length === 0) return [];
  const secrets = [...Map.groupBy(entries, ({ name }) => name)].map(([name, some]) => [
    name,
    { ...some[0]?.spec, namespaces: some.map(({ namespace }) => namespace) },
  ]);
  const added = toYaml({ 'real-secrets': true, secrets: Object.fromEntries(secrets) });
  return [`Ask your platform team to add this to access.yaml:\n\n${added}`];
}

function toYaml(value: object): string {
  return stringify(value, { version: '1.1' }).trimEnd();
}

/** Writes the values with which the chart vault-secrets keeps a real Secret for each name that needs one. */
import { stringify } from 'yaml';
import { A_REAL_SECRET, FROM_VAULT_PREFIX } from '../../shared/wire/from-vault.ts';
import type { KubeObject } from '../../shared/wire/kubernetes.ts';
import { folderIn, isLeftAlone, namespaceAssumption, type Target } from '../common/model/target.ts';
import { namesSecret, placesIn } from '../common/references/places.ts';
import type { Verdict } from './verdicts.ts';

const TYPES = [
  [/imagePullSecrets/, 'kubernetes.io/dockerconfigjson'],
  [/^spec\.tls\[\]\.secretName$|\.certificateRefs\[\]/, 'kubernetes.io/tls'],
] as const;

export function adviceFor(
  secrets: readonly Verdict[],
  objects: readonly KubeObject[],
  target: Target,
): string {
  const { namespace } = target;
  // The chart vault-secrets can't run where pods are not served, and reads the folder of its own namespace.
  const home = isLeftAlone(target) ? 'platform' : namespace;
  // Several inputs can have a verdict on the same name.
  const byName = Map.groupBy(secrets, ({ name }) => name);
  const named = objects
    .flatMap((object) =>
      placesIn(object, (_, step) => typeof step === 'string').filter(namesSecret),
    )
    .filter((place) => !byName.has(place.value))
    .map(({ value }) => value);
  const own = objects.filter(({ kind }) => kind === 'Secret').map(({ metadata }) => metadata?.name);
  const taken = new Set([...named, ...own]);
  const entries = [...byName].map(([name, verdicts]) => {
    const uses = verdicts.flatMap((one) => one.uses);
    const isDefined = verdicts.some((one) => one.isDefined);
    const inVault = name.replace(FROM_VAULT_PREFIX, '');
    let realName = inVault;
    while (taken.has(realName)) realName += '-vault';
    taken.add(realName);
    const namespaces = [
      ...new Set(uses.length > 0 ? uses.map((use) => use.namespace) : [namespace]),
    ];
    const entry = {
      from: isDefined ? 'THE PATH IN vault-as-secret' : `${folderIn(target, home)}/${inVault}`,
      type: TYPES.find(([pattern]) => uses.some(({ path }) => pattern.test(path)))?.[1],
      namespaces: namespaces.join() === home ? undefined : namespaces,
    };
    return [realName, entry];
  });
  const assumption = target.isNamespaceAssumed ? `Note: ${namespaceAssumption(target)}.\n` : '';
  return `${assumption}Use ${A_REAL_SECRET}. Give your chart each name below instead, and add
this to the values of the chart vault-secrets, in ${home === namespace ? 'the namespace' : 'a namespace such as'} ${home}:

${stringify({ secrets: Object.fromEntries(entries) }, { version: '1.1' }).trimEnd()}`;
}

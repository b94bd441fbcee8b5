/** Checks a VaultSecret. The result is that of a writer with one entry and no pod, so `--vault` and `run` treat both alike. */
import { fields, text } from '../../../shared/base/json.ts';
import { EntryError, unusable } from '../../../writer/entry-error.ts';
import { entryOfObject, MAX_SPEC_BYTES, specBytesOf } from '../../../writer/entry-spec.ts';
import { FORMS } from '../access/options/names.ts';
import { UNKNOWN } from '../admission/admit.ts';
import { fileOf, type Origin } from '../manifests/origins.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import type { Index, Scope } from '../model/scope.ts';
import {
  DEFAULT_LAYOUT,
  folderIn,
  hasAssumedNamespace,
  isLeftAlone,
  type Target,
} from '../model/target.ts';
import { bySecret, isVaultSecret, secretNameOf } from '../model/vault-secrets.ts';
import { titleOf, type Workload } from '../model/workloads.ts';
import { type PlannedEntry, planEntry } from '../model/writer-entries.ts';
import type { CheckedWorkload } from './checked-workload.ts';
import { excusesForEntry } from './excuses.ts';
import { type Finding, mistake, warning } from './finding.ts';
import { Locator } from './locator.ts';
import { missingGrants, noRoleIn } from './rules/access.ts';
import { helmEscapes, helmExpressions, templateErrors, wildcards } from './rules/lines.ts';
import { inNamespaceOf, type WrittenPod, withOwnExample } from './rules/rule.ts';
import { parseVaultSecret } from './vault-secret-schema.ts';

export function checkVaultSecret(
  original: ManifestObject,
  target: Target,
  scope: Scope,
): CheckedWorkload {
  const namespace = text(original.metadata?.namespace) ?? target.namespace;
  const workload: Workload = {
    title: titleOf(original, namespace),
    namespace,
    object: original,
    pod: {},
    podPath: [],
    setAside: { problems: [], putBack: () => [] },
  };
  const written: WrittenPod = {
    ...workload,
    original,
    scope,
    target,
    locate: new SpecLocator(original, workload),
    configMaps: new Map(),
    folder: folderIn(target, namespace),
    layout: target.folder ?? DEFAULT_LAYOUT,
    group: target.permissions?.homeOf(namespace).group,
  };
  const { entry, mistakes } = plan(written);
  const files = entry.sources instanceof Error ? [] : entry.sources.map(({ file }) => file);
  const planned = { ...written, files, entries: [entry] };
  const unserved = unservedNamespace(written);
  const findings = [
    ...mistakes,
    ...[helmExpressions, helmEscapes, wildcards, templateErrors].flatMap((rule) => rule(planned)),
    ...missingWriter(target),
    ...(unserved.length > 0 ? unserved : missingGrants(planned, undefined)),
    ...otherWriters(written),
    ...overSizeLimit(written),
  ];
  const { title, locate, folder, layout, entries } = planned;
  return {
    workload,
    original,
    title,
    locate,
    folder,
    layout,
    files,
    entries,
    findings,
    environment: { POD_NAMESPACE: namespace, VAULT_ADDR: UNKNOWN },
    excuses: excusesForEntry(original),
    isListed: true,
    isServed: true,
  };
}

class SpecLocator extends Locator {
  readonly #spec: unknown;

  constructor(original: ManifestObject, workload: Workload) {
    super(original, workload);
    this.#spec = original['spec'];
  }

  /** @param name `ID/KEY` or `ID/from` for a source, or `ID` for the whole entry */
  override output(name: string, lineInTemplate?: number): Origin {
    const [, key] = name.split('/');
    if (key === undefined) return this.field(['spec']);
    const section = ['binaryKeys', 'keys'].find((one) =>
      Object.hasOwn(fields(fields(this.#spec)[one]), key),
    );
    return this.field(section ? ['spec', section, key] : ['spec', 'from'], lineInTemplate);
  }
}

function plan({ original, namespace, folder, locate }: WrittenPod): {
  entry: PlannedEntry;
  mistakes: Finding[];
} {
  const name = text(original.metadata?.name) ?? '';
  const spec = parseVaultSecret(original);
  if (Array.isArray(spec)) {
    const entry = entryOfObject(namespace, name, { name: secretNameOf(original) });
    const sources = unusable('invalid-source', spec.map(({ message }) => message).join('; '));
    return {
      entry: { entry, id: name, sources },
      mistakes: spec.map(({ message, steps }) =>
        mistake('invalid-entry', message, locate.field(steps)),
      ),
    };
  }
  const entry = planEntry(entryOfObject(namespace, name, spec), folder);
  const { sources } = entry;
  if (!(sources instanceof Error)) return { entry, mistakes: [] };
  const key = sources instanceof EntryError ? sources.details.dataKey : undefined;
  const origin = locate.output(`${name}/${key ?? 'from'}`);
  return {
    entry,
    mistakes: [mistake('invalid-entry', withOwnExample(sources.message, '.'), origin)],
  };
}

function missingWriter({ permissions }: Target): Finding[] {
  if (permissions?.hasWriter !== false) return [];
  const message =
    'the access file installs no writer, so the Secret is not created: ask your platform team to add real-secrets: true';
  return [mistake('missing-writer', message)];
}

function unservedNamespace(written: WrittenPod): Finding[] {
  const { namespace, target, original } = written;
  const toFinding = hasAssumedNamespace(original, target) ? warning : mistake;
  const report = (message: string) => [
    toFinding('unserved-namespace', inNamespaceOf(written, message)),
  ];
  if (isLeftAlone({ ...target, namespace }))
    return report(
      `a VaultSecret in ${namespace} is not served: use another namespace, or ask your platform team to add the entry to secrets in access.yaml, with namespaces: [${namespace}]`,
    );
  const hasNoRole = FORMS.label.test(namespace) && target.permissions?.serves(namespace) === false;
  return hasNoRole ? report(noRoleIn(namespace)) : [];
}

/** Objects with the same name are copies of one object, as for several clusters. */
function otherWriters(written: WrittenPod): Finding[] {
  const { original, namespace, scope, target, locate } = written;
  const secret = secretNameOf(original);
  const isAssumed = hasAssumedNamespace(original, target);
  const report = (isCertain: boolean, other: string, remedy: string) => {
    const message = `${other} writes the Secret ${secret} too: ${remedy}, or set another name in spec.name`;
    const origin = locate.field(['spec', 'name']);
    return isCertain
      ? [mistake('duplicate-secret', message, origin)]
      : [warning('duplicate-secret', inNamespaceOf(written, message), origin)];
  };
  // Another input, or another file without a namespace, may be deployed elsewhere.
  const rival = scope
    .own(bySecret, `${namespace}/${secret}`)
    .find(({ metadata }) => metadata?.name !== original.metadata?.name);
  if (rival)
    return report(
      !isAssumed || fileOf(rival) === fileOf(original),
      `the VaultSecret ${text(rival.metadata?.name)}`,
      'merge the two objects',
    );
  const [entry] =
    target.permissions?.secretsIn(namespace).find(([id, { name = id }]) => name === secret) ?? [];
  return entry === undefined
    ? []
    : report(!isAssumed, `the entry secrets.${entry} in the access file`, 'remove this object');
}

const byNamespace: Index = (object, namespace) => (isVaultSecret(object) ? [namespace] : []);

/** The sum is computed once for each namespace, and not for each of its objects. */
const sizes = new WeakMap<readonly ManifestObject[], { total: number; largest: unknown }>();

/** The finding is on the namespace's largest object. */
function overSizeLimit({ original, namespace, scope, locate }: WrittenPod): Finding[] {
  const { total, largest } = sizes.getOrInsertComputed(scope.own(byNamespace, namespace), (all) => {
    const byName = new Map(
      all.map(({ metadata, spec = {} }) => [metadata?.name, specBytesOf(spec)]),
    );
    const [first] = [...byName].sort(([, a], [, b]) => b - a);
    return { total: byName.values().reduce((a, b) => a + b, 0), largest: first?.[0] };
  });
  if (total <= MAX_SPEC_BYTES || largest !== original.metadata?.name) return [];
  const message = `the specs of the VaultSecrets in ${namespace} count as ${Math.ceil(total / 1024)} KiB, and the writer accepts ${MAX_SPEC_BYTES / 1024} KiB for a namespace, in which a template counts eight times: use fewer objects, or store long texts in Vault. This object is the largest`;
  return [mistake('size-limit', message, locate.field(['spec']))];
}

/** What `convert` prints: what it has written, what will be different, and what is left to do. */
import { join } from 'node:path';
import { formatDuration } from '../../shared/base/duration.ts';
import { fields } from '../../shared/base/json.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { quoted } from '../../shared/base/shell-quote.ts';
import { APPLY_COMMAND } from '../../shared/wire/setup-remedy.ts';
import type { Conversion } from './conversion.ts';
import type { Difference } from './entry.ts';
import { GRANTS_FILE } from './files.ts';
import type { MissingAccess } from './grants.ts';
import { MAX_LIST_BYTES } from './list-size.ts';
import { ESO, EXPORTS, exportOf, VSO } from './objects.ts';
import type { Release } from './release.ts';
import { listBytesOf, refreshOf } from './shared-writer.ts';
import { isServed } from './status.ts';

const GUIDE = 'docs/how-to/from-external-secrets.md';
const MAX_LINE_LENGTH = 600;

const DIFFERENCES: Readonly<Record<Difference, string>> = {
  'deletion-policy':
    'When a secret is deleted in Vault, deletionPolicy has the operator remove its keys. The writer keeps them and warns, so remove the entry and the Secret yourself.',
  'restart-targets':
    'Add the annotation pod.boostport.com/vault-on-change: rollout to the pod template of each workload in rolloutRestartTargets. It is then rolled out when the Secret changes.',
  'whole-secret':
    'Vault grants only whole secrets, so these grants may open fields that only other namespaces took. Move any field that the namespace must not read into another secret.',
  'whole-group':
    "A group's namespaces share one role, so all of them could read these secrets. If they must not, omit the path, and point the entry at a secret in the group's folder with ./NAME.",
  'dotted-property':
    'A property with a dot, such as tls.crt, has become the field of that name. If it is a path into JSON, the writer will find no such field, and leave the Secret alone: write #/db/host instead of #db.host.',
  raw: 'The key _raw, which repeats the whole secret, is kept. Remove it from the entry after the takeover if no app reads it, or now if the operator excludes it globally.',
  variable:
    'A variable with a dollar sign and braces is copied as it is. If Flux or another tool replaces it in the object, replace it in the values too.',
  'other-entry':
    'The folder already has another entry for these objects, and --add has kept it. If the object has changed since, remove that entry and convert again.',
  'other-release':
    "These releases keep their names, because a second release can't take their Secrets. The guide's commands assume the name converted, so install and check the writers as in docs/how-to/from-external-secrets.md#another-release",
  'shorter-interval':
    'These objects have a shorter interval, so their changes will arrive later than they do now. Lower refresh, or give their namespaces writers of their own.',
  'beside-shared-writer':
    "These objects are in the shared writer's namespace, so their apps will be able to read every team's secrets. Choose a namespace in which nothing else runs.",
  'cluster-object':
    'Each namespace of a ClusterExternalSecret now has an entry of its own, and a new namespace gets none. It is not listed in _objects: delete it yourself once writers have all of its Secrets.',
};

/** An operator's kinds that never convert, and that an export of only the convertible kinds omits. */
const EASILY_MISSED = [
  { operator: ESO, usual: 'ExternalSecret', others: ['PushSecret'] },
  { operator: VSO, usual: 'VaultStaticSecret', others: ['VaultDynamicSecret', 'VaultPKISecret'] },
] as const;

export function report(
  { converted, skipped, differences, vaults, kinds, assumed }: Conversion,
  access: MissingAccess,
  folder: string,
  shared: Release | undefined,
): string {
  const namespaces = new Set(converted.map(({ object }) => object.namespace)).size;
  const paths = new Set([...access.grants, ...access.groups].flatMap(({ read }) => read)).size;
  const total = count(converted.length + skipped.length, 'object');
  const writer = shared ? 'a shared writer for ' : '';
  const written = [
    `Converted ${converted.length} of ${total}, into the values of ${writer}${count(namespaces, 'namespace')} in ${folder}.`,
    ...assumedNamespace(assumed),
    ...(shared
      ? [
          `Its entries take ${listBytesOf(shared)} of the ${MAX_LIST_BYTES} bytes that the chart accepts.`,
        ]
      : []),
    ...vaults
      .filter((vault) => vault !== 'default')
      .map((vault) => `They read from the Vault ${vault}.`),
    paths === 0
      ? 'They need no further grant.'
      : `They need grants for ${count(paths, 'secret')}, which are in ${GRANTS_FILE}. A grant opens all fields of its secret.`,
    ...(paths === 0 ? [] : withoutStatus(converted)),
    ...notInInput(kinds),
  ];
  const byReason = Map.groupBy(skipped, ([, { message, remedy }]) => message + remedy);
  const leftovers = [...byReason.values()].flatMap((group) => [
    ...group.map(([what]) => `  ${what}`),
    `    ${group.length === 1 ? 'It' : 'Each'} ${group[0]?.[1].message}.`,
    `    → ${group[0]?.[1].remedy}`,
  ]);
  const different = [
    'What will be different',
    `  Every Secret follows Vault within ${shared ? formatDuration(refreshOf(shared)) : 'a minute'}, whatever the object's own interval was. The chart's value refresh changes that.`,
    ...(shared
      ? [
          `  Anyone who can edit these values, or create a pod in ${shared.namespace}, can read every secret that the writer serves. The stores' restrictions don't apply to entries that you add by hand.`,
        ]
      : []),
    ...listed(differences, access),
  ];
  const whatIsSkipped =
    skipped.length === 0 ? [] : ['What is skipped, and still needs the operator', ...leftovers, ''];
  const caution = `Don't delete an object before its Secret is protected, or the Secret goes with it. The next steps are in ${GUIDE}`;
  const steps = shared ? sharedSteps(shared, folder, paths > 0) : [];
  const lines =
    converted.length === 0
      ? [
          `Converted none of ${total}, and wrote no entry.`,
          ...assumedNamespace(assumed),
          '',
          ...whatIsSkipped,
        ]
      : [...written, '', ...different, '', ...whatIsSkipped, caution, ...steps, ''];
  return lines.map((line) => sanitize(line, [], MAX_LINE_LENGTH)).join('\n');
}

/** Explains each kind of difference once, and lists what it concerns. */
function listed(
  differences: Conversion['differences'],
  { widened, groups }: MissingAccess,
): string[] {
  const widenings = widened.map((what) => [what, 'whole-secret'] as const);
  const forGroups = groups.flatMap(({ name, read }) =>
    read.map((path) => [`${path} for the group ${name}`, 'whole-group'] as const),
  );
  const byKind = Map.groupBy([...differences, ...widenings, ...forGroups], ([, kind]) => kind);
  return [...byKind].flatMap(([kind, some]) => [
    `  ${DIFFERENCES[kind]}`,
    ...some.map(([what]) => `    - ${what}`),
  ]);
}

/** With 1,500 Secrets, these commands can take several minutes, so the timeout is long. */
function sharedSteps(
  { namespace, name, values }: Release,
  folder: string,
  needsGrants: boolean,
): string[] {
  const path = (file: string) => quoted(join(folder, file));
  const hasImage = Boolean(values['image'] || fields(values['global'])['imageRegistry']);
  const registry = hasImage ? '' : ' --set global.imageRegistry=YOUR_REGISTRY';
  const grant = `Add ${path(GRANTS_FILE)} to the access file, and run ${APPLY_COMMAND}. Then run`;
  return [
    `${needsGrants ? grant : 'Run'} these commands in the checkout, and stop if one fails:`,
    '  kubectl apply -f deploy/keep-secrets/policy.yaml',
    `  kubectl patch -f ${path('_secrets')} --type merge --patch-file deploy/keep-secrets/patch.yaml`,
    `  helm upgrade --install ${name} deploy/helm/vault-secrets -n ${namespace} --create-namespace -f ${path(`${namespace}.yaml`)}${registry}`,
    `  kubectl wait -f ${path('_secrets')} --for='jsonpath={.metadata.annotations.secret\\.boostport\\.com/written-by}=${namespace}/${name}' --timeout=30m &&`,
    `    kubectl delete -f ${path('_objects')} --cascade=orphan --ignore-not-found`,
  ];
}

/** The grants and the remedies rest on the namespace, so this comes before them. */
function assumedNamespace(objects: Conversion['assumed']): string[] {
  const [first] = objects;
  if (first === undefined) return [];
  const commands = [...new Set(objects.map(exportOf))].join(' and ');
  return [
    `The namespace ${first.namespace} is assumed for ${count(objects.length, 'object')} without one. If Argo CD, Flux or kustomize sets another namespace, don't use this result, which could give ${first.namespace} another team's secrets. Convert the output of ${commands} instead.`,
  ];
}

/** Vault's policies are not in the input, so only an object's status shows that they allowed its paths. */
function withoutStatus(converted: Conversion['converted']): string[] {
  const objects = converted.map(({ object }) => object).filter((object) => !isServed(object));
  if (objects.length === 0) return [];
  const commands = [...new Set(objects.map(exportOf))].join(' and ');
  return [
    `The input has no status for ${count(objects.length, 'converted object')}, and only a status shows whether Vault allowed each path. Review the grants, or convert the output of ${commands}.`,
  ];
}

/** A complete export of a cluster without these kinds looks the same as an export that didn't ask for them. */
function notInInput(kinds: ReadonlySet<string>): string[] {
  return EASILY_MISSED.filter(
    ({ usual, others }) => kinds.has(usual) && !others.some((kind) => kinds.has(kind)),
  ).map(
    ({ operator, others }) =>
      `The input has no ${others.join(' or ')}. Unless it is the output of ${EXPORTS[operator]}, the cluster may have some, which still need the operator.`,
  );
}

function count(number: number, noun: string): string {
  return `${number} ${noun}${number === 1 ? '' : 's'}`;
}

/** What `convert` prints: what it has written, what will be different, and what is left to do. */
import { join } from 'node:path';
import { sanitize } from '../../shared/base/sanitize.ts';
import { quoted } from '../../shared/base/shell-quote.ts';
import { APPLY_COMMAND } from '../../shared/wire/setup-remedy.ts';
import { RELEASE_LABEL } from '../../writer/live-secret.ts';
import type { Conversion } from './conversion.ts';
import type { Difference } from './entry.ts';
import { FOLDERS, GRANTS_FILE } from './files.ts';
import type { MissingAccess } from './grants.ts';
import { ESO, EXPORTS, exportOf, type InputObject, VSO } from './objects.ts';
import { isServed } from './status.ts';

const GUIDE = 'docs/how-to/from-external-secrets.md';
const MAX_LINE_LENGTH = 600;

const DIFFERENCES: Readonly<Record<Difference, string>> = {
  'deletion-policy':
    'When a secret is deleted in Vault, deletionPolicy has the operator remove its keys. The writer keeps them and warns, so delete the VaultSecret and the Secret yourself.',
  'restart-targets':
    'Add the annotation pod.boostport.com/vault-on-change: rollout to the pod template of each workload in rolloutRestartTargets. It is then rolled out when the Secret changes.',
  'whole-secret':
    'Vault grants only whole secrets, so these grants may open fields that only other namespaces took. Move any field that the namespace must not read into another secret.',
  'whole-group':
    "A group's namespaces share one role, so all of them could read these secrets. If they must not, omit the path, and point the VaultSecret at a secret in the group's folder with ./NAME.",
  'dotted-property':
    'A property with a dot, such as tls.crt, has become the field of that name. If it is a path into JSON, the writer will find no such field, and leave the Secret alone: write #/db/host instead of #db.host.',
  raw: 'The key _raw, which repeats the whole secret, is kept. Remove it from the VaultSecret after the takeover if no app reads it, or now if the operator excludes it globally.',
  variable:
    'A variable with a dollar sign and braces is copied as it is. If Flux or another tool replaces it in the object, replace it in the VaultSecret yourself.',
  'other-entry':
    'The folder already has another VaultSecret for these Secrets, and --add has kept it. If their source has changed since, remove that VaultSecret from the file, and convert again.',
  'cluster-entry': `These have become entries of secrets in ${GRANTS_FILE}. With '*', the writer also serves each new namespace that gets a role. They are not listed in _objects: delete each yourself, once all of its Secrets are protected and taken over.`,
  'cluster-object':
    'No entry of the access file can stand for these: a label selects their namespaces, their store is not the same for all, or some of their ExternalSecrets are missing or skipped. Each namespace now has a VaultSecret of its own, and a new namespace gets none. They are not listed in _objects: delete each yourself, once all of its Secrets are protected and taken over.',
  'system-entry': `No VaultSecret is served in kube-system or the controllers' namespace, so these have become entries of secrets in ${GRANTS_FILE}.`,
  'new-certificate':
    "The release's folder has replaced ./ in these entries, so the writer can't keep their certificates, and leaves their Secrets alone. To accept a new certificate, and a rollout of the workloads that follow it, set takeOver: true.",
};

/** An operator's kinds that never convert, and that an export of only the convertible kinds omits. */
const EASILY_MISSED = [
  { operator: ESO, usual: 'ExternalSecret', others: ['PushSecret'] },
  { operator: VSO, usual: 'VaultStaticSecret', others: ['VaultDynamicSecret', 'VaultPKISecret'] },
] as const;

export function report(conversion: Conversion, access: MissingAccess, folder: string): string {
  const { converted, skipped, release, vaults = [], kinds = new Set(), assumed = [] } = conversion;
  const namespaces = new Set(converted.map(({ namespace }) => namespace)).size;
  const paths = new Set(access.paths.map(({ path }) => path)).size;
  const opensPaths = paths + Object.keys(access.secrets).length > 0;
  const total = count(converted.length + skipped.length, release ? 'Secret' : 'object');
  const written = [
    `Converted ${converted.length} of ${total}, for ${count(namespaces, 'namespace')}, into ${folder}.`,
    ...assumedNamespace(assumed),
    ...vaults
      .filter((vault) => vault !== 'default')
      .map((vault) => `They read from the Vault ${vault}.`),
    paths === 0
      ? 'They need no further grant.'
      : `They need grants for ${count(paths, 'path')}: see ${GRANTS_FILE}. A VaultSecret reads with its namespace's role, so a grant opens all fields of its secret to every pod of the namespace.`,
    ...(access.lacksWriter
      ? [`The access file needs real-secrets: true, which ${GRANTS_FILE} has.`]
      : []),
    ...(opensPaths ? withoutStatus(converted) : []),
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
    "  Every Secret follows Vault within a minute, whatever its interval was. The chart's value realSecrets.refresh changes that.",
    ...listed(conversion, access),
  ];
  const stillNeeds = `What is skipped, and still needs the ${release ? 'release' : 'operator'}`;
  const whatIsSkipped = skipped.length === 0 ? [] : [stillNeeds, ...leftovers, ''];
  const caution = `Don't delete an object before its Secret is protected, or the Secret goes with it. The next steps are in ${GUIDE}`;
  const steps = release ? stepsFrom(release, conversion, folder) : [caution];
  const lines =
    converted.length === 0
      ? [
          `Converted none of ${total}, and wrote no VaultSecret.`,
          ...assumedNamespace(assumed),
          '',
          ...whatIsSkipped,
        ]
      : [...written, '', ...different, '', ...whatIsSkipped, ...steps, ''];
  return lines.map((line) => sanitize(line, [], MAX_LINE_LENGTH)).join('\n');
}

/** Explains each kind of difference once, and lists what it concerns. */
function listed({ converted, differences = [] }: Conversion, { paths }: MissingAccess): string[] {
  const all = [
    ...converted.flatMap((one) => one.differences.map((kind) => [one.what, kind] as const)),
    ...differences,
    ...paths
      .filter(({ widens }) => widens)
      .map(({ path, namespace }) => [`${path} for ${namespace}`, 'whole-secret'] as const),
    ...paths
      .filter(({ group }) => group !== undefined)
      .map(({ path, group }) => [`${path} for the group ${group}`, 'whole-group'] as const),
  ];
  return [...Map.groupBy(all, ([, kind]) => kind)].flatMap(([kind, some]) => [
    `  ${DIFFERENCES[kind]}`,
    ...new Set(some.map(([what]) => `    - ${what}`)),
  ]);
}

/** With 1,500 Secrets, the wait can take several minutes, so its timeout is long. */
function stepsFrom(
  { namespace, takesBack }: NonNullable<Conversion['release']>,
  { converted, skipped }: Conversion,
  folder: string,
): string[] {
  const path = (file: string) => quoted(join(folder, file));
  const hasObjects = converted.some(({ inAccessFile }) => !inAccessFile);
  const label = RELEASE_LABEL.replaceAll('.', '\\.');
  const steps = [
    skipped.length > 0 && ['Move what is skipped, because these steps end its updates.'],
    takesBack && [
      'Stop the old writer, which would take back each Secret with takeOver: true. If Flux or Argo CD manages the release, suspend that first.',
      `kubectl -n ${namespace} scale deployment RELEASE-writer --replicas=0`,
      `kubectl -n ${namespace} wait pods -l app.kubernetes.io/instance=RELEASE --for=delete --timeout=2m`,
    ],
    [`Review ${path(GRANTS_FILE)}, merge it into the access file, and apply that.`, APPLY_COMMAND],
    hasObjects && [
      'Apply the VaultSecrets, or commit them to Git.',
      `kubectl apply -f ${path(FOLDERS.vaultSecrets)}`,
    ],
    [
      "Wait until the cluster's writer has every Secret. If this times out, `kubernetes-vault status` shows why.",
      `kubectl wait -f ${path(FOLDERS.secrets)} --for='jsonpath={.metadata.labels.${label}}=kubernetes-vault' --timeout=30m`,
    ],
    [
      'Uninstall the release, or remove it from Git. Its Secrets stay.',
      `helm uninstall RELEASE -n ${namespace} --wait`,
    ],
    ['Remove the grants that only the release needed from the access file, and apply it again.'],
  ].filter((step) => step !== false);
  return [
    "The next steps, with your release's name for RELEASE. Stop if one fails.",
    ...steps.flatMap(([step, ...commands], index) => [
      `  ${index + 1}. ${step}`,
      ...commands.map((command) => `       ${command}`),
    ]),
  ];
}

/** The grants and the remedies rest on the namespace, so this comes before them. */
function assumedNamespace(objects: readonly InputObject[]): string[] {
  const [first] = objects;
  if (first === undefined) return [];
  const commands = [...new Set(objects.map(exportOf))].join(' and ');
  return [
    `The namespace ${first.namespace} is assumed for ${count(objects.length, 'object')} without one. If Argo CD, Flux or kustomize sets another namespace, don't use this result, which could give ${first.namespace} another team's secrets. Convert the output of ${commands} instead.`,
  ];
}

/** Vault's policies are not in the input, so only an object's status shows that they allowed its paths. */
function withoutStatus(converted: Conversion['converted']): string[] {
  const objects = converted
    .flatMap(({ object }) => object ?? [])
    .filter((object) => !isServed(object));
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

/** Generates the example of docs/reference/admission-policy.md, by running the policy on a pod. */
import { Document, isMap, isPair, isScalar, isSeq, parse, visit } from 'yaml';
import { applyPatch, evaluatePolicy, policiesIn } from '../../src/cli/inject/policy.ts';
import type { Fields } from '../../src/shared/base/json.ts';
import { policyFrom } from '../policies/assemble.ts';
import { listedChanges } from '../policies/listed-changes.ts';
import { replacePart } from './replace-part.ts';

const EXAMPLE = `
apiVersion: v1
kind: Pod
metadata:
  name: web
  namespace: shop
  annotations:
    pod.boostport.com/vault-env: DB_PASSWORD = secret/apps/shop/db#password
    pod.boostport.com/vault-secrets: tls.key [0400] = secret/apps/shop/tls#key
spec:
  containers:
    - name: web
      image: shop/web:1.4
      securityContext: { runAsUser: 1000 }
`;

/** The settings that the chart gives the policy after `kubernetes-vault setup --cluster prod`. */
const SETTINGS = {
  fromVault: "'secret/apps/{namespace}'",
  namespaceRoles: JSON.stringify({
    mount: 'prod-pods',
    loginMount: 'prod-accounts',
    audience: 'kubernetes-vault',
    folder: 'secret/apps',
  }),
  // The policy otherwise takes an evaluation outside of the API server for one by `inject`.
  definesEmptyDefaults: 'true',
};

/** The explanation of each added line, by a text that the line contains. The first match counts. */
const EXPLANATIONS: readonly (readonly [string, string])[] = [
  ['vault-init-container:', 'Marks the pod as served, and names the container to the controllers.'],
  ['backup-volumes-excludes', "Keeps the secrets and the token out of Velero's backups."],
  ['fileKeyRef', 'The kubelet reads the value from a file that the init container has written.'],
  ['{ name: DB_PASSWORD }', 'A default, because the kubelet would skip an empty value.'],
  ['readOnly: true', "The app's secret files."],
  ['- name: kubernetes-vault', "The init container. It runs before the pod's own ones."],
  ['image:', "From the chart's values. A pod can't choose another."],
  ['POD_UID', "Ties the sidecar's state to this pod."],
  ['valueFrom: { fieldRef', 'Fields of the pod that the annotations can use, as in $(POD_NAME).'],
  ['VAULT_ADDR', 'The only Vault from which the init container accepts a credential.'],
  ['ANNOTATIONS_PATH', 'Where the init container reads which secrets the pod asks for.'],
  ['KEEPS_EMPTY_VALUES', 'Says that the variables have an empty default.'],
  ['KEEP_RENEWING', 'Keeps the container running, to renew the token and update the files.'],
  ['STATE_PATH', 'Where the sidecar keeps its token, to resume after a restart.'],
  [
    'SUBPATH_COPY',
    'Copies the files to the folder that the app mounts, where they change in one step.',
  ],
  ['VAULT_APPROLE_MOUNT', 'The auth mount of the namespace roles.'],
  ['VAULT_KV_FOLDER', "Where the namespaces' secrets are. It is used for advice in errors."],
  [
    'VAULT_LOGIN_MOUNT',
    "The auth mount at which the init container presents the service account's token.",
  ],
  ['VAULT_LOGIN_TOKEN_FILE', 'That token.'],
  ['VAULT_ROLE_ID_LOGIN', "The role for that login, which can read only the namespace's role_id."],
  ['containerPort', "Receives the controller's push over TLS, and the kubelet's probes."],
  ['resources:', "From the chart's values, fitted to the pod's QoS class."],
  ['runAsNonRoot', 'This line and the next four meet the Pod Security Standard "restricted".'],
  ['allowPrivilegeEscalation', 'No setuid programs.'],
  ['readOnlyRootFilesystem', 'The init container writes only to its volumes.'],
  ['capabilities', 'No capabilities.'],
  ['seccompProfile', "The runtime's default filter for system calls."],
  ['runAsUser', "The app's user, because only the owner can read a file with the mode 0400."],
  ['mountPath: /var/run/secrets', 'The init container writes the secrets here.'],
  ['mountPath: /var/run/kubernetes-vault', 'The policy mounts these volumes into no app.'],
  ['restartPolicy', 'Makes the container a sidecar.'],
  ['readinessProbe', "The answers to this probe carry the sidecar's warnings."],
  ['startupProbe', 'Holds the app back until the secrets are written, for up to 330 seconds.'],
  ['kubernetes-vault-annotations', 'The two annotations, as files.'],
  ['kubernetes-vault-login', 'A token that is valid for ten minutes, and only for Vault.'],
  ['kubernetes-vault-state', "The sidecar's state, in memory."],
  ['emptyDir', 'The secrets, in memory.'],
];

/** The page, with the example and the policy's list of changes. */
export function withAdmittedPod(page: string): string {
  const policy = policyFrom('own-annotations.yaml');
  const before: Fields = parse(EXAMPLE);
  const rows = listedChanges(policy).map(({ path, text }) => `| \`${path}\` | ${text} |`);
  const table = ['| Field | What the policy writes |', '|---|---|', ...rows].join('\n');
  const diff = explainedDiff(linesOf(before), linesOf(admit(before, policy)));
  const withTable = replacePart(page, 'changes', table);
  return replacePart(withTable, 'example', ['```diff', ...diff, '```'].join('\n'));
}

function admit(pod: Fields, policyText: string): Fields {
  const [policy] = policiesIn([parse(policyText)]).native;
  if (policy === undefined) throw new Error('own-annotations.yaml is not recognized as our policy');
  const admitted = structuredClone(pod);
  const app = { object: pod, pod, title: 'the example', namespace: 'shop', hasAgentLabel: false };
  const installed = { ...policy, variables: { ...policy.variables, ...SETTINGS } };
  applyPatch(admitted, evaluatePolicy<'native'>(installed, app).patch);
  return admitted;
}

/** The keys whose values span several lines. Every other map or list is written in one line. */
const BLOCKS =
  /^(metadata|annotations|spec|(initC|c)ontainers|env|ports|volumes|volumeMounts|securityContext)$/;

function linesOf(pod: Fields): string[] {
  const document = new Document(pod);
  visit(document, (_, node, [...ancestors]) => {
    if (!(isMap(node) || isSeq(node))) return;
    const pair = ancestors.findLast(isPair);
    const key = isScalar(pair?.key) ? String(pair.key.value) : 'spec';
    const isListItem = isSeq(ancestors.at(-1));
    node.flow = isListItem ? !/ontainers$/.test(key) : !BLOCKS.test(key);
  });
  return document.toString({ lineWidth: 0 }).trimEnd().split('\n');
}

/** The policy only adds lines to this example. A line that ends with a colon only opens a list or a map. */
function explainedDiff(before: readonly string[], after: readonly string[]): string[] {
  const remaining = [...before];
  let previous: string | undefined;
  return after.flatMap((line) => {
    if (line === remaining[0]) return `  ${remaining.shift()}`;
    if (line.endsWith(':')) return `+ ${line}`;
    const [, explanation] = EXPLANATIONS.find(([text]) => line.includes(text)) ?? [];
    if (explanation === undefined) throw new Error(`add an explanation for the line: ${line}`);
    if (explanation === previous) return `+ ${line}`;
    previous = explanation;
    return [`  ${' '.repeat(line.search(/\S/))}# ${explanation}`, `+ ${line}`];
  });
}

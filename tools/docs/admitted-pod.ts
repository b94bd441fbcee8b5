/** Generates the example of deploy/policies/admitted-pod.md, by running the policy on a pod. */
import { Document, isMap, isPair, isScalar, isSeq, parse, visit } from 'yaml';
import { applyPatch, evaluatePolicy, policiesIn } from '../../src/cli/common/admission/policy.ts';
import type { Fields } from '../../src/shared/base/json.ts';
import { policyFrom } from '../policies/assemble.ts';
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

/** Comments for the added lines that the policy's list of changes leaves unexplained, by a text in the line. */
const EXPLANATIONS: readonly (readonly [string, string])[] = [
  ['fileKeyRef', 'The kubelet reads the value from a file that the init container has written.'],
  ['{ name: DB_PASSWORD }', 'A default, because the kubelet would skip an empty value.'],
  ['- name: kubernetes-vault', "It runs before the pod's own init containers."],
  ['HOST_IP', 'Fields of the pod that the annotations can use, as in $(POD_NAME).'],
  ['VAULT_ADDR', 'The only Vault from which the init container accepts a credential.'],
  ['APP_VARIABLES', 'What the policy for repairs may fill in again.'],
  ['runAsNonRoot', 'These lines meet the Pod Security Standard "restricted".'],
  ['runAsUser', "The app's user, because only the owner can read a file with the mode 0400."],
];

/** The page, with the example. */
export function withAdmittedPod(page: string): string {
  const policy = policyFrom('own-annotations.yaml');
  const before: Fields = parse(EXAMPLE);
  const diff = explainedDiff(linesOf(before), linesOf(admit(before, policy)));
  return replacePart(page, 'example', ['```diff', ...diff, '```'].join('\n'));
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

/** The policy only adds lines to this example. */
function explainedDiff(before: readonly string[], after: readonly string[]): string[] {
  const remaining = [...before];
  return after.flatMap((line) => {
    if (line === remaining[0]) return `  ${remaining.shift()}`;
    const [, explanation] = EXPLANATIONS.find(([text]) => line.includes(text)) ?? [];
    if (explanation === undefined) return `+ ${line}`;
    return [`  ${' '.repeat(line.search(/\S/))}# ${explanation}`, `+ ${line}`];
  });
}

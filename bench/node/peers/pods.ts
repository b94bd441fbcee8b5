import { INJECTED } from '../../../e2e/support/injector.ts';
import type { Own } from '../pod-kinds.ts';

/** The secret that each app gets, and what a template makes of it: the same file in each case. */
const SECRET = 'secret/data/sample-app';
const TEMPLATE = `{{ with secret "${SECRET}" }}{{ .Data.data.greeting }}{{ end }}`;

/** The role of the Kubernetes auth method that the Injector’s agents log in with. */
export const LOGIN_ROLE = 'sample-app';

/** The annotations for kubernetes-vault. */
export function byUs(kind: 'sidecar' | 'rollout'): Record<string, string> {
  return {
    'pod.boostport.com/vault-approle': 'sample-app',
    'pod.boostport.com/vault-secrets': `greeting = ${SECRET}#greeting`,
    ...(kind === 'rollout' && { 'pod.boostport.com/vault-on-change': 'rollout' }),
  };
}

/** What the injector's documentation says for an app: a role, a secret and a template. */
export function byInjector(bare: object): Own {
  const annotations = {
    'agent-inject': 'true',
    role: LOGIN_ROLE,
    'agent-inject-secret-greeting': SECRET,
    'agent-inject-template-greeting': TEMPLATE,
    // Its defaults would let a node of two cores run seven pods, and slow down each start.
    'agent-requests-cpu': '10m',
    'agent-limits-cpu': '',
  };
  const named = Object.entries(annotations).map(([name, value]) => [
    `vault.hashicorp.com/${name}`,
    value,
  ]);
  return {
    labels: INJECTED,
    annotations: Object.fromEntries(named),
    spec: { ...bare, automountServiceAccountToken: true },
  };
}

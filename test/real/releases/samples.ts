/** The inputs that the comparison of the commands varies. Most come from the other tests and from the manual. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Document, parse } from 'yaml';
import { documentedKeys } from '../../../tools/docs/configuration.ts';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { SMALLEST_CONFIG } from '../../support/config/config-text.ts';
import { externalSecret, ofVso, staticSecret, store } from '../../support/convert.ts';
import { accessFilesIn } from '../../support/docs/examples.ts';
import { TODAY } from '../../support/former/comparison.ts';
import {
  APP,
  podAskingFor,
  SERVED,
  UNTOUCHED,
  withApp,
  workload,
} from '../../support/inject/pods.ts';
import { REFERENCING } from '../../support/inject/references.ts';
import { FROM_FILE, mounting, rolePod, TEMPLATES } from '../../support/inject/role-pods.ts';

/** Samples by name. A position that several of them have is varied in one, which the seed chooses. */
export type Samples = Readonly<Record<string, object>>;

const read = (file: string): string => readFileSync(join(TODAY, file), 'utf8');

function each(pods: Samples, change: (pod: KubeObject) => object): Samples {
  return Object.fromEntries(Object.entries(pods).map(([name, pod]) => [name, change(pod)]));
}

const inDeployment = (pod: KubeObject): KubeObject => workload('Deployment', pod);
const inCustomResource = (pod: KubeObject): KubeObject => ({
  ...inDeployment(pod),
  apiVersion: 'argoproj.io/v1alpha1',
  kind: 'Rollout',
});

const USUAL_APP = withApp({
  env: [{ name: 'LEVEL', value: 'debug' }],
  ports: [{ containerPort: 80 }],
  livenessProbe: { httpGet: { port: 80 } },
});
const withUsualApp = (pod: KubeObject): KubeObject => ({
  ...pod,
  spec: { ...pod.spec, ...USUAL_APP },
});

const { variables, restart, files, oneFile, token, agent, agentOnce } = SERVED;
const { volume, privateKey, projected, defined } = REFERENCING;
const REFERENCES = { references: REFERENCING.variables, volume, privateKey, projected, defined };
const agentOff = withUsualApp(UNTOUCHED.agentOff);

/** A policy engine's pattern only looks like a pod. */
const KYVERNO_POLICY = {
  apiVersion: 'kyverno.io/v1',
  kind: 'ClusterPolicy',
  metadata: { name: 'require-probes' },
  spec: {
    rules: [
      {
        validate: {
          pattern: {
            metadata: { annotations: { 'vault.hashicorp.com/role': '?*' } },
            spec: { containers: [{ ...APP, livenessProbe: { periodSeconds: '>0' } }] },
          },
        },
      },
    ],
  },
};

/** Each position is varied once in each of these groups, because each takes another way through `inject`. */
const withLine = (env: string): KubeObject => podAskingFor({ env });
const ESCAPED: Samples = { escapedForHelm: withLine('A = {{`{{ secret "./db" }}`}}') };

export const MANIFESTS: readonly Samples[] = [
  { agentOff: inDeployment(agentOff) },
  { customResource: inCustomResource(agentOff), kyverno: KYVERNO_POLICY },
  { token: inDeployment(withUsualApp(token)) },
  { variables, restart, files, oneFile },
  REFERENCES,
  { agent: withUsualApp(agent), agentOnce },
  { trailingComment: withLine('A = ./db#a # main') },
  ESCAPED,
];

export const WITH_TEMPLATE_FILE: Samples = {
  templateFile: {
    items: [
      rolePod(FROM_FILE, mounting('/vault/templates', TEMPLATES)),
      { kind: 'ConfigMap', metadata: { name: 'templates' }, data: { 'db.tpl': 'text' } },
    ],
  },
};

const selector = { matchExpressions: [{ key: 'app', operator: 'In', values: ['web'] }] };
const NETWORK_POLICY = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: { name: 'web' },
  spec: {
    podSelector: selector,
    policyTypes: ['Ingress', 'Egress'],
    ingress: [{ from: [{ namespaceSelector: {} }], ports: [{ port: 50_000 }] }],
    egress: [
      { ports: [{ port: 53, protocol: 'UDP' }] },
      { to: [{ ipBlock: { cidr: '0.0.0.0/0', except: ['10.0.0.0/8'] } }], ports: [{ port: 8200 }] },
    ],
  },
};

/** What a chart may render. */
export const RENDERINGS: readonly Samples[] = [
  each(REFERENCES, inDeployment),
  { agentOff: { items: [inDeployment(agentOff), KYVERNO_POLICY, volume] } },
  { networkPolicy: { items: [inDeployment(volume), NETWORK_POLICY] } },
  { twoLinesInOne: withLine('A = ./db#a;B=./db#b') },
  ESCAPED,
];

const moved = parse(read('e2e/values/external-secrets.yaml'));
const specs = Object.values<Samples>(moved.externalSecrets).flatMap((one) => Object.entries(one));
const templates = { a: { text: '{{ upper .Secrets.user }}' } };

export const OPERATORS_OBJECTS: readonly Samples[] = [
  each(Object.fromEntries(specs), (spec) => ({
    items: [store({ version: 'v2' }), externalSecret(spec)],
  })),
  {
    staticSecret: {
      items: [
        ofVso('SecretTransformation', { includes: ['^user$'], templates }, { name: 'shared' }),
        staticSecret({ excludeRaw: true, transformationRefs: [{ name: 'shared' }] }),
      ],
    },
  },
];

export const ACCESS_FILES: Samples = Object.fromEntries(
  globSync('docs/**/*.md', { cwd: TODAY })
    .sort()
    .flatMap((page) =>
      accessFilesIn(read(page)).map((text, index) => [
        `${page} ${index + 1}`,
        // Without TLS, `setup` does not try the address.
        parse(text.replace(/(?<=pod-vault-addr: )https/, 'http').replace(/^pod-vault-ca.*/m, '')),
      ]),
    ),
);

/** The smallest configuration with the example of each key, alone and with each of its siblings, which it may need. */
export const CONFIGURATIONS: Samples = Object.fromEntries(
  [...Map.groupBy(documentedKeys(), ({ path }) => path.slice(0, -1).join()).values()].flatMap(
    (siblings) =>
      siblings.flatMap((key, index) =>
        siblings.slice(index).map((other) => {
          const config = new Document(parse(SMALLEST_CONFIG));
          if (key.path[1] === 'auth') config.deleteIn(['vault', 'token']);
          for (const { path, doc } of [key, other]) config.setIn(path, parse(doc.example));
          return [`${key.path.join('.')} and ${other.path.at(-1)}`, config.toJS()];
        }),
      ),
  ),
);

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parse } from 'yaml';
import { type InjectCommand, runInject } from '../../../src/cli/inject/run-inject.ts';
import { CHART } from '../chart/helm.ts';
import type { KubeObject } from '../chart/rendered-chart.ts';

const POLICIES = [
  'policy',
  'agent-annotations/policy',
  'warnings',
  'errors/policy',
  'event-warnings/policy',
  'repair/policy',
].map((name) => parse(readFileSync(join(CHART, `files/injection/${name}.yaml`), 'utf8')));

/** A List of the chart's policies with these settings, each a value whose JSON is valid CEL. */
export function policyWith(settings: Readonly<Record<string, unknown>>): KubeObject {
  const items = structuredClone(POLICIES);
  for (const one of items.flatMap(({ spec }) => [...spec.variables, ...spec.matchConditions])) {
    if (one.name in settings) one.expression = JSON.stringify(settings[one.name]);
  }
  return { kind: 'List', items };
}

/**
 * Puts each spec of a List into one line of an annotation, as `injection.manual` does. Parsing the specs as YAML would
 * take half of each test's time.
 */
function policyFile(policy: KubeObject): string {
  if (policy.kind !== 'List') return JSON.stringify(policy);
  const stored = ({ spec }: KubeObject) =>
    `metadata:\n  annotations:\n    pod.boostport.com/vault-stored-policy: |\n      ${JSON.stringify(spec)}\n`;
  return policy.items.map(stored).join('---\n');
}

/**
 * Runs `kubernetes-vault inject --policy` in this process, with the manifest on its standard input.
 * @param run the command, if it is that of another version
 */
export async function inject(
  policy: object,
  manifest: object | string,
  options: Partial<InjectCommand> = {},
  run: typeof runInject = runInject,
) {
  const input = typeof manifest === 'string' ? manifest : JSON.stringify(manifest);
  const [stdout, stderr] = [[], []] as [string[], string[]];
  const code = await run(
    { policy: 'policy.json', filename: ['-'], ...options },
    {
      filesAt: (path) => [path],
      read: async (file) => (file === '-' ? input : policyFile(policy)),
      connect() {
        throw new Error('there is no cluster');
      },
      versionInKubeconfig: async () => undefined,
      currentNamespace: () => 'default',
      print: (text) => stdout.push(text),
      complain: (text) => stderr.push(text),
    },
  );
  return { code, stdout: stdout.join(''), stderr: stderr.join('') };
}

/** @throws Error if `inject` reports anything */
export async function injected(policy: object, object: object): Promise<KubeObject> {
  const { stdout, stderr } = await inject(policy, object, { agentAnnotations: true });
  if (stderr !== '') throw new Error(stderr);
  return parse(stdout);
}

/** The variables of a container that have a value in its spec. */
export function envOf({ env = [] }: KubeObject): Record<string, string> {
  const plain: KubeObject[] = env.filter((one: KubeObject) => 'value' in one);
  return Object.fromEntries(plain.map(({ name, value }) => [name, value]));
}

/**
 * Does what a kubelet does for the injected container, and returns its variables. The annotations are projected into
 * `folder`, and a sidecar's state gets a folder beside it.
 */
export function prepareInitContainer(
  { metadata, spec }: KubeObject,
  folder: string,
): Record<string, string> {
  const projected = spec.volumes.flatMap((volume: KubeObject) => volume.downwardAPI?.items ?? []);
  for (const { path } of projected) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), metadata.annotations[path] ?? '');
  }
  const env = envOf(spec.initContainers[0]);
  if ('STATE_PATH' in env) {
    env['STATE_PATH'] = `${folder}-state`;
    mkdirSync(env['STATE_PATH'], { recursive: true });
  }
  const about = { POD_NAME: metadata.name, POD_NAMESPACE: metadata.namespace };
  return 'ANNOTATIONS_PATH' in env ? { ...env, ...about, ANNOTATIONS_PATH: folder } : env;
}

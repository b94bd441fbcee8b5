/** Does the kubelet's part for a container's variables: their order, their sources, and `$(NAME)`. */
import { KUBELET_ENV_FILE } from '../../pod/secrets/plan/annotations.ts';
import type { PlannedFile } from '../../pod/secrets/plan/planned-file.ts';
import { envFileKey, type References } from '../../pod/secrets/plan/references.ts';
import { fields } from '../../shared/base/json.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import type { Container, EnvVar, StringMap } from '../../shared/wire/kubernetes.ts';
import { UNKNOWN } from '../common/admission/admit.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';
import type { RealSecret, RealSecrets } from './real-secrets.ts';
import { type Content, contentOf, isCiphertext, whyUnusable } from './unusable.ts';

/** A container, and everything from which its variables can come. */
export interface VariableSources {
  readonly container: Container;
  /** The plan of the whole pod. */
  readonly files: readonly PlannedFile[];
  /** The variables of our init container, which templates see. */
  readonly environment: Environment;
  /** The pod's fields among those variables, such as `POD_IP: status.podIP`. */
  readonly podFields: Readonly<Record<string, string>>;
  readonly references: References | undefined;
  /** Whether the container gets the variables of the annotations. */
  readonly isAnnotated: boolean;
  /** The objects of the input that are in the pod's namespace, or whose identity is encrypted. */
  readonly objects: readonly ManifestObject[];
  /** A Secret among the objects takes precedence over one of these, unless its values are unusable. */
  readonly realSecrets: RealSecrets;
}

type FromWriter = { readonly secret: RealSecret; readonly isOptional: boolean };

export type Variable = { readonly name: string } & (
  | { readonly kind: 'vault'; readonly file: PlannedFile; readonly isOptional: boolean }
  | ({ readonly kind: 'key'; readonly key: string } & FromWriter)
  /** A source of `envFrom`. Its name is the Secret's. */
  | ({ readonly kind: 'all-keys'; readonly prefix: string } & FromWriter)
  /** Only a `literal` can refer to earlier variables. */
  | { readonly kind: 'literal' | 'copied'; readonly value: string }
  | { readonly kind: 'unavailable'; readonly reason: string }
  /** The input has a value, but not the one that the pod would get. */
  | { readonly kind: 'unusable'; readonly reason: string; readonly isOptional: boolean }
);

/** Lists the variables in the order in which the kubelet sets them, so a later one replaces an earlier one. */
export function variablesOf(app: VariableSources, skip: readonly string[]): Variable[] {
  const own = app.container.env ?? [];
  const annotated = app.files
    .filter(({ path }) => app.isAnnotated && path === KUBELET_ENV_FILE)
    .flatMap(plannedVariables)
    .filter(({ path }) => !own.some(({ name }) => name === path))
    .map(
      (file): Variable => ({
        name: file.path,
        kind: 'vault',
        file,
        isOptional: file.source.kind === 'secret' && file.source.optional,
      }),
    );
  return [
    ...importedVariables(app, skip),
    ...annotated,
    ...own.flatMap((one) => fromEntry(one, app)),
  ];
}

function plannedVariables({ source }: PlannedFile): readonly PlannedFile[] {
  return source.kind === 'variables' ? source.variables : [];
}

function importedVariables(app: VariableSources, skip: readonly string[]): Variable[] {
  return (app.container.envFrom ?? []).flatMap(
    ({ configMapRef, secretRef, prefix }): Variable[] => {
      const { name = '', optional } = configMapRef ?? secretRef ?? {};
      if (skip.includes(name)) return [];
      const kind = configMapRef ? 'ConfigMap' : 'Secret';
      const data = dataOf(kind, name, app);
      const isUsable = data?.values().every((content) => 'value' in content);
      const secret = isUsable || configMapRef ? undefined : app.realSecrets.get(name);
      if (secret)
        return [
          { name, kind: 'all-keys', secret, prefix: String(prefix ?? ''), isOptional: !!optional },
        ];
      if (data === undefined && !optional)
        return [
          { name: String(name), kind: 'unavailable', reason: lacks(kind, 'of envFrom', app) },
        ];
      return [...(data ?? [])].map(([key, content]) =>
        copied(`${prefix ?? ''}${key}`, content, `the ${kind} ${name}`, !!optional),
      );
    },
  );
}

function copied(name: string, content: Content, source: string, isOptional: boolean): Variable {
  return 'value' in content
    ? { name, kind: 'copied', value: content.value }
    : { name, kind: 'unusable', reason: `the value in ${source} ${content.problem}`, isOptional };
}

function literal(name: string, value: string): Variable {
  const problem = whyUnusable(value);
  return problem === undefined
    ? { name, kind: 'literal', value }
    : { name, kind: 'unusable', reason: `the value ${problem}`, isOptional: false };
}

function fromEntry({ name: given, value, valueFrom }: EnvVar, app: VariableSources): Variable[] {
  const name = String(given);
  if (!valueFrom) return [literal(name, String(value ?? ''))];
  const { secretKeyRef, configMapKeyRef, fieldRef } = valueFrom;
  const reference = secretKeyRef ?? configMapKeyRef;
  if (!reference) return [fromPodField(name, fieldRef?.fieldPath, app)];
  const { name: source = '', key, optional } = reference;
  if (secretKeyRef && app.references?.env.some(({ secret }) => secret === source)) {
    return app.files
      .flatMap(plannedVariables)
      .filter(({ path }) => path === envFileKey({ secret: source, key }))
      .map((file) => ({ name, kind: 'vault', file, isOptional: optional === true }));
  }
  const kind = secretKeyRef ? 'Secret' : 'ConfigMap';
  const data = dataOf(kind, source, app);
  const found = data?.get(key);
  const secret = secretKeyRef && app.realSecrets.get(source);
  if (found && ('value' in found || !secret))
    return [copied(name, found, `the ${kind} ${source}`, !!optional)];
  if (secret) return [{ name, kind: 'key', secret, key: String(key), isOptional: !!optional }];
  const reason = data
    ? `the input does not contain the key ${key} of the ${kind} ${source}`
    : lacks(kind, source, app);
  return optional ? [] : [{ name, kind: 'unavailable', reason }];
}

function lacks(kind: string, which: string, { objects }: VariableSources): string {
  const writer = kind === 'Secret' ? ' or its writer' : '';
  // By default, SOPS encrypts every value in a file, even an object's name.
  const isHidden = objects.some(({ metadata }) => isCiphertext(String(metadata?.name)));
  return `the input does not contain the ${kind} ${which}${writer}${isHidden ? ', unless SOPS has encrypted its name' : ''}`;
}

function fromPodField(name: string, field: string | undefined, app: VariableSources): Variable {
  const [ours = ''] = Object.entries(app.podFields).find(([, path]) => path === field) ?? [];
  const value = app.environment[ours] ?? UNKNOWN;
  return value === UNKNOWN
    ? { name, kind: 'unavailable', reason: 'only a running pod has the value' }
    : { name, kind: 'copied', value };
}

function dataOf(
  kind: string,
  name: string,
  { objects }: VariableSources,
): Map<string, Content> | undefined {
  const object = objects.findLast((one) => one.kind === kind && one.metadata?.name === name);
  if (object === undefined) return undefined;
  const decode = (field: string, encoding: 'base64' | 'utf8') =>
    Object.entries(fields(object[field]) as StringMap).map(
      ([key, value]) => [key, contentOf(String(value ?? ''), encoding)] as const,
    );
  const data = decode('data', kind === 'Secret' ? 'base64' : 'utf8');
  return new Map([...data, ...decode('stringData', 'utf8')]);
}

/** As in Kubernetes, `$$` is a dollar sign, and a reference to an unknown variable stays as it is. */
export function expand(
  text: string,
  earlier: ReadonlyMap<string, string>,
  onUnknown?: (name: string) => void,
): string {
  return text.replace(/\$\$|\$\(([^)]*)\)/g, (whole, name?: string) => {
    if (name === undefined) return '$';
    if (!earlier.has(name)) onUnknown?.(name);
    return earlier.get(name) ?? whole;
  });
}

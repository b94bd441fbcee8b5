/** Does the kubelet's part for a container's variables: their order and their sources. */

import { KUBELET_ENV_FILE } from '../../pod/secrets/plan/annotations.ts';
import type { PlannedFile } from '../../pod/secrets/plan/planned-file.ts';
import { envFileKey, type References } from '../../pod/secrets/plan/references.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import type { Container, EnvVar } from '../../shared/wire/kubernetes.ts';
import { UNKNOWN } from '../common/admission/admit.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';
import { ObjectData } from './object-data.ts';
import type { RealSecret, RealSecrets } from './real-secrets.ts';
import { type Content, whyUnusable } from './unusable.ts';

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
  const ownNames = new Set(own.map(({ name }) => name));
  const data = new ObjectData(app.objects);
  const annotated = app.files
    .filter(({ path }) => app.isAnnotated && path === KUBELET_ENV_FILE)
    .flatMap(plannedVariables)
    .filter(({ path }) => !ownNames.has(path))
    .map(
      (file): Variable => ({
        name: file.path,
        kind: 'vault',
        file,
        isOptional: file.source.kind === 'secret' && file.source.optional,
      }),
    );
  return [
    ...importedVariables(app, data, skip),
    ...annotated,
    ...own.flatMap((one) => fromEntry(one, app, data)),
  ];
}

/** The names in a variable's `$(NAME)` references. */
export function referencesIn(variable: Variable): string[] {
  if (variable.kind !== 'literal') return [];
  return [...variable.value.matchAll(/\$\(([^()]*)\)/g)].map(([, name = '']) => name);
}

function plannedVariables({ source }: PlannedFile): readonly PlannedFile[] {
  return source.kind === 'variables' ? source.variables : [];
}

function importedVariables(
  app: VariableSources,
  objects: ObjectData,
  skip: readonly string[],
): Variable[] {
  return (app.container.envFrom ?? []).flatMap(
    ({ configMapRef, secretRef, prefix }): Variable[] => {
      const { name = '', optional } = configMapRef ?? secretRef ?? {};
      if (skip.includes(name)) return [];
      const kind = configMapRef ? 'ConfigMap' : 'Secret';
      const data = objects.contentsOf(kind, name);
      const isUsable = data?.values().every((content) => 'value' in content);
      const secret = isUsable || configMapRef ? undefined : app.realSecrets.get(name);
      if (secret)
        return [
          { name, kind: 'all-keys', secret, prefix: String(prefix ?? ''), isOptional: !!optional },
        ];
      if (data === undefined && !optional)
        return [
          { name: String(name), kind: 'unavailable', reason: objects.lacks(kind, 'of envFrom') },
        ];
      return [...(data ?? [])].map(([key, content]) =>
        copied(objects, `${prefix ?? ''}${key}`, content, `the ${kind} ${name}`, !!optional),
      );
    },
  );
}

function copied(
  objects: ObjectData,
  name: string,
  content: Content,
  source: string,
  isOptional: boolean,
): Variable {
  objects.countCopy(name, content);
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

function fromEntry(
  { name: given, value, valueFrom }: EnvVar,
  app: VariableSources,
  objects: ObjectData,
): Variable[] {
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
  const data = objects.contentsOf(kind, source);
  const found = data?.get(key);
  const secret = secretKeyRef && app.realSecrets.get(source);
  if (found && ('value' in found || !secret))
    return [copied(objects, name, found, `the ${kind} ${source}`, !!optional)];
  if (secret) return [{ name, kind: 'key', secret, key: String(key), isOptional: !!optional }];
  const reason = data
    ? `the input does not contain the key ${key} of the ${kind} ${source}`
    : objects.lacks(kind, source);
  return optional ? [] : [{ name, kind: 'unavailable', reason }];
}

function fromPodField(name: string, field: string | undefined, app: VariableSources): Variable {
  const [ours = ''] = Object.entries(app.podFields).find(([, path]) => path === field) ?? [];
  const value = app.environment[ours] ?? UNKNOWN;
  return value === UNKNOWN
    ? { name, kind: 'unavailable', reason: 'only a running pod has the value' }
    : { name, kind: 'copied', value };
}

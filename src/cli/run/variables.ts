/** Does the kubelet's part for a container's variables: their order, their sources, and `$(NAME)`. */
import { KUBELET_ENV_FILE } from '../../pod/secrets/plan/annotations.ts';
import type { PlannedFile } from '../../pod/secrets/plan/planned-file.ts';
import { envFileKey } from '../../pod/secrets/plan/references.ts';
import { fields } from '../../shared/base/json.ts';
import type { EnvVar, StringMap } from '../../shared/wire/kubernetes.ts';
import { UNKNOWN } from '../common/admission/admit.ts';
import type { App } from './choose.ts';

export type Variable = { readonly name: string } & (
  | { readonly kind: 'vault'; readonly file: PlannedFile; readonly isOptional: boolean }
  /** Only a `literal` can refer to earlier variables. */
  | { readonly kind: 'literal' | 'copied'; readonly value: string }
  | { readonly kind: 'unavailable'; readonly reason: string }
);

/** Lists the variables in the order in which the kubelet sets them, so a later one replaces an earlier one. */
export function variablesOf(app: App, skip: readonly string[]): Variable[] {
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

function importedVariables(app: App, skip: readonly string[]): Variable[] {
  return (app.container.envFrom ?? []).flatMap(
    ({ configMapRef, secretRef, prefix }): Variable[] => {
      const { name = '', optional } = configMapRef ?? secretRef ?? {};
      if (skip.includes(name)) return [];
      const kind = configMapRef ? 'ConfigMap' : 'Secret';
      const data = dataOf(kind, name, app);
      if (data === undefined && !optional)
        return [{ name, kind: 'unavailable', reason: `the input lacks this ${kind} of envFrom` }];
      return [...(data ?? [])].map(([key, value]) => ({
        name: `${prefix ?? ''}${key}`,
        kind: 'copied',
        value,
      }));
    },
  );
}

function fromEntry({ name: given, value, valueFrom }: EnvVar, app: App): Variable[] {
  const name = String(given);
  if (!valueFrom) return [{ name, kind: 'literal', value: String(value ?? '') }];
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
  const found = dataOf(kind, source, app)?.get(key);
  if (found !== undefined) return [{ name, kind: 'copied', value: found }];
  const reason = `the input lacks the key ${key} of the ${kind} ${source}`;
  return optional ? [] : [{ name, kind: 'unavailable', reason }];
}

function fromPodField(name: string, field: string | undefined, app: App): Variable {
  const [ours = ''] = Object.entries(app.podFields).find(([, path]) => path === field) ?? [];
  const value = app.environment[ours] ?? UNKNOWN;
  return value === UNKNOWN
    ? { name, kind: 'unavailable', reason: 'only a running pod has its value' }
    : { name, kind: 'copied', value };
}

function dataOf(kind: string, name: string, { objects }: App): Map<string, string> | undefined {
  const object = objects.findLast((one) => one.kind === kind && one.metadata?.name === name);
  if (object === undefined) return undefined;
  const decode = (field: string, encoding: BufferEncoding) =>
    Object.entries(fields(object[field]) as StringMap).map(
      ([key, value]) => [key, Buffer.from(String(value ?? ''), encoding).toString()] as const,
    );
  const data = decode('data', kind === 'Secret' ? 'base64' : 'utf8');
  return new Map([...data, ...decode('stringData', 'utf8')]);
}

/** As in Kubernetes, `$$` is a dollar sign, and a reference to an unknown variable stays as it is. */
export function expand(text: string, earlier: ReadonlyMap<string, string>): string {
  return text.replace(/\$\$|\$\(([^)]*)\)/g, (whole, name?: string) =>
    name === undefined ? '$' : (earlier.get(name) ?? whole),
  );
}

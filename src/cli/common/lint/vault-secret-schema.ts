/** Finds what the API server would reject in a VaultSecret. The schema itself is in tools/chart/vault-secret-crd.ts. */
import { fields, isPresent, text } from '../../../shared/base/json.ts';
import { nearestName } from '../../../shared/base/nearest-name.ts';
import { type EntrySpec, VAULT_SECRET } from '../../../shared/wire/vault-secret.ts';
import { shapeProblems } from '../access/options/secret-rules.ts';
import { isMapping, type ManifestObject } from '../manifests/shapes.ts';
import type { Step } from '../manifests/yaml/lines.ts';
import { secretNameOf } from '../model/vault-secrets.ts';

export interface FieldProblem {
  readonly steps: readonly Step[];
  readonly message: string;
}

type Check = (value: unknown, steps: readonly Step[]) => FieldProblem[];

function problemAt(steps: readonly Step[], problem: string): FieldProblem[] {
  return [{ steps, message: `${steps.join('.')} ${problem}` }];
}

const aString: Check = (value, steps) =>
  typeof value === 'string' ? [] : problemAt(steps, 'must be a string: put its value in quotes');

const strings: Check = (value, steps) =>
  isMapping(value)
    ? Object.entries(withoutNulls(value)).flatMap(([key, one]) => aString(one, [...steps, key]))
    : problemAt(steps, 'must be a mapping, such as { NAME: VALUE }');

/** Adds to a check that the value isn't empty. */
function filled(check: Check): Check {
  return (value, steps) =>
    ['""', '[]', '{}'].includes(JSON.stringify(withoutNulls(value)))
      ? problemAt(steps, 'is empty: fill it in, or remove it')
      : check(value, steps);
}

function oneOf(...allowed: readonly (string | boolean)[]): Check {
  return (value, steps) =>
    allowed.some((one) => one === value)
      ? []
      : problemAt(steps, `must be ${allowed.map((one) => JSON.stringify(one)).join(' or ')}`);
}

const CHECKS: Readonly<Record<keyof EntrySpec, Check>> = {
  from: filled((value, steps) =>
    Array.isArray(value)
      ? value.flatMap((one, index) => aString(one, [...steps, index]))
      : aString(value, steps),
  ),
  keys: filled(strings),
  binaryKeys: filled(strings),
  constants: filled(strings),
  name: filled(aString),
  type: filled(aString),
  labels: strings,
  annotations: strings,
  valuesLike: oneOf('vault-secrets-operator'),
  takeOver: oneOf(true, false, 'if-equal'),
};

export const SPEC_FIELDS: readonly string[] = Object.keys(CHECKS);

/** What to write instead of a field that is not among the known ones. */
export function adviceOnField(name: string, known: readonly string[]): string {
  if (name === 'namespaces')
    return 'a VaultSecret writes only to its own namespace. Create one in each namespace, or ask your platform team to add the entry to secrets in access.yaml';
  const nearest = nearestName(name, known);
  return nearest ? `the nearest name is ${nearest}` : `use ${known.join(', ')}`;
}

/** The API server drops a field whose value is null. */
function withoutNulls<T>(value: T): T {
  if (!isMapping(value)) return value;
  const given = Object.entries(value).filter(([, one]) => isPresent(one));
  return Object.fromEntries(given.map(([key, one]) => [key, withoutNulls(one)])) as T;
}

/** Returns the spec as the writer would get it, or else the problems. */
export function parseVaultSecret(object: ManifestObject): EntrySpec | FieldProblem[] {
  const spec = withoutNulls(fields(object['spec']));
  const problems = [
    ...(['apiVersion', 'kind'] as const).flatMap((key) =>
      oneOf(VAULT_SECRET[key])(object[key], [key]),
    ),
    ...(text(object.metadata?.name ?? object.metadata?.generateName)
      ? []
      : problemAt(['metadata', 'name'], 'is missing: give the object a name')),
    ...SPEC_FIELDS.filter((key) => key in object).flatMap((key) =>
      problemAt([key], 'is outside spec: move it there'),
    ),
    ...Object.entries(spec).flatMap(([key, value]) =>
      Object.hasOwn(CHECKS, key)
        ? CHECKS[key as keyof EntrySpec](value, ['spec', key])
        : problemAt(['spec', key], `is unknown: ${adviceOnField(key, SPEC_FIELDS)}`),
    ),
  ];
  if (problems.length === 0) problems.push(...problemsInValues(object, spec));
  return problems.length > 0 ? problems : spec;
}

function problemsInValues(object: ManifestObject, { name, ...spec }: EntrySpec): FieldProblem[] {
  if (!(spec.from || spec.keys || spec.binaryKeys || spec.constants))
    return problemAt(['spec'], 'has no source: add from: ./NAME, or keys');
  const ofName = [name === undefined ? 'metadata' : 'spec', 'name'];
  const problems = shapeProblems(secretNameOf(object) || 'generated', spec, []);
  return [...problems].flatMap(({ path, message, remedy }) =>
    problemAt(path.length === 0 ? ofName : ['spec', ...path], `${message}: ${remedy}`),
  );
}

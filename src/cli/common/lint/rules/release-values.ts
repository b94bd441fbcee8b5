/** Checks the syntax of the lines in the Helm values of a GitOps object, whose chart is not part of the input. */
import { parse } from 'yaml';
import { parseAnnotation } from '../../../../pod/secrets/plan/annotations.ts';
import { fields, text } from '../../../../shared/base/json.ts';
import { ANNOTATION_PREFIX } from '../../../../shared/wire/annotations.ts';
import { originOf } from '../../manifests/origins.ts';
import type { ManifestObject } from '../../manifests/shapes.ts';
import type { Step } from '../../manifests/yaml/lines.ts';
import { type Place, placesIn } from '../../references/places.ts';
import { type Finding, mistake, unchecked } from '../finding.ts';
import { withOwnExample } from './rule.ts';

/** The kinds of Flux, Argo CD and k3s. In other kinds, such as a policy, an annotation's value can be a pattern. */
const RELEASE_KINDS = ['HelmRelease', 'Application', 'ApplicationSet', 'HelmChart'];
const NAMES = ['vault-env', 'vault-secrets', 'vault-as-secret'] as const;

interface Release {
  /** The mapping that can have values. */
  readonly settings: unknown;
  readonly steps: readonly Step[];
}

/** `path` and `key` start at the chart's values, and `steps` at the object. */
interface Value extends Pick<Place, 'path' | 'key' | 'value' | 'steps'> {
  /** Whether all values are one string of YAML. A finding then points to that string. */
  readonly isEmbedded?: boolean;
}

export function linesInValues(object: ManifestObject): Finding[] {
  if (!RELEASE_KINDS.includes(text(object.kind) ?? '')) return [];
  const values = releasesIn(object).flatMap(valuesOf);
  return values.flatMap(({ path, value, steps, isEmbedded }) => {
    const name = NAMES.find((one) => path.endsWith(`.${ANNOTATION_PREFIX}${one}`));
    if (name === undefined) return [];
    const where = `the annotation ${name} in the value ${path.slice(0, path.lastIndexOf(ANNOTATION_PREFIX) - 1)}`;
    const problems = problemsIn(name, value);
    if (problems.length === 0)
      return unchecked(
        `${where} was checked only for syntax; lines with templates or placeholders are skipped`,
      );
    // The messages number the lines from the first one that isn't blank.
    const blankLines = value.split('\n').findIndex((line) => line.trim() !== '');
    return problems.map((problem) => {
      const line = isEmbedded ? undefined : blankLines + Number(/\d+/.exec(problem));
      return mistake(
        'invalid-line',
        withOwnExample(`${where}, ${problem}`, '.'),
        originOf(object, steps, line),
      );
    });
  });
}

/** An Application has a release for each source. */
function releasesIn(object: ManifestObject): Release[] {
  const steps = object.kind === 'ApplicationSet' ? ['spec', 'template', 'spec'] : ['spec'];
  const spec = steps.reduce((outer, key) => fields(outer[key]), fields(object));
  const { source, sources } = spec;
  const inSource = (one: unknown, ...inner: Step[]) => ({
    settings: fields(one)['helm'],
    steps: [...steps, ...inner, 'helm'],
  });
  if (Array.isArray(sources) && sources.length > 0)
    return sources.map((one, index) => inSource(one, 'sources', index));
  return [source ? inSource(source, 'source') : { settings: spec, steps }];
}

/** Leaves out the values that have no effect: those that are overridden, and those of a disabled component. */
function valuesOf({ settings, steps }: Release): Value[] {
  const given = fields(settings);
  const field = ['valuesObject', 'values'].find((one) => given[one]) ?? 'valuesContent';
  const isEmbedded = typeof given[field] === 'string';
  const written = placesIn(parsed(given[field]), (_, step) =>
    String(step).startsWith(ANNOTATION_PREFIX),
  )
    .filter(({ parents }) => parents.every((one) => fields(one)['enabled'] !== false))
    .map((one) => ({ ...one, steps: [...steps, field, ...one.steps], isEmbedded }));
  const overrides = [given['parameters']].flat().map((one: unknown, index) => {
    const key = text(fields(one)['name']) ?? '';
    const value = text(fields(one)['value']) ?? '';
    return {
      key,
      path: key.replaceAll('\\', ''),
      value,
      steps: [...steps, 'parameters', index, 'value'],
    };
  });
  return [...new Map([...written, ...overrides].map((one) => [one.key, one])).values()];
}

function parsed(values: unknown): unknown {
  if (typeof values !== 'string') return values;
  try {
    return parse(values, { logLevel: 'error', merge: true, uniqueKeys: false });
  } catch {
    // In an ApplicationSet, the text may be valid YAML only after its template is rendered.
    return undefined;
  }
}

/** A template action or a substitution, which can span lines. `{{-` and `-}}` also join the adjacent line. */
const EXPRESSION = /(?:(?<!\s)\s+(?=\{\{-))?\{\{.*?(?:-\}\}\s*|\}\}|$)|\$\{[^}]*/gs;
/** Signs of any tool's placeholder, or of an escape for Helm's --set. */
const MAY_CHANGE = /[$<{\\]|[%@]\w+[%@]|(?<![A-Za-z\d])__\w+__/;

/** Skips each line that Flux, Argo CD or the chart's `tpl` may still change. The others keep their numbers. */
function problemsIn(name: (typeof NAMES)[number], annotation: string): readonly string[] {
  const lines = annotation
    .trimStart()
    .replace(/\$\((POD_\w+|HOST_IP)\)/g, '$1')
    .replace(EXPRESSION, (expression) => expression.replace(/^/gm, '{'))
    .split('\n')
    .map((line) => (MAY_CHANGE.test(line) ? '' : line));
  const { problems } = parseAnnotation(name, lines.join('\n'), {});
  // The branches of a condition can define the same name.
  const hasBranches = /\{[{%]-?\s*(if|else|with|range)\b/.test(annotation);
  return problems.filter((one) => !(hasBranches && /is a duplicate|there are more than/.test(one)));
}

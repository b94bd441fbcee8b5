/** Checks what can be checked without a pod: in values, in patches, and in templates that weren't rendered. */
import { parseAnnotation } from '../../../../pod/secrets/plan/annotations.ts';
import { isObject, text } from '../../../../shared/base/json.ts';
import { PLACEHOLDER } from '../../../../shared/base/placeholder.ts';
import {
  ALL_ANNOTATIONS,
  ANNOTATION_PREFIX,
  AUTHORS_ANNOTATIONS,
  annotationsAskingFor,
  FORMATS,
} from '../../../../shared/wire/annotations.ts';
import { FROM_VAULT_PREFIX } from '../../../../shared/wire/from-vault.ts';
import { admit } from '../../admission/admit.ts';
import { DEFAULT_LAYOUT } from '../../model/target.ts';
import { workloadsIn } from '../../model/workloads.ts';
import { NEARLY_PREFIX, namesSecret } from '../../references/places.ts';
import { type Finding, mistake, note, unchecked } from '../finding.ts';
import { notAString, unknownAnnotation } from '../rules/annotations.ts';
import { withOwnExample } from '../rules/rule.ts';
import type { Node } from './nodes.ts';
import { MAY_CHANGE } from './placeholders.ts';
import { entriesIn } from './writer-values.ts';

const WITH_LINES = ['vault-env', 'vault-secrets', 'vault-as-secret'] as const;
const KNOWN = ALL_ANNOTATIONS.map(({ name }) => ANNOTATION_PREFIX + name);
const REQUESTS = annotationsAskingFor('login', 'secrets', 'references');

/** A value that an overlay or another values file replaces, such as CHANGEME, or a policy's pattern, such as `?*`. */
const STAND_IN = /^\s*([A-Z_]*|[?*]+)\s*$/;

const keyOf = ({ path }: Node): string => String(path.at(-1) ?? '');

/**
 * Returns at least a note for everything that requests secrets.
 * @param isForWriter whether a release of the chart vault-secrets takes its values from these nodes
 */
export function checkSyntax(nodes: readonly Node[], isForWriter: boolean): Finding[] {
  const isServed = nodes.some((node) => REQUESTS.includes(keyOf(node)));
  return nodes.flatMap((node) =>
    [
      ...invalidYamlIn(node),
      ...annotationIn(node, isServed),
      ...referenceIn(node),
      ...entriesIn(node, isForWriter),
    ].map((one): Finding => {
      // Another values file may enable the component.
      const isDoubtful = node.isDisabled && one.severity === 'mistake';
      const severity = isDoubtful ? 'warning' : one.severity;
      return { ...one, severity, origin: one.origin ?? node.originAt() };
    }),
  );
}

function invalidYamlIn(node: Node): Finding[] {
  if (node.invalidYaml === undefined) return [];
  const { problem } = node.invalidYaml;
  const line = Number(/ on line (\d+)/.exec(problem)?.[1]) || undefined;
  const message = problem.replace('the text', `the text in ${node.path.join('.') || 'the values'}`);
  return [mistake('invalid-yaml', message, node.originAt([], line))];
}

function annotationIn(node: Node, isServed: boolean): Finding[] {
  const { value, path } = node;
  const key = keyOf(node);
  const parent = String(path.at(-2) ?? '');
  const isAnnotation = /annotations$/i.test(parent);
  if (!(key.startsWith(ANNOTATION_PREFIX) || (isAnnotation && /v[aul]+t/i.test(key)))) return [];
  const name = key.slice(ANNOTATION_PREFIX.length);
  const where = `the annotation ${name}${parent && ` in ${path.slice(0, -1).join('.')}`}`;
  if (path.includes('pattern')) return [];
  if (/labels$|selector/i.test(parent)) {
    const hasLines = WITH_LINES.some((one) => one === name) && text(value)?.includes('=');
    return hasLines
      ? [mistake('misplaced-annotation', `${where} is a label: move it to the pod's annotations`)]
      : [];
  }
  // Without quotes, YAML takes a template's action for a mapping, whose values are null.
  const isCollection =
    (isObject(value) || Array.isArray(value)) &&
    Object.values(value).every((one) => typeof one === 'string');
  if (isCollection) return isAnnotation && KNOWN.includes(key) ? [notAString(key, value)] : [];
  if (value === null || value === undefined) return [];
  const written = typeof value === 'string' ? value : JSON.stringify(value);
  if (!KNOWN.includes(key)) return unknownKey(key, written, isServed);

  const errors = STAND_IN.test(written)
    ? []
    : [...invalidLines(node, name, written, where), ...invalidFormat(name, written, where)];
  if (errors.length > 0) return errors;
  if (typeof value === 'boolean' || typeof value === 'number')
    return [
      note(
        `${where} must reach the pod as a string: put its value in quotes, unless the chart does`,
      ),
    ];
  return [unchecked(`${where} was checked only for syntax`)];
}

/** The policy decides which keys are meant for us, and suggests the nearest name. */
function unknownKey(key: string, value: string, isServed: boolean): Finding[] {
  if (MAY_CHANGE.test(key)) return [];
  const pod = {
    kind: 'Pod',
    metadata: { annotations: { [key]: value } },
    spec: { containers: [] },
  };
  return workloadsIn(pod, () => 'default')
    .flatMap((workload) => admit(workload, DEFAULT_LAYOUT).warnings.unknownAnnotations)
    .map((message) => unknownAnnotation(message, { [key]: value }, isServed));
}

function invalidFormat(name: string, value: string, where: string): Finding[] {
  const format = AUTHORS_ANNOTATIONS.find((one) => one.name === name)?.format;
  const trimmed = value.trim();
  if (
    format === undefined ||
    trimmed === '' ||
    PLACEHOLDER.test(trimmed) ||
    MAY_CHANGE.test(trimmed)
  )
    return [];
  const { pattern, text: rule } = FORMATS[format];
  return pattern.test(trimmed) ? [] : [mistake('invalid-annotation', `${where} must be ${rule}`)];
}

function invalidLines(node: Node, name: string, value: string, where: string): Finding[] {
  const syntax = WITH_LINES.find((one) => one === name);
  // The messages number the lines from the first one that isn't blank.
  const blankLines = value.split('\n').findIndex((line) => line.trim() !== '');
  // A single word is no attempt at a line, but a stand-in such as set-by-overlay.
  return (syntax && /[^\w-]/.test(value.trim()) ? problemsIn(syntax, value) : []).map((problem) =>
    mistake(
      'invalid-line',
      withOwnExample(`${where}, ${problem}`, '.'),
      node.originAt([], blankLines + Number(/\d+/.exec(problem))),
    ),
  );
}

/** A template action or a substitution, which can span lines. `{{-` and `-}}` also join the adjacent line. */
const EXPRESSION = /(?:(?<!\s)\s+(?=\{\{-))?\{\{.*?(?:-\}\}\s*|\}\}|$)|\$\{[^}]*/gs;

/** Skips each line that another tool may still change. The others keep their numbers. */
function problemsIn(name: (typeof WITH_LINES)[number], annotation: string): readonly string[] {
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

/** Only the chart knows whether a virtual Secret works in this place. But a name that no Secret can have never does. */
function referenceIn(node: Node): Finding[] {
  const { value, path } = node;
  if (typeof value !== 'string') return [];
  const isName = /^[a-z0-9.-]*[a-z0-9]$/.test(value);
  if (!isName && NEARLY_PREFIX.test(value) && namesSecret({ path: path.join('.') }))
    return [
      mistake(
        'invalid-reference',
        `${value} in ${path.join('.')} is not a valid name: begin it with ${FROM_VAULT_PREFIX}, and use only a-z, 0-9, dots and hyphens`,
      ),
    ];
  return value.startsWith(FROM_VAULT_PREFIX) && (isName || MAY_CHANGE.test(value))
    ? [unchecked(`the use of ${value} in ${path.join('.')} was not checked`)]
    : [];
}

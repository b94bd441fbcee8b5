/** Checks what can be checked without a pod: in values, in patches, and in templates that weren't rendered. */
import { parseAnnotation } from '../../../../pod/secrets/plan/annotations.ts';
import { parseTemplate, TemplateError } from '../../../../pod/secrets/template/template.ts';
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
import { notAString, typoFindings, unusablePort } from '../rules/annotations.ts';
import { withOwnExample } from '../rules/rule.ts';
import { keyOf, type Node } from './nodes.ts';
import { finalLinesOf, MAY_CHANGE } from './placeholders.ts';
import { entriesIn } from './writer-values.ts';

const WITH_LINES = ['vault-env', 'vault-secrets', 'vault-as-secret'] as const;
const KNOWN = ALL_ANNOTATIONS.map(({ name }) => ANNOTATION_PREFIX + name);
const REQUESTS = annotationsAskingFor('login', 'secrets', 'references');

/** A value that an overlay or another values file replaces, such as CHANGEME, or a policy's pattern, such as `?*`. */
const STAND_IN = /^([A-Z_]*|[?*]+)$/;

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
  const { message, line } = node.invalidYaml.error;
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

  const errors = STAND_IN.test(written.trim())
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
  return workloadsIn(pod, () => 'default').flatMap((workload) =>
    typoFindings(admit(workload, DEFAULT_LAYOUT).warnings, { [key]: value }, isServed),
  );
}

function invalidFormat(name: string, value: string, where: string): Finding[] {
  if (name === 'vault-init-port') return unusablePort(value);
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
  // A single word is no attempt at a line, but a stand-in such as set-by-overlay.
  if (syntax === undefined || !/[^\w-]/.test(value.trim())) return [];
  // The messages number the lines from the first one that isn't blank.
  const blankLines = value.split('\n').findIndex((line) => line.trim() !== '');
  const located = (finding: string, problem: string, line = 0): Finding =>
    mistake(
      finding,
      withOwnExample(`${where}, ${problem}`, '.'),
      node.originAt([], blankLines + line),
    );
  const lines = finalLinesOf(value.trimStart());
  // The branches of a condition can define the same name.
  const hasBranches = /\{[{%]-?\s*(if|else|with|range)\b/.test(value);
  return [
    ...parseAnnotation(syntax, lines.join('\n'), {})
      .problems.filter(({ isConflict }) => !(hasBranches && isConflict))
      .map(({ problem, line }) => located('invalid-line', problem, line)),
    ...lines.flatMap((line, index) =>
      templateProblemsIn(syntax, line).map((problem) =>
        located('invalid-template', `line ${index + 1}: in its template, ${problem}`, index + 1),
      ),
    ),
  ];
}

function templateProblemsIn(name: (typeof WITH_LINES)[number], line: string): string[] {
  if (!line.includes('{{')) return [];
  return parseAnnotation(name, line, {}).files.flatMap(({ source }) => {
    try {
      if (source.kind === 'template') parseTemplate(source.text);
      return [];
    } catch (error) {
      if (error instanceof TemplateError) return error.inLine;
      throw error;
    }
  });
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

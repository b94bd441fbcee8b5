/** Says why an app may work in spite of a finding. The report applies this to all findings, including those from Vault. */
import { functions } from '../../../pod/secrets/template/functions.ts';
import { fields, text } from '../../../shared/base/json.ts';
import { PLACEHOLDER } from '../../../shared/base/placeholder.ts';
import type { Environment } from '../../../shared/base/user-text.ts';
import { ANNOTATION_PREFIX } from '../../../shared/wire/annotations.ts';
import { LIST_KEY } from '../../../writer/list.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { annotationsOf } from '../model/workloads.ts';
import { isTestHook } from '../references/mentions.ts';
import { placesIn } from '../references/places.ts';
import { type Finding, unchecked, warning } from './finding.ts';
import { PATH_IN_TEMPLATE } from './rules/lines.ts';
import {
  configMapOf,
  isFromCluster,
  type LocatedPod,
  linesOf,
  settingsOf,
  templatesOf,
} from './rules/rule.ts';

export interface Excuse {
  readonly reason: string;
  /** With a placeholder, the pod will differ from the input, so it gets the warning even if nothing was found. */
  readonly name: 'placeholder' | 'test-hook';
  covers(name: string): boolean;
}

/** Turns each finding that has an excuse into a note. The excuse is a warning, because the finding may still be true. */
export function excused(findings: readonly Finding[], excuses: readonly Excuse[]): Finding[] {
  const excuseFor = ({ name }: Finding) => excuses.find((one) => name && one.covers(name));
  const used = findings.map(excuseFor);
  const reasons = excuses.flatMap((one) => {
    if (used.includes(one))
      return warning(one.name, `the app may work in spite of the notes, because ${one.reason}`);
    return one.name === 'placeholder' ? warning(one.name, one.reason) : [];
  });
  return [
    ...findings.filter((one) => !excuseFor(one)),
    ...findings.filter(excuseFor).map(({ message, origin }) => ({ ...unchecked(message), origin })),
    ...reasons,
  ];
}

/** These findings hold whatever a placeholder stands for. */
const INDEPENDENT = [
  'not-a-string',
  'misplaced-annotation',
  'injector-annotations',
  'helm-expression',
  'helm-escape',
  'comment-in-value',
  'pod-variable',
  'duplicate-key',
  'yaml-comment',
  'missing-configmap',
  'late-configmap',
  'unserved-namespace',
  'network-policy',
  'shadowed-variable',
  'mounted-template',
  'expiring-variable',
  'missing-writer',
  'size-limit',
];
/** A placeholder in a setting says nothing about the lines. */
const ABOUT_SETTINGS = ['invalid-annotation', 'ignored-annotation', 'not-checked'];

export function excusesFor(pod: LocatedPod, environment: Environment): Excuse[] {
  const excuses: Excuse[] = [];
  const add = (reason: string, covers = (name: string) => !INDEPENDENT.includes(name)) =>
    excuses.push({ reason, covers, name: 'placeholder' });
  if (isTestHook(pod.original))
    excuses.push({ reason: 'this is a test hook', covers: () => true, name: 'test-hook' });

  const lines = linesOf(pod).map(({ content }) => content);
  const others = otherTexts(pod, environment);
  const templates = templatesOf(pod).map(({ content }) => actionsIn(content));
  const placeholder = [
    ...lines.map(placeholderInLine),
    ...templatesOf(pod).flatMap(({ content }) => content.split('\n').map(bareNameIn)),
    ...[...templates, others].map(placeholderIn),
  ].find(Boolean);
  // No tool fills in what the cluster has stored already.
  const isFinal = isFromCluster(pod.original);
  if (placeholder && !isFinal) add(`another tool may still fill in the placeholder ${placeholder}`);

  const [oddPart] = pod.setAside.problems;
  if (oddPart) add(`another tool may still fill in a placeholder where ${oddPart}`);

  const setting = settingsOf(pod).find(({ content }) => PLACEHOLDER.test(content));
  if (setting && !isFinal)
    add(`another tool may still fill in a placeholder in ${setting.where}`, (name) =>
      ABOUT_SETTINGS.includes(name),
    );

  const variables = [...lines, others].join('\n').match(/(?<=\$\()[\w.-]+(?=\))/g);
  const unknown = variables?.find((name) => !(name in environment));
  if (unknown) add(`your installation may set ${unknown}: if so, add --env ${unknown}=VALUE`);
  return excuses;
}

/** The constants and the text around a template's actions are the app's own. */
export function excusesForEntry({ metadata, spec }: ManifestObject): Excuse[] {
  const { constants: _, labels: _labels, annotations: _annotations, ...checked } = fields(spec);
  const placeholder = placesIn([metadata?.name, checked])
    .map(({ value }) => value)
    .flatMap((one) =>
      one.includes('{{')
        ? [...one.split('\n').map(bareNameIn), placeholderIn(actionsIn(one))]
        : placeholderIn(one),
    )
    .find(Boolean);
  if (!placeholder) return [];
  const reason = `another tool may still fill in the placeholder ${placeholder}`;
  return [{ name: 'placeholder', reason, covers: (name) => !INDEPENDENT.includes(name) }];
}

/** The annotations' keys, a writer's entries and the references to virtual Secrets. */
function otherTexts(written: LocatedPod, environment: Environment): string {
  const { pod } = written;
  const references = environment['SECRET_REFERENCES'];
  return JSON.stringify([
    Object.keys(annotationsOf(pod)).filter((key) => key.startsWith(ANNOTATION_PREFIX)),
    text(configMapOf(written)?.data?.[LIST_KEY]),
    references,
    references && pod.spec?.volumes?.map((one) => one.secret ?? one.projected),
  ]);
}

/** `${NAME}`, `#{NAME}`, `$NAME`, `__NAME__`, `%NAME%`, `@NAME@` and `<NAME>`. In `A__B__C`, .NET nests its settings. */
const PLACEHOLDER_IN_CODE =
  /[$#]\{\w+\}?|\$[A-Z][A-Z\d_]+\b|(?<![A-Za-z\d])__[A-Z][A-Z\d_]*__|[%@<][A-Z][A-Z\d_]{2,}[%@>]/g;

function placeholderIn(code: string): string | undefined {
  const declared = code.match(/\$\w+(?=\s*(?:,\s*\$\w+\s*)?:=)/g);
  return code.match(PLACEHOLDER_IN_CODE)?.find((one) => !declared?.includes(one));
}

/** The text around a template's actions is the app's own, and `${HOME}` there causes no finding. */
function actionsIn(template: string): string {
  return template.match(/\{\{.*?(?:\}\}|$)/gs)?.join('') ?? '';
}

/** Jinja's `{{ stage }}`, `{{ app.stage }}` and `{{ stage | lower }}`. */
const BARE_NAME = /\{\{\s*([A-Za-z_]\w*)(?:\.[\w.]+)?\s*(?:\|[^{}]*)?\}\}/g;
const KEYWORD = /^(if|else|end|with|range|break|continue|true|false|nil|secret|pkiCert)$/;

function bareNameIn(line: string): string | undefined {
  // In a line that reads a secret, an unknown name is a typo, unless it is part of the path.
  return [...(line.match(PATH_IN_TEMPLATE)?.join() ?? line).matchAll(BARE_NAME)].find(
    ([, name = '']) => !(KEYWORD.test(name) || functions.has(name)),
  )?.[0];
}

function placeholderInLine(line: string): string | undefined {
  const code = line.match(PATH_IN_TEMPLATE) ? `${line.split('=', 1)[0]} ${actionsIn(line)}` : line;
  return bareNameIn(line) ?? placeholderIn(code);
}

/** The rules for lines and templates that may be valid, but don't do what their author meant. */

import { join } from 'node:path/posix';
import { ANNOTATED_FOLDER } from '../../../../pod/secrets/plan/annotations.ts';
import { overlap } from '../../../../pod/secrets/plan/grammar.ts';
import { secretsRequestedBy } from '../../../../pod/secrets/plan/plan.ts';
import type { PlannedFile } from '../../../../pod/secrets/plan/planned-file.ts';
import { isEscapedForHelm, STILL_ESCAPED } from '../../../../pod/secrets/template/helm-escape.ts';
import { text } from '../../../../shared/base/json.ts';
import { PLACEHOLDER } from '../../../../shared/base/placeholder.ts';
import { allContainers } from '../../../../shared/kube/containers.ts';
import {
  hasWildcard,
  REMOVE_FIELD_WILDCARD,
  REMOVE_PATH_WILDCARD,
} from '../../../../shared/wire/mistakes.ts';
import { findTemplateError } from '../../model/template-check.ts';
import { type Finding, mistake, warning } from '../finding.ts';
import {
  configMapOf,
  type LocatedPod,
  linesOf,
  type Plan,
  type PlannedPod,
  settingsOf,
  sourcesOf,
  templatesOf,
} from './rule.ts';

const HELM_EXPRESSION =
  /\{\{(?=[^{}]*(?<![\w)])\.(?:Release|Values|Chart|Capabilities|Files)\.|-?\s*(?:include|tpl) )[^{}]*\}\}/;
export const PATH_IN_TEMPLATE = /\b(?:secret|pkiCert) +"[^"]*"/g;

function helmExpressionIn(template: string): string | undefined {
  const expression = HELM_EXPRESSION.exec(template)?.[0];
  if (expression === undefined) return undefined;
  // A template that works may print such an expression, or read a field that is named Values.
  const isInPath = template.match(PATH_IN_TEMPLATE)?.some((path) => HELM_EXPRESSION.test(path));
  return isInPath || findTemplateError(template) ? expression : undefined;
}

export function helmExpressions(pod: LocatedPod & Pick<Plan, 'entries'>): Finding[] {
  return [...linesOf(pod), ...settingsOf(pod), ...templatesOf(pod), ...sourcesOf(pod)].flatMap(
    ({ where, content, origin }) => {
      const expression = helmExpressionIn(content);
      if (expression === undefined) return [];
      return mistake(
        'helm-expression',
        `${where} has ${expression}, which Helm has not evaluated: write the value itself. For the namespace's folder, begin the path with ./`,
        origin(),
      );
    },
  );
}

export function helmEscapes(pod: LocatedPod & Pick<Plan, 'entries'>): Finding[] {
  return [...linesOf(pod), ...templatesOf(pod), ...sourcesOf(pod)]
    .filter(({ content }) => isEscapedForHelm(content))
    .map(({ where, origin }) => mistake('helm-escape', `${where} ${STILL_ESCAPED}`, origin()));
}

export function trailingComments(pod: PlannedPod): Finding[] {
  return linesOf(pod)
    .filter(({ content }) => /\}\}(?=[^{}]*$)[^{}]*\s#/.test(content))
    .map(({ where, origin }) =>
      warning(
        'comment-in-value',
        `${where} ends with a comment, which becomes part of the value: give the comment its own line`,
        origin(),
      ),
    );
}

/** Matches `${NAME}`, `$(NAME)` and `$NAME`. */
const VARIABLE = /\$[{(]?([A-Z][A-Z\d_]*)\b[})]?/g;

export function misspeltVariables(pod: PlannedPod): Finding[] {
  const { podFields } = pod.policy;
  return linesOf(pod).flatMap(({ where, content, origin }) =>
    [...content.matchAll(VARIABLE)].flatMap(([written, name = '']) => {
      const isExpanded = written.startsWith('$(');
      const isDefined = isExpanded
        ? name in pod.inputs.environment
        : content.includes(`$${name} :=`);
      const meant = isExpanded ? `POD_${name}` : name;
      if (isDefined || !(meant in podFields)) return [];
      return warning(
        'pod-variable',
        `${where} has ${written}, which the pod doesn't fill in: write $(${meant})`,
        origin(),
      );
    }),
  );
}

/** This is only a warning, because a secret or a field can have a `*` in its name. */
export function wildcards({ files, locate }: Pick<PlannedPod, 'files' | 'locate'>): Finding[] {
  return files.flatMap((file) => {
    const { path, source, reference } = file;
    if (source.kind === 'variables') return wildcards({ files: source.variables, locate });
    if (source.kind === 'volume') return wildcards({ files: source.files, locate });
    const paths = secretsRequestedBy(file).map(({ request }) => request.path);
    const fields = source.kind === 'secret' ? (source.only ?? [source.field ?? '']) : [];
    const report = (what: string, remedy: string) =>
      warning(
        'wildcard',
        `${reference?.name ?? path} requests ${what}, but wildcards aren't supported: ${remedy}`,
        locate.output(path),
      );
    return [
      ...paths.filter(hasWildcard).map((one) => report(one, REMOVE_PATH_WILDCARD)),
      ...fields.filter(hasWildcard).map((one) => report(`the field ${one}`, REMOVE_FIELD_WILDCARD)),
    ];
  });
}

/** Such an error may be in a branch that never runs. */
export function templateErrors({ files, locate }: Pick<PlannedPod, 'files' | 'locate'>): Finding[] {
  return files.flatMap(({ path, source }) => {
    if (source.kind === 'variables') return templateErrors({ files: source.variables, locate });
    if (source.kind === 'volume') return templateErrors({ files: source.files, locate });
    if (source.kind !== 'template' || helmExpressionIn(source.template.source)) return [];
    const error = findTemplateError(source.template.source);
    return error
      ? warning(
          'template-error',
          `the template for ${path} fails if it reaches ${error.message}`,
          locate.output(path, error.line),
        )
      : [];
  });
}

const OUR_VOLUME = '/kubernetes-vault';

/** Each path begins with the name of its volume. */
function deliveredPaths({ path, source }: PlannedFile): string[] {
  if (source.kind === 'volume') return source.files.flatMap(deliveredPaths);
  return [withVolume(path)];
}

function withVolume(path: string): string {
  return path.startsWith('/') ? path : join(`${OUR_VOLUME}/`, path);
}

export function emptySubPaths(planned: PlannedPod): Finding[] {
  const { pod, files, mistakes, inputs } = planned;
  const isPlanComplete = mistakes.length === 0 && (!inputs.templates || configMapOf(planned));
  if (files.length === 0 || !isPlanComplete) return [];
  return subPathsOutside(pod, files.flatMap(deliveredPaths));
}

/** A folder has a file for each field, so only Vault knows their names. */
export function subPathsWithoutField(
  pod: PlannedPod['pod'],
  files: readonly PlannedFile[],
  rendered: readonly string[],
): Finding[] {
  const planned = files.flatMap(deliveredPaths);
  const named = planned.filter((path) => !path.endsWith('/'));
  return named.length < planned.length ? subPathsOutside(pod, [...named, ...rendered]) : [];
}

function subPathsOutside(pod: PlannedPod['pod'], delivered: readonly string[]): Finding[] {
  const paths = [...delivered, ...ANNOTATED_FOLDER.reserved].map(withVolume);
  const isDelivered = (path: string) => paths.some((one) => overlap(one, path));
  return allContainers(pod.spec).flatMap((container) =>
    (container.volumeMounts ?? []).flatMap((mount) => {
      const volume = `/${text(mount.name)}`;
      // The folders ..files and ..data have all files too.
      const subPath = text(mount.subPath)?.replace(/^\.\.\w+\/?/, '');
      if (!subPath || PLACEHOLDER.test(subPath)) return [];
      if (!isDelivered(volume) || isDelivered(join(volume, subPath))) return [];
      return warning(
        'empty-subpath',
        `the container ${text(container.name)} mounts the subPath ${subPath}, but no such file is delivered, so it gets an empty folder: correct the name`,
      );
    }),
  );
}

/** Writes the report's section for each workload, and decides which findings fail the check. */
import { sanitize } from '../../shared/base/sanitize.ts';
import { namedSecrets } from '../../shared/kube/named-secrets.ts';
import { asksForRollouts } from '../../shared/kube/workloads/blocking-setting.ts';
import type { Rendering } from '../common/inputs/render.ts';
import { excused } from '../common/lint/excuses.ts';
import type { Finding } from '../common/lint/finding.ts';
import { annotationsWithoutPod, unusedValues } from '../common/lint/rules/annotations.ts';
import { lossesInYaml } from '../common/lint/rules/yaml.ts';
import type { CheckedWorkload } from '../common/lint/workloads.ts';
import { titleOf } from '../common/model/workloads.ts';

interface SectionOptions {
  readonly namespace: string;
  /** Each is `FINDING` or `FINDING:WORKLOAD`. */
  readonly accept: readonly string[];
  readonly strict?: boolean | undefined;
}

interface Section {
  readonly text: string;
  readonly fails: boolean;
  /** The values of `--accept` that match one of its findings. */
  readonly accepted: readonly string[];
}

type Subject = Pick<CheckedWorkload, 'title' | 'findings' | 'excuses' | 'isListed' | 'isServed'>;

const MAX_FINDING_LENGTH = 1_000;

export function sectionsFor(
  { values, objects, sources = [] }: Rendering,
  workloads: readonly CheckedWorkload[],
  options: SectionOptions,
): Section[] {
  const { namespace } = options;
  // The title of one of a custom resource's several pods ends with its path.
  const withPods = new Set(workloads.map(({ title }) => title.replace(/ \(.*\)$/, '')));
  const withoutPods = objects.flatMap((object) => {
    const title = titleOf(object, namespace);
    return withPods.has(title) ? [] : { title, findings: annotationsWithoutPod(object) };
  });
  const losses = sources.flatMap(({ file, text }) => lossesInYaml(file, text, namespace));
  const inValues = { title: 'The release', findings: unusedValues(values, objects) };
  const further = Map.groupBy([...losses, ...withoutPods, inValues], ({ title }) => title);
  const others = [...further.keys()]
    .filter((title) => !workloads.some((one) => one.title === title))
    .map(
      (title): Subject => ({ title, findings: [], excuses: [], isListed: false, isServed: false }),
    );
  return [...workloads.map(subjectOf), ...others].flatMap((subject) => {
    const findings = [subject, ...(further.get(subject.title) ?? [])].flatMap(
      (one) => one.findings,
    );
    if (findings.length === 0 && !subject.isListed) return [];
    return sectionFor({ ...subject, findings: excused(findings, subject.excuses) }, options);
  });
}

/** A pod that rolls out for a real Secret gets values from Vault, although it has no init container. */
function subjectOf(checked: CheckedWorkload): Subject {
  const { metadata, spec } = checked.workload.pod;
  const followsRealSecret = asksForRollouts(metadata ?? {}) && namedSecrets(spec).length > 0;
  return { ...checked, isServed: checked.isServed || followsRealSecret };
}

function sectionFor(subject: Subject, { accept, strict }: SectionOptions): Section {
  const { title, findings } = subject;
  const accepting = (finding: Finding) => accept.filter((one) => matches(one, finding, title));
  const open = findings.filter((one) => accepting(one).length === 0);
  const lines = findings.map((finding) => {
    const { severity, message, name } = finding;
    const label = open.includes(finding) ? severity : 'accepted';
    const prefix = label === 'mistake' ? '' : `${label}: `;
    return sanitize(`${prefix}${message}${name ? ` [${name}]` : ''}`, [], MAX_FINDING_LENGTH);
  });
  return {
    text: [`${title}: ${headingFor(subject, open)}`, ...new Set(lines)].join('\n  '),
    fails: open.some(
      ({ severity }) => severity === 'mistake' || (strict && severity === 'warning'),
    ),
    accepted: findings.flatMap(accepting),
  };
}

/** @param open the findings that are not accepted */
function headingFor({ findings, isServed }: Subject, open: readonly Finding[]): string {
  if (open.some(({ severity }) => severity === 'mistake')) return 'has mistakes';
  if (open.some(({ severity }) => severity === 'warning')) return 'has warnings';
  if (open.length < findings.length) return 'accepted';
  if (findings.some(({ isUnchecked }) => isUnchecked)) return 'not fully checked';
  return isServed ? 'no mistake found' : 'gets nothing from Vault';
}

/** `Deployment shop/web` can be named so, or as `web`, `shop/web` or `deployment/web`. */
function matches(accepted: string, finding: Finding, title: string): boolean {
  const [findingName, workload] = accepted.toLowerCase().split(/:(.*)/);
  if (findingName !== finding.name) return false;
  const [kind, namespace, name] = title.toLowerCase().split(/[ /]/);
  const spellings = [title.toLowerCase(), name, `${namespace}/${name}`, `${kind}/${name}`];
  return workload === undefined || spellings.includes(workload);
}

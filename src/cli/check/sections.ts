/** Collects the findings of each workload, and decides which findings fail the check. */

import { namedSecrets } from '../../shared/kube/named-secrets.ts';
import { asksForRollouts } from '../../shared/kube/workloads/blocking-setting.ts';
import type { CheckedWorkload } from '../common/lint/checked-workload.ts';
import { excused } from '../common/lint/excuses.ts';
import type { Finding } from '../common/lint/finding.ts';
import { unusedValues } from '../common/lint/rules/annotations.ts';
import { lossesInYaml } from '../common/lint/rules/yaml.ts';
import { childOf, nodeOf } from '../common/lint/unrendered/nodes.ts';
import { fileOf, type Origin, originOf } from '../common/manifests/origins.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';
import { distinct, locationOf, printable, type WorkloadResult } from './model.ts';
import type { ScopedInput } from './scoped-inputs.ts';
import type { CheckedFile } from './unrendered-files.ts';
import type { UnrenderedObject } from './unrendered-values.ts';
import { type LineFinder, lineFinderFor } from './written-lines.ts';

interface SectionOptions {
  readonly namespace: string;
  /** Each is `FINDING` or `FINDING:WORKLOAD`. */
  readonly accept: readonly string[];
  readonly strict?: boolean | undefined;
  readonly isBrief?: boolean | undefined;
}

interface Section {
  readonly workload: WorkloadResult;
  /** The values of `--accept` that match one of its findings. */
  readonly accepted: readonly string[];
}

interface Subject
  extends Pick<CheckedWorkload, 'title' | 'findings' | 'excuses' | 'isListed' | 'isServed'> {
  readonly origin: Origin;
}

export function sectionsFor(
  { values, objects, sources = [], origin }: ScopedInput,
  workloads: readonly CheckedWorkload[],
  withoutPods: readonly UnrenderedObject[],
  options: SectionOptions,
): Section[] {
  const { namespace } = options;
  // Plain files can each have an object with the same title.
  const keyOf = (title: string, file?: string) => (origin.input ? title : `${title}\n${file}`);
  const losses = sources.flatMap((source) => lossesInYaml(source, namespace));
  const inValues = { title: 'The release', origin, findings: unusedValues(values, objects) };
  const further = Map.groupBy([...losses, ...withoutPods, inValues], (one) =>
    keyOf(one.title, one.origin.file),
  );
  const known = new Set(workloads.map(({ title, original }) => keyOf(title, fileOf(original))));
  const others = [...further].flatMap(([key, [first]]): Subject[] =>
    first && !known.has(key)
      ? [
          {
            ...first,
            origin: { ...origin, ...first.origin },
            findings: [],
            excuses: [],
            isListed: false,
            isServed: false,
          },
        ]
      : [],
  );
  const withLines = lineFinderFor(sources);
  return [...workloads.map((one) => subjectOf(one, withLines)), ...others].flatMap((subject) => {
    const more = further.get(keyOf(subject.title, subject.origin.file)) ?? [];
    const findings = [subject, ...more].flatMap((one) => one.findings);
    if (findings.length === 0 && !subject.isListed) return [];
    const reported = excused(findings, subject.excuses);
    if (options.isBrief && reported.every(({ isUnchecked }) => isUnchecked)) return [];
    return sectionFor({ ...subject, findings: reported }, options);
  });
}

/** The beginning of the report lists every such file, so it gets a section only if there is more to say. */
export function sectionsOfFile(
  { file, findings }: CheckedFile,
  options: SectionOptions,
): Section[] {
  const remarks = findings.filter(({ isUnchecked }) => !isUnchecked);
  if (remarks.length === 0) return [];
  const subject = { title: printable(file), origin: { file }, excuses: [], isListed: false };
  return [sectionFor({ ...subject, findings: remarks, isServed: true }, options)];
}

/** A pod that rolls out for a real Secret gets values from Vault, although it has no init container. */
function subjectOf(checked: CheckedWorkload, withLines: LineFinder): Subject {
  const { metadata, spec } = checked.workload.pod;
  const followsRealSecret = asksForRollouts(metadata ?? {}) && namedSecrets(spec).length > 0;
  return {
    ...checked,
    origin: originOf(checked.original),
    findings: checked.findings.map((one) => withWrittenLine(one, checked.original, withLines)),
    isServed: checked.isServed || followsRealSecret,
  };
}

function withWrittenLine(finding: Finding, object: ManifestObject, withLines: LineFinder): Finding {
  const field = finding.origin?.field;
  if (field === undefined) return finding;
  const node = withLines(field.steps.reduce(childOf, nodeOf(object)), object);
  return { ...finding, origin: node.originAt([], field.line) };
}

function sectionFor(subject: Subject, { accept, strict }: SectionOptions): Section {
  const { title, origin, findings } = subject;
  const accepting = (finding: Finding) => accept.filter((one) => matches(one, finding, title));
  const open = findings.filter((one) => accepting(one).length === 0);
  const reported = findings.map((finding) => ({
    severity: finding.severity,
    name: finding.name,
    message: printable(finding.message),
    accepted: !open.includes(finding),
    location: locationOf({ input: origin.input, ...(finding.origin ?? origin) }),
  }));
  return {
    workload: {
      name: title,
      result: headingFor(subject, open),
      ok: !open.some(
        ({ severity }) => severity === 'mistake' || (strict && severity === 'warning'),
      ),
      location: locationOf(origin),
      findings: distinct(reported),
    },
    accepted: findings.flatMap(accepting),
  };
}

/** @param open the findings that are not accepted */
function headingFor({ findings, isServed }: Subject, open: readonly Finding[]): string {
  if (open.some(({ severity }) => severity === 'mistake')) return 'has errors';
  if (open.some(({ severity }) => severity === 'warning')) return 'has warnings';
  if (open.length < findings.length) return 'accepted';
  if (findings.some(({ isUnchecked }) => isUnchecked)) return 'not fully checked';
  return isServed ? 'no errors found' : 'gets nothing from Vault';
}

/** `Deployment shop/web` can be named so, or as `web`, `shop/web` or `deployment/web`. */
function matches(accepted: string, finding: Finding, title: string): boolean {
  const [findingName, workload] = accepted.toLowerCase().split(/:(.*)/);
  if (findingName !== finding.name) return false;
  const [kind, namespace, name] = title.toLowerCase().split(/[ /]/);
  const spellings = [title.toLowerCase(), name, `${namespace}/${name}`, `${kind}/${name}`];
  return workload === undefined || spellings.includes(workload);
}

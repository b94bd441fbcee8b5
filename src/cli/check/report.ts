/** Combines the verdicts, the findings, what the check could not see, and the advice. */

import { sanitize } from '../../shared/base/sanitize.ts';
import { isTooOldFor } from '../../shared/kube/versions.ts';
import { OLDER_CLUSTERS_GUIDE } from '../../shared/wire/old-kubelet.ts';
import { HOW_TO_EXCLUDE } from '../common/inputs/all-inputs.ts';
import { secretAt } from '../common/inputs/lookups.ts';
import type { Rendering } from '../common/inputs/render.ts';
import type { Skipped } from '../common/inputs/skipped.ts';
import type { CheckedWorkload } from '../common/lint/checked-workload.ts';
import { isFromCluster } from '../common/lint/rules/rule.ts';
import { InputError } from '../common/manifests/input-error.ts';
import type { Target } from '../common/model/target.ts';
import { adviceFor } from './advice.ts';
import { coverageOf } from './coverage.ts';
import {
  type Coverage,
  distinct,
  locationOf,
  printable,
  type Report,
  type SecretResult,
} from './model.ts';
import { withScopes, workloadsOf } from './scoped-inputs.ts';
import { sectionsFor, sectionsOfFile } from './sections.ts';
import { examineSkipped } from './unrendered-files.ts';
import { unrenderedObjects } from './unrendered-values.ts';
import { callsForRealSecret, judgeNames, PROBABLY_A_TYPO, type Verdict } from './verdicts.ts';

export interface ReportOptions extends Target {
  readonly strict?: boolean | undefined;
  readonly requireRendered?: boolean | undefined;
  readonly exclude?: readonly string[] | undefined;
  /** The Secrets whose alarms the user knows to be false, and likewise the findings. */
  readonly accept?: readonly string[] | undefined;
  /** Leaves out what needs no attention, which in a whole cluster would hide the rest. */
  readonly isBrief?: boolean | undefined;
}

interface Inputs {
  readonly renderings: readonly Rendering[];
  readonly skipped: readonly Skipped[];
  /** Whether the input is a cluster's objects from several namespaces. */
  readonly spansNamespaces?: boolean;
}

const MAX_NAMED_INPUTS = 10;
const ONLY_FINDINGS =
  "Only workloads with findings are listed. To see the others, and what wasn't checked, check one namespace or add -o json.";
const HOW_TO_RENDER =
  "Correct the cause that the beginning of this report gives for each one. If you don't deploy an input, or check it in a separate step, skip it here with --exclude PATH (docs/how-to/check-in-ci.md#if-an-input-isnt-rendered).";

/** @throws InputError */
export function report(
  { renderings, skipped, spansNamespaces }: Inputs,
  options: ReportOptions,
  checked: readonly CheckedWorkload[] = workloadsOf(renderings, options),
): Report {
  const { accept = [] } = options;
  const inputs = withScopes(renderings, options);
  const verdicts = judgeNames(inputs, options);
  const needsAdvice = (one: Verdict) => callsForRealSecret(one) && !accept.includes(one.name);
  const notes = inputs.flatMap((input, index) => {
    const own = verdicts[index] ?? [];
    assertRendered(input, own.filter(needsAdvice));
    return notesOn(input, own, options);
  });
  const secrets = distinct(
    verdicts
      .flat()
      .filter((one) => !one.isOnlyUsedElsewhere)
      // A whole cluster is listed without its Secrets, and one of them may have that name.
      .filter(({ result }) => !(spansNamespaces && result === PROBABLY_A_TYPO))
      .filter(({ result }) => !(options.isBrief && result === 'served'))
      .map((verdict) => resultOf(verdict, accept)),
  );

  // A Secret may have the name of a finding. Accepting it must not accept more.
  const acceptedFindings = accept.filter((one) => !secrets.some(({ name }) => name === one));
  const byObject = Map.groupBy(checked, ({ original }) => original);
  const sectionOptions = { ...options, accept: acceptedFindings };
  const byInput = inputs.map((input) => {
    const own = input.objects.flatMap((object) => byObject.get(object) ?? []);
    return { input, own, withoutPods: unrenderedObjects(input, own, options.namespace) };
  });
  const examined = examineSkipped(skipped, inputs, options.exclude);
  const sections = [
    ...byInput.flatMap(({ input, own, withoutPods }) =>
      sectionsFor(input, own, withoutPods, sectionOptions),
    ),
    ...examined
      .flatMap((one) => one.checked)
      .flatMap((file) => sectionsOfFile(file, sectionOptions)),
  ];
  const coverage = coverageOf(
    checked,
    byInput.flatMap(({ withoutPods }) => withoutPods),
    examined,
  );
  const refusal = refusalOfUnchecked(examined, coverage, options);
  if (refusal) notes.push(refusal);
  if (options.isBrief && coverage.full + coverage.partial > 0) notes.push(ONLY_FINDINGS);
  const workloads = distinct(sections.map(({ workload }) => workload));

  const usedAccepts = new Set([
    ...secrets.flatMap(({ name, accepted }) => (accepted ? name : [])),
    ...sections.flatMap(({ accepted }) => accepted),
  ]);
  for (const name of accept.filter((one) => !usedAccepts.has(one)))
    notes.push(`Note: there is no alarm for ${sanitize(name)}. Remove its --accept.`);
  const real = verdicts.flat().filter(needsAdvice);
  const objects = inputs.flatMap((input) => input.objects);
  if (real.length > 0) notes.push(adviceFor(real, objects, options));
  return {
    ok: !refusal && [...secrets, ...workloads].every(({ ok }) => ok),
    coverage,
    secrets,
    workloads,
    skipped: examined.map(({ path, kind, reason, requestsSecrets }) => ({
      path: printable(path),
      kind,
      reason: printable(reason),
      requestsSecrets,
    })),
    notes: distinct(notes),
  };
}

/**
 * Says why the check fails, if it hasn't seen something that it must.
 * @throws InputError if that is because Helm or kustomize is missing
 */
function refusalOfUnchecked(
  skipped: readonly Skipped[],
  { unrendered }: Coverage,
  { requireRendered }: ReportOptions,
): string | undefined {
  const required = skipped.filter((one) => one.isRequired && one.requestsSecrets);
  const withoutProgram = required.filter((one) => one.lacksProgram);
  if (withoutProgram.length > 0) {
    const lines = withoutProgram.map(({ path, reason }) => `${path} requests secrets: ${reason}`);
    throw new InputError([...lines, HOW_TO_EXCLUDE].join('\n'));
  }
  if (requireRendered && unrendered.length > 0)
    return `--require-rendered fails the check, because not everything that requests secrets was rendered. ${HOW_TO_RENDER}`;
  if (required.length === 0) return undefined;
  const paths = distinct(required.map(({ path }) => printable(path)));
  const more =
    paths.length > MAX_NAMED_INPUTS ? `, and ${paths.length - MAX_NAMED_INPUTS} more` : '';
  return `The check fails, because these inputs request secrets and were not checked: ${paths.slice(0, MAX_NAMED_INPUTS).join(', ')}${more}. ${HOW_TO_RENDER}`;
}

/**
 * A lookup that finds nothing can explain a failure. Without such a cause, a verdict would rest on missing objects.
 * @param real the alarms that call for a real Secret
 * @throws InputError
 */
function assertRendered({ failure, lookups }: Rendering, real: readonly Verdict[]): void {
  const isExplained =
    lookups?.some(({ effect }) => effect === 'unknown') && real.some(({ uses }) => uses.length > 0);
  if (failure && !isExplained) throw new InputError(failure);
}

function resultOf(
  { name, result, origin, reasons }: Verdict,
  accept: readonly string[],
): SecretResult {
  const accepted = result !== 'served' && accept.includes(name);
  // A pod can use a Secret on many lines of its file. The first one is enough.
  const repeats = Map.groupBy(reasons, (one) => `${one.message}\n${one.origin?.file}`);
  return {
    name: sanitize(name),
    result,
    ok: result === 'served' || accepted,
    accepted,
    location: locationOf(origin),
    reasons: [...repeats.values()].flatMap(([first]) =>
      first ? { message: first.message, location: locationOf(first.origin ?? origin) } : [],
    ),
  };
}

function notesOn(
  { lookups, objects }: Rendering,
  verdicts: readonly Verdict[],
  { kubeVersion }: ReportOptions,
): string[] {
  const notes = verdicts
    .filter((one) => one.isOnlyUsedElsewhere)
    .map(({ name, origin }) => {
      const place = printable(origin.input?.path ?? origin.file ?? 'the plain files');
      return `Note: ${sanitize(name)} reaches no pod in ${place}, although another input uses it.`;
    });
  if (lookups === undefined && verdicts.length > 0 && !objects.every(isFromCluster)) {
    notes.push(
      "Note: manifests don't show whether a chart reads a Secret with lookup. If they come from a chart, check the chart too.",
    );
  }
  const read = (lookups ?? []).flatMap(({ path, effect }) =>
    effect === 'reads' || effect === 'unknown' ? (secretAt(path)?.name ?? []) : [],
  );
  if (read.length > 0) {
    notes.push(`Under Argo CD or helm template, lookup finds no real Secret either, so the app may have no password.
Install this chart with Helm or Flux, or choose values with which it doesn't look up ${sanitize([...new Set(read)].join(', '))}.`);
  }
  const isServed = verdicts.some(({ result }) => result === 'served');
  if (isServed && isTooOldFor('policies', kubeVersion)) {
    notes.push(
      `Note: this Kubernetes needs its beta API for admission policies, or kubernetes-vault inject (${OLDER_CLUSTERS_GUIDE}).`,
    );
  }
  return notes;
}

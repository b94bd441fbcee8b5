/** Writes the verdicts, what the check could not see, and the advice. */
import { sanitize } from '../../shared/base/sanitize.ts';
import { isTooOldFor, OLDER_CLUSTERS_GUIDE } from '../../shared/kube/versions.ts';
import { secretAt } from '../common/inputs/lookups.ts';
import type { Rendering } from '../common/inputs/render.ts';
import { type CheckedWorkload, checkWorkloads } from '../common/lint/workloads.ts';
import { InputError } from '../common/manifests/input-error.ts';
import type { Target } from '../common/model/target.ts';
import { adviceFor } from './advice.ts';
import { sectionsFor } from './sections.ts';
import { callsForRealSecret, judgeNames, type Verdict } from './verdicts.ts';

export interface ReportOptions extends Target {
  readonly strict?: boolean | undefined;
  /** The Secrets whose alarms the user knows to be false, and likewise the findings. */
  readonly accept?: readonly string[] | undefined;
}

const NOTHING =
  'Nothing to check: no pod asks for secrets. Add an annotation such as vault-env, or give the chart a name such as from-vault.db.';

/** @throws InputError */
export function report(
  rendering: Rendering,
  options: ReportOptions,
  workloads: readonly CheckedWorkload[] = checkWorkloads(rendering.objects, options),
): { text: string; isServed: boolean } {
  const { accept = [] } = options;
  const verdicts = judgeNames(rendering, options);
  const alarms = verdicts.filter(
    ({ name, result }) => result !== 'served' && !accept.includes(name),
  );
  const real = alarms.filter(callsForRealSecret);
  // A lookup that finds nothing can explain a failure. Without such a cause, a verdict would rest on missing objects.
  const isExplained =
    rendering.lookups?.some(({ effect }) => effect === 'unknown') &&
    real.some(({ uses }) => uses.length > 0);
  if (rendering.failure && !isExplained) throw new InputError(rendering.failure);
  const lines = verdicts.flatMap((verdict) => {
    const { name, result, reasons } = verdict;
    const isAccepted = result !== 'served' && !alarms.includes(verdict);
    const title = `${sanitize(name)}: ${isAccepted ? `accepted (${result})` : result}`;
    return [title, ...reasons.map((reason) => `  ${reason}`)];
  });
  // A Secret may have the name of a finding. Accepting it must not accept more.
  const acceptedFindings = accept.filter((one) => !verdicts.some(({ name }) => name === one));
  const sections = sectionsFor(rendering, workloads, { ...options, accept: acceptedFindings });
  const otherAccepts = accept.filter(
    (one) => !sections.some(({ accepted }) => accepted.includes(one)),
  );
  const paragraphs = [
    [...lines, ...new Set(sections.map(({ text }) => text))].join('\n') || NOTHING,
    ...notesOn(rendering, verdicts, { ...options, accept: otherAccepts }),
    ...(real.length > 0 ? [adviceFor(real, rendering.objects, options)] : []),
  ];
  const isServed = alarms.length === 0 && !sections.some(({ fails }) => fails);
  return { text: `${paragraphs.join('\n\n')}\n`, isServed };
}

function notesOn(
  { lookups }: Rendering,
  verdicts: readonly Verdict[],
  { accept = [], kubeVersion }: ReportOptions,
): string[] {
  const notes: string[] = [];
  if (lookups === undefined && verdicts.length > 0) {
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
  for (const name of accept) {
    if (verdicts.some((one) => one.name === name && one.result !== 'served')) continue;
    notes.push(`Note: there is no alarm for ${sanitize(name)}. Remove its --accept.`);
  }
  return notes;
}

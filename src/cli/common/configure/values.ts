/** Plans the files with the chart's values. */
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { text } from '../../../shared/base/json.ts';
import { valuesText } from '../access/values.ts';
import { type Change, difference, linesOf } from './change.ts';
import { hasVersions } from './engines.ts';
import { isUneditedCopy, reviewEditedValues } from './legacy-values.ts';
import { Refusal } from './refusal.ts';
import type { Situation } from './situation.ts';
import { FILE_NAMES, parseValues, valueAt } from './values-files.ts';

export interface ValuesPlan {
  readonly changes: readonly Change[];
  /** The text that values.setup.yaml has after the run. */
  readonly generated: string;
  /** The files that Helm gets, in their order. */
  readonly files: readonly string[];
  readonly warnings: readonly string[];
}

export function refuseOtherClustersValues({ plan, names, files }: Situation): void {
  for (const role of ['generated', 'legacy'] as const) {
    const mount = text(valueAt(files[role]?.values, 'namespaceRoles.loginMount'));
    if (!mount?.endsWith('-accounts') || mount === names.accounts) continue;
    const other = mount.slice(0, -'-accounts'.length);
    throw new Refusal(
      `${FILE_NAMES[role]} is for the cluster ${other}, and this run is for ${plan.cluster.name}.`,
      `Give each cluster a directory of its own. If they are the same cluster, write this in the access file: cluster: ${other}`,
    );
  }
}

export function planValues({ plan, vault, files, run }: Situation): ValuesPlan {
  const { legacy, generated, own } = FILE_NAMES;
  const yaml = valuesText(plan, hasVersions(vault.engines, plan));
  const content = `# kubernetes-vault rewrites this file. Put your own values into ${own}.\n${yaml}`;
  const edited =
    files.legacy && !isUneditedCopy(files.legacy.text, yaml) ? files.legacy : undefined;

  const changes: Change[] = [];
  const before = files.generated;
  if (before?.text !== content && !isDeepStrictEqual(before?.values, parseValues(yaml))) {
    const lines = shortLines(before?.text).filter((line) => !line.startsWith('#'));
    const details = before || run.dryRun ? difference(lines, shortLines(yaml)) : [];
    changes.push({
      kind: 'write-file',
      file: generated,
      text: content,
      summary: `write ${generated}`,
      details,
    });
  }
  // Without values.own.yaml, the manual's Helm command fails, instead of dropping what is in values.yaml.
  if (!edited && !files.own) {
    const text = '# Your own values for the chart. They override the generated ones.\n';
    changes.push({
      kind: 'write-file',
      file: own,
      text,
      summary: `write ${own}, for your own values`,
    });
  }
  if (!edited && files.legacy) {
    const summary = `delete ${legacy}, an unedited copy of ${generated}`;
    changes.push({ kind: 'delete-file', file: legacy, summary });
  }
  return {
    changes,
    generated: content,
    files: [...(edited ? [legacy] : []), generated, ...(files.own || !edited ? [own] : [])],
    warnings: edited ? reviewEditedValues(files, parseValues(yaml)) : [],
  };
}

/** A certificate would fill the screen, and say nothing. A digest of its text stands in for it. */
function shortLines(values = ''): string[] {
  const digestOf = (pem: string) => hash('sha256', pem.replace(/\s/g, '')).slice(0, 8);
  return linesOf(
    values.replace(
      /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g,
      (pem) => `(certificate ${digestOf(pem)})`,
    ),
  );
}

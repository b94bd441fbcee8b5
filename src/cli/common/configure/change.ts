/** A change to Vault or to a file, as data. A dry run prints the changes, and make-changes.ts makes them. */
import type { Fields } from '../../../shared/base/json.ts';

export type Action =
  | { readonly kind: 'enable'; readonly mount: string; readonly body: Fields }
  | { readonly kind: 'disable'; readonly mount: string }
  | { readonly kind: 'write'; readonly path: string; readonly body: Fields }
  | { readonly kind: 'delete'; readonly path: string }
  | PolicyChange
  | Discovery
  | { readonly kind: 'write-file'; readonly file: string; readonly text: string }
  | { readonly kind: 'delete-file'; readonly file: string };

/** A policy is replaced as a whole, so the change is made only if nobody has edited the policy since the plan. */
export interface PolicyChange {
  readonly kind: 'change-policy';
  readonly name: string;
  /** Undefined if the policy doesn't exist. */
  readonly before: string | undefined;
  /** Undefined deletes the policy. The text may have placeholders for the accessors of mounts that don't exist yet. */
  readonly after: string | undefined;
}

/** Only an attempt shows whether Vault can fetch the cluster's keys. */
export interface Discovery {
  readonly kind: 'discover-keys';
  readonly mount: string;
  readonly issuer: string;
  readonly body: Fields;
  /** The configuration with new copies, for a Vault that has depended on a copy. */
  readonly fallback: Fields | undefined;
  /** The configuration to return to otherwise, if there is one. */
  readonly previous: Fields | undefined;
  /** This run has enabled the mount, so it removes the mount after a failure. */
  readonly isNewMount: boolean;
}

export interface Description {
  /** Follows "Will" or "Would". */
  readonly summary: string;
  readonly details?: readonly string[];
}

export type Change = Action &
  Description & {
    /** A run that runs Helm makes this change afterwards, because the installed release still depends on the old state. */
    readonly waitsForHelm?: true;
  };

/** The changes of a step don't depend on each other. A step begins when the previous one is complete. */
export type Step = readonly Change[];

export function describeChanges(
  steps: readonly (readonly Description[])[],
  verb: 'Will' | 'Would',
): string[] {
  return steps.flat().flatMap(({ summary, details = [] }) => [`${verb} ${summary}`, ...details]);
}

/** The lines that a text loses (<) and gains (>). Unlike a shortest edit script, this takes linear time. */
export function difference(before: readonly string[], after: readonly string[]): string[] {
  const surplus = new Map<string, number>();
  const count = (line: string, more: number) => surplus.set(line, (surplus.get(line) ?? 0) + more);
  for (const line of before) count(line, 1);
  for (const line of after) count(line, -1);
  const lines: string[] = [];
  for (let [inBefore, inAfter] = [0, 0]; ;) {
    const [lost, gained] = [before[inBefore], after[inAfter]];
    if (lost !== undefined && lost === gained) {
      inBefore += 1;
      inAfter += 1;
    } else if (lost !== undefined && (gained === undefined || (surplus.get(lost) ?? 0) > 0)) {
      lines.push(`  < ${lost}`);
      count(lost, -1);
      inBefore += 1;
    } else if (gained !== undefined) {
      lines.push(`  > ${gained}`);
      count(gained, 1);
      inAfter += 1;
    } else return lines;
  }
}

export function linesOf(text: string | undefined): string[] {
  return text ? text.trimEnd().split('\n') : [];
}

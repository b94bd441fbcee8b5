/** How a run stops before its first change, and how the user says that a risky change is meant. */
import { sanitize } from '../../../shared/base/sanitize.ts';

/** Joins lines for a terminal. Any of them may hold text from Vault, the cluster or a file. */
export function printable(lines: readonly string[]): string {
  const escaped = (line: string) => sanitize(line.replaceAll('\t', '  '), [], Infinity);
  return lines.map((line) => `${escaped(line)}\n`).join('');
}

const MAX_LISTED = 20;

/** The items of a list in a message, indented. A long list is cut off. */
export function listed(items: readonly string[]): string[] {
  const more = items.length - MAX_LISTED;
  const shown = [...items.slice(0, MAX_LISTED), ...(more > 0 ? [`and ${more} more`] : [])];
  return shown.map((item) => `  ${item}`);
}

/** Ends a run, with a message of several lines that says what to do. */
export class Stop extends Error {
  constructor(...lines: readonly string[]) {
    super(printable(lines).trimEnd());
  }
}

/** Ends a run that has not changed anything. */
export class Refusal extends Stop {
  constructor(...lines: readonly string[]) {
    super(...lines, 'Nothing was changed.');
  }
}

/** The values of `--as-given`. */
export const RISKS = [
  'vault',
  'name',
  'cluster',
  'folder',
  'settings',
  'values',
  'version',
  'access',
] as const;
export type Risk = (typeof RISKS)[number];

/** `true` stands for the flag without a value. */
export type AsGiven = true | readonly Risk[];

/** The flag without a value doesn't count here. */
export function namesRisk(asGiven: AsGiven | undefined, risk: Risk): boolean {
  return asGiven !== true && (asGiven ?? []).includes(risk);
}

/** The flag without a value accepts one of these, if the run has no other. */
const WITHOUT_VALUE: readonly Risk[] = ['vault', 'name', 'settings'];

/** Something that the run would do, and that is more often an accident than not. */
export interface Objection {
  readonly risk: Risk;
  /** What would happen, and what to do if that is not meant. */
  readonly lines: readonly string[];
}

/**
 * @param thisRun the command line so far
 * @throws Refusal with every objection that `--as-given` doesn't accept
 */
export function requireConsent(
  objections: readonly Objection[],
  { asGiven = [], thisRun }: { readonly asGiven?: AsGiven | undefined; readonly thisRun: string },
): void {
  const risks = [...new Set(objections.map(({ risk }) => risk))];
  const accepted = asGiven === true ? (risks.length === 1 ? WITHOUT_VALUE : []) : asGiven;
  const open = risks.filter((risk) => !accepted.includes(risk));
  if (open.length === 0) return;
  throw new Refusal(
    ...open.flatMap((risk) => [
      ...objections.filter((one) => one.risk === risk).flatMap(({ lines }) => lines),
      `If you do mean that, run: ${thisRun} --as-given=${risk}`,
    ]),
  );
}

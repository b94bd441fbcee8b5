/** Reads the Helm release that a run would upgrade. */
import { elements, type Fields, fields, valueIn } from '../../shared/base/json.ts';
import { Refusal } from '../common/configure/refusal.ts';
import type { Helm } from './helm.ts';

export const CHART = 'kubernetes-vault';

export interface Release {
  readonly name: string;
  /** Undefined for a first installation. */
  readonly current: Revision | undefined;
  /** The controllers name this release, but Helm has no record of it. */
  readonly isLost: boolean;
  /** The number of the last revision, whatever became of it. 0 for a first installation. */
  readonly lastNumber: number;
}

/** The last revision that has worked, or else the last one. */
export interface Revision {
  readonly number: number;
  readonly hasWorked: boolean;
  /** Such as `kubernetes-vault-1.0.0`. */
  readonly chart: string;
  /** The values that the user has given. They may hold secrets. */
  readonly values: Fields;
  /** The command that prints them, indented for a message. */
  readonly showValues: string;
}

/** Undefined for another chart, which has ours as a dependency. */
export function versionOf({ chart }: Pick<Revision, 'chart'>): string | undefined {
  return new RegExp(`^${CHART}-(\\d+\\.\\d+\\.\\d+.*)$`).exec(chart)?.[1];
}

/**
 * @param known the release that owns the controllers
 * @param unlock is tried on a pending revision, and returns whether that has worked
 * @returns the name of the chart instead, if the controllers are a part of another one
 * @throws Refusal
 */
export async function readRelease(
  helm: Helm,
  known: string | undefined,
  unlock?: (release: string, revision: number) => Promise<boolean>,
): Promise<Release | { readonly parent: string }> {
  const read = async (...args: string[]): Promise<string> => {
    const { output, failure } = await helm.run(...args);
    if (failure) throw new Refusal(`Cannot read the Helm release:`, ...failure);
    return output;
  };
  const ask = async (...args: string[]) => valueIn(await read(...args, '--output=json'));
  // Helm 4 has no --all, and Helm 3 leaves pending releases out by default.
  const states = ['--deployed', '--failed', '--pending', '--uninstalling', '--max=0'];
  const listed = elements(await ask('list', ...states)).map(fields);
  const ofChart = listed.find(({ chart }) => versionOf({ chart: String(chart) }));
  const name = known ?? (ofChart ? String(ofChart['name']) : CHART);
  if (!listed.some((one) => one['name'] === name))
    return { name, current: undefined, isLost: known !== undefined, lastNumber: 0 };

  const history = elements(await ask('history', name)).map(fields);
  const worked = history.findLast(({ status }) => status === 'deployed');
  const chosen = worked ?? history.at(-1) ?? {};
  const [number, chart] = [Number(chosen['revision']), String(chosen['chart'])];
  const get = (part: string) => ['get', part, name, `--revision=${number}`];
  if (!versionOf({ chart }) || OF_SUBCHART.test(await read(...get('manifest')))) {
    if (known !== undefined) return { parent: chart };
    throw new Refusal(
      `The namespace already has a Helm release named ${name}, of another chart: ${chart}.`,
      'Choose another namespace in the access file. Or pass --skip-helm, and install the chart under another name.',
    );
  }
  const last = history.at(-1) ?? {};
  const [lastNumber, status] = [Number(last['revision']), String(last['status'])];
  const isLocked = status.startsWith('pending') && !(await unlock?.(name, lastNumber));
  if (isLocked || status === 'uninstalling')
    refuseLocked(helm, name, status, worked ?? history.at(-2) ?? last);
  const current = {
    number,
    hasWorked: worked !== undefined,
    chart,
    values: fields(await ask(...get('values'))),
    showValues: helm.advice(get('values').join(' ')),
  };
  return { name, current, isLost: false, lastNumber };
}

/** A parent chart often has the name of its dependency. Our chart has no dependencies. */
const OF_SUBCHART = /^# Source: [^/\n]+\/charts\//m;

/**
 * Only the user can tell a Helm that was killed from one that is still running.
 * @param earlier the revision to return to. Even one that has failed or is pending may be serving pods.
 */
function refuseLocked(helm: Helm, name: string, status: string, earlier: Fields): never {
  throw new Refusal(
    `The Helm release ${name} is in the state ${status}. If another Helm command is still running, wait for it.`,
    `Otherwise, that command was killed. ${status === 'uninstalling' ? 'Finish the uninstall, which removes the controllers' : 'Unlock the release'}, and then try again:`,
    helm.advice(
      status === 'uninstalling'
        ? `uninstall ${name}`
        : `rollback ${name} ${String(earlier['revision'])}`,
    ),
  );
}

/** Reads the Helm release that a run would upgrade. */
import { elements, type Fields, fields, valueIn } from '../../shared/base/json.ts';
import { Refusal } from '../common/configure/refusal.ts';
import type { Helm } from './helm.ts';

export const CHART = 'kubernetes-vault';

export interface Release {
  readonly name: string;
  /** Undefined for a first installation. */
  readonly current: Revision | undefined;
}

/** The last revision that has worked, or else the last one. */
export interface Revision {
  readonly number: number;
  readonly hasWorked: boolean;
  /** Such as `kubernetes-vault-1.0.0`. */
  readonly chart: string;
  /** The values that the user has given. They may hold secrets. */
  readonly values: Fields;
}

/** Undefined for another chart, which has ours as a dependency. */
export function versionOf({ chart }: Pick<Revision, 'chart'>): string | undefined {
  return new RegExp(`^${CHART}-(\\d+\\.\\d+\\.\\d+.*)$`).exec(chart)?.[1];
}

/**
 * @param known the release that owns the controllers
 * @throws Refusal
 */
export async function readRelease(helm: Helm, known: string | undefined): Promise<Release> {
  const ask = async (...args: string[]): Promise<unknown> => {
    const { output, failure } = await helm.run(...args, '--output=json');
    if (failure) throw new Refusal(`Cannot read the Helm release:`, ...failure);
    return valueIn(output);
  };
  // Helm 4 has no --all, and Helm 3 leaves pending releases out by default.
  const states = ['--deployed', '--failed', '--pending', '--uninstalling', '--max=0'];
  const listed = elements(await ask('list', ...states)).map(fields);
  const ofChart = listed.find(({ chart }) => versionOf({ chart: String(chart) }));
  const name = known ?? (ofChart ? String(ofChart['name']) : CHART);
  if (!listed.some((one) => one['name'] === name)) return { name, current: undefined };

  const history = elements(await ask('history', name)).map(fields);
  const last = history.at(-1) ?? {};
  const worked = history.findLast(({ status }) => status === 'deployed');
  refuseLocked(helm, name, String(last['status']), worked && Number(worked['revision']));
  const { revision, chart } = worked ?? last;
  const values = fields(await ask('get', 'values', name, `--revision=${String(revision)}`));
  const current = {
    number: Number(revision),
    hasWorked: worked !== undefined,
    chart: String(chart),
    values,
  };
  return { name, current };
}

/** Only the user can tell a Helm that was killed from one that is still running. */
function refuseLocked(helm: Helm, name: string, status: string, worked: number | undefined): void {
  if (!status.startsWith('pending') && status !== 'uninstalling') return;
  const canReturn = worked !== undefined && status !== 'uninstalling';
  throw new Refusal(
    `The Helm release ${name} is in the state ${status}. If another Helm command is still running, wait for it.`,
    'Otherwise, that command was killed. Unlock the release with this command, and then try again:',
    helm.advice(canReturn ? `rollback ${name} ${worked}` : `uninstall ${name}`),
  );
}

/** Installs or upgrades the release, and runs the doctor. After a failure, it changes nothing more. */
import { join } from 'node:path';
import type { Clock } from '../../shared/base/clock.ts';
import { fields, fieldsIn } from '../../shared/base/json.ts';
import { version } from '../../shared/base/version.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { type Description, linesOf } from '../common/configure/change.ts';
import type { Planned } from '../common/configure/plan-changes.ts';
import { type Objection, Refusal, Stop } from '../common/configure/refusal.ts';
import { FILE_NAMES } from '../common/configure/values-files.ts';
import type { Helm } from './helm.ts';
import { doctorsLog, failedPulls, waitingFor } from './pods.ts';
import { type Release, versionOf } from './release.ts';
import { changedKeys, downgrade, droppedValues } from './review.ts';

export interface HelmFlags {
  readonly timeout?: string | undefined;
  readonly forceConflicts?: boolean | undefined;
}

export interface Installer {
  readonly helm: Helm;
  readonly release: Release;
  readonly flags: HelmFlags;
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly progress: (line: string) => void;
}

async function upgradeArguments(
  { helm, release, flags }: Installer,
  files: readonly string[],
): Promise<string[]> {
  const { chartFiles } = await import('./chart-files.ts');
  return [
    ...[
      'upgrade',
      '--install',
      release.name,
      helm.save('chart', chartFiles()),
      '--create-namespace',
    ],
    ...files.map((file) => `--values=${file}`),
    // For a release that Helm 3 has written, Helm 4 would choose a way of applying that rejects the first flag.
    ...(flags.forceConflicts ? ['--force-conflicts', '--server-side=true'] : []),
    ...(flags.timeout ? [`--timeout=${flags.timeout}`] : []),
  ];
}

/**
 * Lets Helm try the upgrade without changing anything, so that a wrong value stops the run before Vault changes.
 */
export async function previewRelease(
  installer: Installer,
  { situation, values }: Planned,
): Promise<Description & { objections: Objection[] }> {
  const { helm, release } = installer;
  const { generated, own } = FILE_NAMES;
  const saved = join(helm.save('values', { [generated]: values.generated }), generated);
  const files = values.files
    .filter((file) => file !== own || situation.files.own)
    .map((file) => (file === generated ? saved : file));
  const args = await upgradeArguments(installer, files);
  const { output, failure } = await helm.run(...args, '--dry-run=server', '--output=json');
  if (failure) throw new Refusal('Helm would fail:', ...failure);

  const where = `the Helm release ${release.name} in the namespace ${situation.plan.namespace}`;
  const { current } = release;
  if (current === undefined)
    return { summary: `install ${where}, in version ${version()}`, objections: [] };
  // Helm 3 announces a first installation before the JSON.
  const next = fields(fieldsIn(output.slice(output.indexOf('{')))['config']);
  const from = versionOf(current);
  const keys = changedKeys(current.values, next);
  return {
    summary:
      from === version()
        ? `upgrade ${where}, which stays in version ${from}`
        : `upgrade ${where} from ${from} to ${version()}`,
    details: keys.length > 0 ? [`  with changes in: ${keys.join(', ')}`] : [],
    objections: [...downgrade(current, version()), ...droppedValues(situation, current, next)],
  };
}

const PROGRESS_EVERY_MS = 10_000;

/** @throws Stop */
export async function installRelease(
  installer: Installer,
  { situation, values }: Planned,
): Promise<void> {
  const { helm, client, clock, progress } = installer;
  const { namespace } = situation.plan;
  progress('running Helm, which waits until the controllers are ready');
  let cancel = () => {};
  let isRunning = true;
  let reported = '';
  const report = (pods: readonly string[]) => {
    const reason = pods.map((one) => `; ${one}`).join('');
    if (isRunning) progress(`waiting for Helm${reason === reported ? '' : reason}`);
    reported = reason;
  };
  const reportLater = () => {
    cancel = clock.callAt(clock.now() + PROGRESS_EVERY_MS, () => {
      reportLater();
      void waitingFor(client, namespace).then(report);
    });
  };
  reportLater();
  const args = await upgradeArguments(installer, values.files);
  const { failure } = await helm.run(...args, '--wait').finally(() => {
    isRunning = false;
    cancel();
  });
  if (failure)
    throw new Stop(
      'Vault and the values are up to date, but Helm has failed:',
      ...failure,
      ...(await remedy(installer, namespace, failure.join('\n'), situation.run.thisRun)),
    );
}

async function remedy(
  { helm, release: { name, current }, client }: Installer,
  namespace: string,
  message: string,
  thisRun: string,
): Promise<string[]> {
  const indented = (lines: readonly string[]) => lines.map((line) => `  ${line}`);
  const [, check] = /pre-upgrade hooks failed.*?([\w-]+-pull-[\w-]+)/s.exec(message) ?? [];
  if (current?.hasWorked && check !== undefined) {
    const causes = await failedPulls(client, namespace, check);
    return [
      `A new image could not be started${causes.length > 0 ? ':' : '. It may be for another architecture, or take too long to pull.'}`,
      ...indented(causes),
      `The cluster still runs version ${versionOf(current)}, unchanged, so don't roll back.`,
      'Push the images to the registry in the access file, or correct the pull secret. Then run the same command again.',
    ];
  }
  const hasConflict = message.includes('conflict occurred while applying');
  const cause = hasConflict
    ? [
        'Another tool has changed that field, and Helm has updated only the other objects. To keep the change, add it to values.own.yaml.',
        `Then complete the upgrade: ${thisRun} --force-conflicts`,
      ]
    : [
        ...indented(await waitingFor(client, namespace)),
        'Remove the cause, and run the same command again.',
      ];
  if (!current?.hasWorked) return cause;
  return [
    ...cause,
    `New pods may already get the new settings. To return to the last revision that worked, in version ${versionOf(current)}:`,
    helm.advice(
      `rollback ${name} ${current.number} --wait${hasConflict ? ' --force-conflicts' : ''}`,
    ),
  ];
}

/** Runs the chart's test, which is the doctor with the controllers' own identity. */
export async function runDoctor(
  { helm, release, client, progress }: Installer,
  namespace: string,
): Promise<{ report: string[]; hasPassed: boolean }> {
  progress('running the doctor');
  const { output, failure } = await helm.run('test', release.name, '--logs');
  // Some versions of Helm print no log after a failure, and the pod is deleted after a success.
  const [, logged] = output.split(/^POD LOGS: .*\n/m);
  const report = logged ?? (await doctorsLog(client, namespace, release.name));
  return { report: report?.trim() ? linesOf(report) : [...(failure ?? [])], hasPassed: !failure };
}

/** Installs or upgrades the release. After a failure, it changes nothing more. */
import { join } from 'node:path';
import type { Clock } from '../../shared/base/clock.ts';
import { version } from '../../shared/base/version.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import type { Description } from '../common/configure/change.ts';
import { contradictedIn } from '../common/configure/decided-values.ts';
import type { Planned } from '../common/configure/plan-changes.ts';
import { type Objection, Refusal, Stop } from '../common/configure/refusal.ts';
import { FILE_NAMES } from '../common/configure/values-files.ts';
import type { Helm, HelmResult } from './helm.ts';
import { abandonedLogins } from './login-mount.ts';
import { failedPulls, reportWhileWaiting, waitingFor } from './pods.ts';
import { type Release, readRelease, versionOf } from './release.ts';
import { parseRendering, type Rendering } from './rendering.ts';
import { changedKeys, downgrade, droppedValues, lostValues } from './review.ts';
import { REVISION_LABEL } from './unlock.ts';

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

/** Helm gets a copy of the generated values, because the real file is written only after Helm has succeeded. */
async function upgrade(
  { helm, release, flags }: Installer,
  { situation, values }: Planned,
  ...more: string[]
): Promise<HelmResult> {
  const { chartFiles } = await import('./chart-files.ts');
  const { generated, own } = FILE_NAMES;
  const copy = join(helm.save('values', { [generated]: values.generated }), generated);
  const files = values.files
    .filter((file) => file !== own || situation.files.own)
    .map((file) => (file === generated ? copy : file));
  return await helm.run(
    ...[
      'upgrade',
      '--install',
      release.name,
      helm.save('chart', chartFiles()),
      '--create-namespace',
    ],
    ...files.map((file) => `--values=${file}`),
    `--labels=${REVISION_LABEL}=${release.lastNumber + 1}`,
    // For a release that Helm 3 has written, Helm 4 would choose a way of applying that rejects the first flag.
    ...(flags.forceConflicts ? ['--force-conflicts', '--server-side=true'] : []),
    ...(flags.timeout ? [`--timeout=${flags.timeout}`] : []),
    ...more,
  );
}

export interface Preview extends Description {
  readonly rendering: Rendering;
  readonly objections: readonly Objection[];
}

/** Lets Helm try the upgrade without changing anything, so that a wrong value stops the run before Vault changes. */
export async function previewRelease(installer: Installer, planned: Planned): Promise<Preview> {
  const { release, client } = installer;
  const { situation } = planned;
  const { output, failure } = await upgrade(
    installer,
    planned,
    '--dry-run=server',
    '--output=json',
  );
  if (failure) throw new Refusal('Helm would fail:', ...failure);

  const rendering = parseRendering(output);
  const where = `the Helm release ${release.name} in the namespace ${situation.plan.namespace}`;
  const { current } = release;
  if (current === undefined) {
    const summary = `install ${where}, in version ${version()}`;
    return { summary, rendering, objections: lostValues(release) };
  }
  const from = versionOf(current);
  const keys = changedKeys(current.values, rendering.values);
  return {
    summary:
      from === version()
        ? `upgrade ${where}, which stays in version ${from}`
        : `upgrade ${where} from ${from} to ${version()}`,
    details: keys.length > 0 ? [`  with changes in: ${keys.join(', ')}`] : [],
    rendering,
    objections: [
      ...downgrade(current, version()),
      ...droppedValues(situation, current, rendering),
      ...(await abandonedLogins(client, current.values, rendering.values)),
    ],
  };
}

/** @throws Stop */
export async function installRelease(installer: Installer, planned: Planned): Promise<void> {
  const { client, progress } = installer;
  const { plan, run } = planned.situation;
  progress(
    `running Helm, which waits until the controllers ${plan.realSecrets ? 'and the writer ' : ''}are ready`,
  );
  const reports = reportWhileWaiting(installer, 'Helm', () => waitingFor(client, plan.namespace));
  const { failure } = await upgrade(installer, planned, '--wait').finally(() =>
    reports[Symbol.dispose](),
  );
  if (failure === undefined) return;
  throw new Stop(
    'Vault is up to date, but Helm has failed:',
    ...failure,
    ...(await remedy(installer, plan.namespace, failure.join('\n'), run.thisRun)),
  );
}

/**
 * Reads the release back, because a values file may have been edited since the plan, or someone else may have run Helm.
 * @throws Stop
 */
export async function requireInstalled(
  { helm, release }: Installer,
  { situation }: Planned,
): Promise<void> {
  const found = await readRelease(helm, release.name).catch((error: unknown) => {
    if (!(error instanceof Refusal)) throw error;
  });
  const current = found && 'current' in found ? found.current : undefined;
  const isInstalled = current?.hasWorked && versionOf(current) === version();
  const differing = isInstalled
    ? contradictedIn(current.values, situation).map(({ key }) => key)
    : [];
  if (isInstalled && differing.length === 0) return;
  throw new Stop(
    isInstalled
      ? `Helm has succeeded, but these values of the release differ from what the access file decides: ${differing.join(', ')}`
      : `Helm has succeeded, but no longer shows the release ${release.name} as deployed in version ${version()}.`,
    'Check that nobody else is changing the release or values.own.yaml, and run the same command again.',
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

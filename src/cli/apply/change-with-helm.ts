/** The changes of a run that runs Helm, in their order, with the trials before and after them. */
import { parseGoDuration } from '../../shared/base/duration.ts';
import type { Step } from '../common/configure/change.ts';
import type { Planned } from '../common/configure/plan-changes.ts';
import { changesConnection, tryToLogIn, tryToReach } from './connection-trial.ts';
import { DoctorPod } from './doctor-pod.ts';
import { type Installer, installRelease, type Preview, requireInstalled } from './install.ts';
import type { RunLock } from './lock.ts';
import { afterHelm, type Outcome } from './outcome.ts';
import { awaitSecrets, withAbsentSecret } from './written-secrets.ts';

interface HelmRun {
  readonly planned: Planned;
  readonly installer: Installer;
  readonly preview: Preview;
  readonly make: (steps: readonly Step[]) => Promise<void>;
  readonly lock: RunLock;
  readonly cleanup: AsyncDisposableStack;
}

/** Helm's default. */
const TIMEOUT_MS = 300_000;

export async function changeWithHelm({
  planned,
  installer,
  preview,
  make,
  lock,
  cleanup,
}: HelmRun): Promise<Outcome> {
  const { release, flags, progress } = installer;
  const { plan, run } = planned.situation;
  const { controllers, values } = preview.rendering;
  const timeoutMs = parseGoDuration(flags.timeout ?? '') || TIMEOUT_MS;
  const deps = { ...installer, namespace: plan.namespace, timeoutMs };
  const doctor = controllers && cleanup.use(new DoctorPod(controllers, deps));
  const isNewConnection =
    !release.current?.hasWorked || changesConnection(release.current.values, values);
  const waitsForHelm = (step: Step) => step.some((one) => 'file' in one || one.waitsForHelm);

  const isLoginUntried =
    doctor && isNewConnection && (await tryToReach(doctor, preview.rendering, run, deps));
  await make(planned.steps.filter((step) => !waitsForHelm(step)));
  if (isLoginUntried) await tryToLogIn(doctor, deps);
  await lock.requireHeld();
  await installRelease(installer, planned);
  // Until now, the old file has told the next run which of the release's values were generated.
  await make(planned.steps.filter(waitsForHelm));

  const unwritten = await awaitSecrets(deps, plan, preview.rendering);
  if (doctor) progress('running the doctor');
  const result = doctor?.run('installed');
  await requireInstalled(installer, planned).finally(() => result);
  return afterHelm(
    await result,
    plan,
    planned.lacksSecret ? withAbsentSecret(unwritten) : unwritten,
  );
}

/** Whether the doctor can run in a controller's pod, and how. */
import { advise, runnable } from '../../../shared/base/advice.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { Pod } from '../../../shared/wire/kubernetes.ts';
import type { ControllerPod } from '../../common/controllers/finder.ts';
import { about, type Finding } from '../finding.ts';

export interface ControllerContainer {
  readonly pod: ControllerPod;
  readonly name: string;
  /** The value of the controller's `--config`. */
  readonly config: string | undefined;
  readonly isReady: boolean;
  /** Why it isn't running. */
  readonly problem: Finding | undefined;
}

type ContainerStatus = NonNullable<NonNullable<Pod['status']>['containerStatuses']>[number];

export function controllerContainer(pod: ControllerPod): ControllerContainer {
  const { metadata, spec, status } = pod.json;
  const containers = spec?.containers ?? [];
  // A service mesh may put its proxy first.
  const container = containers.find(({ name }) => name === 'kubernetes-vault') ?? containers[0];
  const { name = '', command = [], args = [] } = container ?? {};
  const own = status?.containerStatuses?.find((one) => one.name === name);
  return {
    pod,
    name,
    config: configIn([...command, ...args]),
    isReady: own?.ready === true && !metadata?.deletionTimestamp,
    problem: own?.state?.running ? undefined : whyNotRunning(pod, name, own),
  };
}

/** The controller also accepts the flag with one dash, and with an equals sign. */
function configIn(words: readonly string[]): string | undefined {
  const at = words.findIndex((word) => /^--?config(?:=|$)/.test(word));
  return at < 0 ? undefined : (/=(.*)/.exec(words[at] ?? '')?.[1] ?? words[at + 1]);
}

function whyNotRunning(
  { namespace, name, json }: ControllerPod,
  container: string,
  own: ContainerStatus | undefined,
): Finding {
  const it = about('controllers', `${namespace}/${name}`);
  const ended = own?.state?.terminated ?? own?.lastState?.terminated;
  if (ended) {
    // Until the container runs again, its log is that of the run that has ended.
    const log = runnable(`kubectl -n ${namespace} logs ${name} -c ${container} --tail=20`);
    const reason = `it has exited with code ${ended.exitCode} (${sanitize(ended.reason ?? 'no reason')})`;
    return it.failed(reason, advise`read its log: ${log}`);
  }
  const unscheduled = json.status?.conditions?.find(
    ({ type, status }) => type === 'PodScheduled' && status === 'False',
  );
  const { reason, message } = own?.state?.waiting ?? unscheduled ?? {};
  const why = sanitize([reason, message].filter(Boolean).join(': '));
  const events = runnable(`kubectl -n ${namespace} describe pod ${name}`);
  return it.failed(`it has not started${why && ` (${why})`}`, advise`read its Events: ${events}`);
}

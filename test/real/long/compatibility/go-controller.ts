import { ANNOTATION } from '../../../../src/shared/wire/annotations.ts';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { until } from '../../../support/until.ts';
import { mintAsGo, OLD_PORT, pushAsGo } from './go-push.ts';
import type { OldInstallation } from './old-installation.ts';

/** A leading controller of the original, which lists pods again and again, and serves the waiting ones. */
export interface GoController {
  /** The pods for which it has minted, in that order. */
  readonly minted: readonly string[];
  /** Stops it after the pods that it is serving. */
  stop(): Promise<void>;
}

/** Starts one, which does not know what others have done before. */
export function startGoController(old: OldInstallation): GoController {
  const minted: string[] = [];
  let isOver = false;
  const done = until(
    'it is stopped',
    async () => {
      const waiting = await waitingPods(old);
      const news = waiting.filter(({ metadata }) => !minted.includes(metadata.name));
      minted.push(...news.map(({ metadata }) => metadata.name));
      await Promise.all(news.map((pod) => serve(pod, old)));
      return isOver;
    },
    60_000,
  );
  done.catch(() => undefined);
  return {
    minted,
    async stop() {
      isOver = true;
      await done;
    },
  };
}

/** The pods whose named init container runs. */
async function waitingPods({ plane }: OldInstallation): Promise<readonly KubeObject[]> {
  type List = { readonly items: readonly KubeObject[] };
  const { items } = await plane.request<List>('GET', '/api/v1/namespaces/default/pods');
  return items.filter(({ metadata, status }) => {
    const init = metadata.annotations?.[ANNOTATION.initContainer];
    const { initContainerStatuses: all = [] } = status;
    return all.some(({ name, state }: KubeObject) => name === init && state.running !== undefined);
  });
}

async function serve({ metadata, status }: KubeObject, old: OldInstallation): Promise<void> {
  const push = await mintAsGo(old.vault, old.oldVault.token);
  const isAnswered = async () => (await pushAsGo(status.podIP, OLD_PORT, push)) !== '';
  await until(`${metadata.name} is pushed to`, isAnswered);
}

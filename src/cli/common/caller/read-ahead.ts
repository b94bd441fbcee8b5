/** Reads KV secrets side by side, so that the rendering, which goes from one output to the next, doesn't wait for each. */
import { requestedSecrets } from '../../../pod/secrets/plan/plan.ts';
import type { PlannedFile } from '../../../pod/secrets/plan/planned-file.ts';
import { InitError } from '../../../shared/wire/termination.ts';
import { InputError } from '../manifests/input-error.ts';
import { mapInPool, READS_AT_ONCE } from './pool.ts';
import { type CallerRenderer, type Guard, isKvRead } from './render.ts';

export interface Rendering {
  readonly renderer: CallerRenderer;
  readonly guard: Guard;
  readonly files: readonly PlannedFile[];
}

/**
 * Reads what the files request outside any branch of a template, if Vault confirms that it is in a KV engine. Anything
 * else might create a lease. The renderer keeps each failure, and reports it when the rendering gets there.
 */
export async function readAhead(renderings: readonly Rendering[]): Promise<void> {
  const candidates = renderings.flatMap(({ renderer, guard, files }) =>
    requestedSecrets({ files })
      .filter(({ request }) => isKvRead(request, undefined))
      .map((requested) => ({ renderer, guard, requested })),
  );
  try {
    // With the engines known beforehand, the guards run, and print their paths, in the order of the manifest.
    const inKv = await mapInPool(candidates, async (one) => {
      const engine = await one.renderer.engineOf(one.requested.request).catch(ignoreOwnFailure);
      return engine && isKvRead(one.requested.request, engine) ? [one] : [];
    });
    await mapInPool(
      inKv.flat(),
      ({ renderer, guard, requested }) => renderer.load(guard, requested).catch(ignoreOwnFailure),
      READS_AT_ONCE,
    );
  } catch (error) {
    // This will end the command, so the pool has sent no further requests.
    if (!(error instanceof InputError)) throw error;
  }
}

/** An InitError concerns one secret, and doesn't affect the others. */
function ignoreOwnFailure(error: unknown): undefined {
  if (!(error instanceof InitError)) throw error;
}

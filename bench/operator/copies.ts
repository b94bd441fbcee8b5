/** Watches the real Secrets of both tools. */
import { until } from '../../test/support/until.ts';
import { watchLines } from '../rig/watch-lines.ts';
import { type Change, copyName, type Stage, type Tool } from './stage.ts';

export interface Copies {
  /** Waits until the tool's Secrets have all of these values, and returns how many seconds each has taken. */
  delaysOf(tool: Tool, changes: readonly Change[]): Promise<number[]>;
}

const COPIED_WITHIN_MS = 420_000;

export function watchCopies({ plane, undo }: Pick<Stage, 'plane' | 'undo'>): Copies {
  const seen = new Map<string, Pick<Change, 'value' | 'at'>>();
  const access = { url: plane.url, ca: plane.caPem, token: plane.adminToken };
  const watch = undo.use(
    watchLines(access, '/api/v1/secrets?watch=true', (line) => {
      const { metadata, data } = JSON.parse(line).object;
      const [id, value] = [`${metadata.namespace}/${metadata.name}`, atob(data?.key ?? '')];
      if (seen.get(id)?.value !== value) seen.set(id, { value, at: performance.now() });
    }),
  );
  return {
    delaysOf(tool, changes) {
      const delayOf = ({ namespace, name, value, at }: Change) => {
        const id = `${namespace}/${copyName(tool, name)}`;
        const copy = seen.get(id);
        if (copy?.value !== value) throw new Error(`the Secret ${id} lacks the latest value`);
        return (copy.at - at) / 1_000;
      };
      const delays = until('all secrets are copied', () => changes.map(delayOf), COPIED_WITHIN_MS);
      return Promise.race([delays, watch.failed]);
    },
  };
}

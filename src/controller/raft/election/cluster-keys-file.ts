import { parseClusterKeys } from '../../../shared/base/cluster-keys.ts';
import { messageOf } from '../../../shared/base/errors.ts';
import { type FileReading, followFile } from '../../../shared/base/keep-fresh.ts';
import type { Logger } from '../../../shared/base/logger.ts';
import type { RaftSettings } from '../../../shared/config/settings.ts';

type Keys = NonNullable<RaftSettings['keyFile']>['keys'];

/** The keys of the cluster, read again whenever their file changes. */
export interface ClusterKeysFile extends Disposable {
  /** Undefined where none are configured. */
  keys(): Keys | undefined;
}

/** If the changed file cannot be used, the keys stay as they were. */
export function followClusterKeys(
  keyFile: RaftSettings['keyFile'],
  reading: FileReading,
  logger: Logger,
): ClusterKeysFile {
  let keys = keyFile?.keys;
  if (keyFile === undefined) return { keys: () => keys, [Symbol.dispose]() {} };
  const { path } = keyFile;
  const file = followFile(path, reading, {
    changed(text) {
      const before = keys;
      keys = parseClusterKeys(text);
      if (isSame(before, keys)) return;
      logger.info({ file: path, keys: keys.length }, 'loaded the new cluster keys');
    },
    failed: (error) =>
      logger.error(
        { file: path, error },
        `cannot use the changed key file ${path}, so the old keys stay in use: ${messageOf(error)}`,
      ),
  });
  return { keys: () => keys, [Symbol.dispose]: () => file.stop() };
}

function isSame(before: Keys | undefined, keys: Keys): boolean {
  return before?.length === keys.length && keys.every((key, at) => before[at]?.equals(key));
}

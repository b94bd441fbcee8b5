import { access, constants } from 'node:fs/promises';
import { dirname } from 'node:path';
import { codeOf } from '../base/errors.ts';
import { sanitize } from '../base/sanitize.ts';
import { about, type Finding } from './finding.ts';

const REASONS: Readonly<Record<string, string>> = {
  EACCES: 'this user cannot write there',
  EROFS: 'the file system is read-only',
  ENOTDIR: 'a part of the path is a file',
};

/** Without this directory Raft cannot start, and this controller never becomes the leader. */
export async function examineRaftDir(raftDir: string, inPod: boolean): Promise<Finding> {
  const it = about('raft.dir');
  if (!inPod) return it.skipped('it can only be checked in the pod');
  for (let path = raftDir; ; path = dirname(path)) {
    try {
      await access(path, constants.W_OK | constants.X_OK);
      return it.ok(`${sanitize(raftDir)} is writable`);
    } catch (error) {
      const code = codeOf(error) || 'unknown';
      // Raft creates what is missing, so the first parent that exists decides.
      if (code === 'ENOENT' && dirname(path) !== path) continue;
      const reason = REASONS[code] ?? `error ${sanitize(code)}`;
      const remedy = `mount a volume at ${sanitize(raftDir)} that the controller's user can write to`;
      return it.failed(`Raft cannot store its data in ${sanitize(path)}: ${reason}`, remedy);
    }
  }
}

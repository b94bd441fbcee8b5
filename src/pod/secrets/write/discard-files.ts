import { readdirSync, rmSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { blockAppStarts, type VolumeDeps, writeFiles } from './write-files.ts';

/** The sets of files and their copy, and the markers of pending restarts. */
const HIDDEN_NAME = /^(\.\.|\.restart-)/;

/**
 * Removes the secrets from the volumes, so that the next write doesn't count as a change and restart the app. Other
 * files stay, because a container that an author has declared may share its volume with the app's data.
 */
export function discardFiles(deps: VolumeDeps): void {
  const { credentialsPath } = deps.settings;
  const { agentRoot, files, volumes } = deps.plan;
  if (agentRoot !== undefined) {
    for (const { path } of files) {
      rmSync(join(isAbsolute(path) ? agentRoot : credentialsPath, path), { force: true });
    }
    return;
  }
  // An empty set removes the links to the files.
  writeFiles(deps, []);
  for (const root of [credentialsPath, ...volumes.map((volume) => volume.root)]) {
    const hidden = readdirSync(root).filter((name) => HIDDEN_NAME.test(name));
    for (const name of hidden) rmSync(join(root, name), { recursive: true, force: true });
  }
  blockAppStarts(deps);
}

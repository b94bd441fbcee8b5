import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { codeOf } from '../../src/shared/base/errors.ts';
import { type Outcome, run } from './run.ts';

/** Runs apt-get. Without one, the outcome says so. */
export async function aptGet(args: readonly string[], cwd: string): Promise<Outcome> {
  try {
    return await run('apt-get', ['--quiet', ...args], { cwd });
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw error;
    return { ok: false, stdout: '', tail: 'there is no apt-get' };
  }
}

/** The options for an apt that knows no installed packages, and writes only into `folder`. It needs no root. */
export function ownAptOptions(folder: string, more: Readonly<Record<string, string>>): string[] {
  const [state, cache] = [join(folder, 'state'), join(folder, 'cache')];
  for (const path of [join(state, 'lists', 'partial'), join(cache, 'archives', 'partial')]) {
    mkdirSync(path, { recursive: true });
  }
  writeFileSync(join(state, 'status'), '');
  const settings = {
    'APT::Sandbox::User': 'root',
    'Acquire::Languages': 'none',
    'Acquire::Retries': '3',
    'Dir::Cache': cache,
    'Dir::State': state,
    'Dir::State::status': join(state, 'status'),
    ...more,
  };
  return Object.entries(settings).flatMap(([key, value]) => ['-o', `${key}=${value}`]);
}

/** Like `ownAptOptions`, for another release of Debian on the mirror that the machine uses. */
export async function suiteOptions(folder: string, suite: string): Promise<string[]> {
  const query = ['indextargets', '--no-release-info', '--format=$(REPO_URI)', 'Release: bookworm'];
  const mirrors = new Set((await aptGet(query, folder)).stdout.match(/\S+/g));
  const signed = '[signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]';
  const list = join(folder, 'sources.list');
  writeFileSync(list, [...mirrors].map((url) => `deb ${signed} ${url} ${suite} main\n`).join(''));
  return ownAptOptions(folder, { 'Dir::Etc::SourceList': list, 'Dir::Etc::SourceParts': '-' });
}

/** Runs the commands of the release workflow, with a registry of the test in place of GitHub's, and a stand-in for `gh`. */

import assert from 'node:assert/strict';
import { cpSync, existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parse } from 'yaml';
import { version } from '../../../src/shared/base/version.ts';
import { execute } from '../../../test/support/execute.ts';
import { findBinary } from '../../../test/support/real/process/binaries.ts';
import type { Registry } from '../../../test/support/real/registry.ts';
import { ScratchFolder } from '../../../test/support/real/scratch-folder.ts';
import { platformOf } from '../../../tools/images/platform.ts';
import { buildahEnvironment } from '../../../tools/servers/buildah.ts';

interface Step {
  readonly run?: string;
  readonly uses?: string;
  readonly with?: Readonly<Record<string, string>>;
}

interface Attempt {
  /** The subcommand of `gh release` that fails. */
  readonly failingGh?: string;
  /** A command that changes the build's files first. */
  readonly rebuild?: string;
  /** Stands for the action that signs. Without it, that step is skipped, as in a private repository. */
  readonly sign?: (subjects: string) => void;
}

const ROOT = join(import.meta.dirname, '../../..');
const JOBS: Record<'build' | 'publish', { steps: Step[] }> = parse(
  readFileSync(join(ROOT, '.github/workflows/release.yml'), 'utf8'),
).jobs;

export const { architecture: ARCHITECTURE } = platformOf(undefined, process.arch);
export const FAKE_GITHUB: string = new ScratchFolder('github').path;
export const GH: string = join(import.meta.dirname, 'gh');

/** The node's network reaches no packages, so the build takes the base of `make images`, and the site as it is. */
export async function runBuildJob({ host }: Registry): Promise<void> {
  const BASE = join(ROOT, 'dist', 'images', `base-${ARCHITECTURE}`);
  const isPrepared = [BASE, join(ROOT, 'dist', 'site')].every(existsSync);
  assert.ok(isPrepared, 'run `make images docs ENGINE=buildah` first');
  const make = JOBS.build.steps.find(({ run }) => run?.startsWith('make '))?.run ?? assert.fail();
  const env = {
    ...process.env,
    MAKEFLAGS: '',
    REGISTRY_HOST: host,
    GITHUB_REPOSITORY_OWNER: 'Team',
    PLATFORM: `linux/${ARCHITECTURE}`,
    BASE,
    // The kubelet remembers which images need a login, so these must differ from those of the other tests.
    REVISION: host,
  };
  await execute('bash', ['-ec', `${make} --old-file=build --old-file=docs`], { cwd: ROOT, env });
}

/** Each attempt gets a new runner, which has only the script and the build's files. */
export async function runPublishJob(registry: Registry, attempt: Attempt = {}): Promise<void> {
  const runner = new ScratchFolder('runner');
  cpSync(join(ROOT, 'tools/release/publish'), runner.file('tools/release/publish'));
  const programs = [GH, findBinary('buildah'), findBinary('helm')].map(dirname);
  const env = {
    ...buildahEnvironment(runner.file('home')),
    PATH: [...programs, process.env['PATH']].join(':'),
    REGISTRY_AUTH_FILE: runner.file('logins.json'),
    SSL_CERT_FILE: registry.caFile,
    GITHUB_ACTOR: registry.user,
    GITHUB_REF_NAME: `v${version()}`,
    GITHUB_SERVER_URL: 'https://github.example',
    GH_REPO: 'team/kubernetes-vault',
    GH_TOKEN: registry.password,
    FAKE_GITHUB,
    FAILING_GH: attempt.failingGh,
  };
  const artifact = JOBS.build.steps.at(-1)?.with?.['path'] ?? assert.fail();
  try {
    for (const { run, uses, with: inputs = {} } of JOBS.publish.steps) {
      if (run) {
        const { stdout, stderr } = await execute('bash', ['-ec', run], { cwd: runner.path, env });
        assert.ok(!`${stdout}${stderr}`.includes(registry.password));
      } else if (uses?.startsWith('actions/download-artifact@')) {
        const cwd = runner.file(inputs['path'] ?? '');
        cpSync(join(ROOT, artifact), cwd, { recursive: true });
        if (attempt.rebuild) await execute('sh', ['-ec', attempt.rebuild], { cwd });
      } else if (uses?.startsWith('actions/attest@')) {
        attempt.sign?.(readFileSync(runner.file(inputs['subject-checksums'] ?? ''), 'utf8'));
      }
    }
  } finally {
    runner.remove();
  }
}

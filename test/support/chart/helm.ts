import { fileURLToPath } from 'node:url';
import { execute } from '../execute.ts';
import { findBinary } from '../real/process/binaries.ts';
import { ScratchFolder } from '../real/scratch-folder.ts';

export const CHART = fileURLToPath(
  new URL('../../../deploy/helm/kubernetes-vault', import.meta.url),
);

/** The result of a run of helm. */
export interface HelmOutcome {
  readonly ok: boolean;
  readonly stdout: string;
  readonly stderr: string;
}

let home: ScratchFolder | undefined;

/** Runs the real helm, without the user's settings and cluster. */
export async function helm(...args: readonly string[]): Promise<HelmOutcome> {
  home ??= new ScratchFolder('helm');
  // With fewer garbage collections, a run takes less CPU time.
  const env = {
    HOME: home.path,
    PATH: '/usr/bin:/bin',
    KUBECONFIG: home.file('none'),
    GOGC: '800',
  };
  const options = { env, cwd: home.path };
  try {
    const { stdout, stderr } = await execute(findBinary('helm'), args, options);
    return { ok: true, stdout, stderr };
  } catch (error) {
    if (!(error instanceof Error && 'stdout' in error && 'stderr' in error)) throw error;
    return { ok: false, stdout: String(error.stdout), stderr: String(error.stderr) };
  }
}

/** @throws Error with helm's message if it failed */
export async function helmSucceeds(...args: readonly string[]): Promise<string> {
  const { ok, stdout, stderr } = await helm(...args);
  if (!ok) throw new Error(`helm ${args.join(' ')}: ${stderr}`);
  return stdout;
}

import { fileURLToPath } from 'node:url';
import { parseAllDocuments } from 'yaml';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { execute } from '../../support/execute.ts';
import { findBinary } from '../../support/real/process/binaries.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

/** The folders in deploy/ for `kubectl apply -k`. */
export type Overlay = 'base' | 'quick-start' | 'secured-external-ca';

export const OVERLAYS: readonly Overlay[] = ['base', 'quick-start', 'secured-external-ca'];

export const DEPLOY = fileURLToPath(new URL('../../../deploy', import.meta.url));

let home: ScratchFolder | undefined;

/** Its output. Warnings of the API server are in `stderr`. */
export interface KubectlAnswer {
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Runs kubectl, and waits for its end.
 * @throws Error with its output if it fails
 */
export async function kubectl(
  args: readonly string[],
  environment: Readonly<Record<string, string>>,
  input = '',
): Promise<KubectlAnswer> {
  // It has its cache there, and finds none of the user's own files.
  home ??= new ScratchFolder('kubectl');
  const env = { PATH: '/usr/bin:/bin', HOME: home.path, ...environment };
  return execute(findBinary('kubectl'), args, { env, input });
}

/** The objects of a folder, as `kubectl kustomize` renders them. */
export async function kustomized(overlay: Overlay): Promise<KubeObject[]> {
  const { stdout } = await kubectl(['kustomize', `${DEPLOY}/${overlay}`], {});
  return parseAllDocuments(stdout).map((document) => document.toJS() as KubeObject);
}

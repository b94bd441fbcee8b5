/** Runs the user's Helm so that it can't reach the user's cluster. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import type { Environment } from '../../../shared/base/user-text.ts';
import { MissingProgramError } from '../manifests/input-error.ts';
import { parseManifest } from '../manifests/manifests.ts';
import type { Source } from '../manifests/origins.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { exceededLimit, type Limits, optionsFor } from './limits.ts';
import type { TemporaryFolder } from './temporary-folder.ts';

const INSTALL_HELM = 'put Helm 3.13 or later on the PATH';

export interface Output {
  readonly source?: Source;
  readonly objects: readonly ManifestObject[];
  /** Helm's message, if it has failed. There are no objects then. */
  readonly failure: string | undefined;
}

/** Runs `helm template` with further arguments. */
export type Template = (...args: string[]) => Promise<Output>;

/** @param temporary for Helm's caches */
export function helmTemplate(
  {
    name,
    chart,
    namespace,
    foundValues,
  }: Readonly<
    Record<'name' | 'chart' | 'namespace', string> & { foundValues?: string | undefined }
  >,
  variables: Environment,
  temporary: TemporaryFolder,
  limits?: Limits,
): Template {
  const folder = temporary.path;
  const env = {
    // With HELM_DEBUG, Helm's errors would quote the manifests.
    ...Object.fromEntries(
      Object.entries(variables).filter(
        ([key]) => !/^(HELM_KUBE|HELM_DRIVER|HELM_DEBUG|KUBERNETES_)/.test(key),
      ),
    ),
    KUBECONFIG: join(folder, 'none'),
    KUBECACHEDIR: folder,
    // Discovery takes a request for each API, which Helm would otherwise slow down.
    HELM_BURST_LIMIT: '1000',
  };
  return async (...args) => {
    const all = ['template', name, ...args, `--namespace=${namespace}`];
    const { promise, resolve, reject } =
      Promise.withResolvers<[output: string, failure?: string]>();
    const helm = execFile('helm', all, { env, ...optionsFor(limits) }, (error, stdout, stderr) => {
      const exceeded = exceededLimit(error);
      if (exceeded) return reject(exceeded);
      if (error?.code === 'ENOENT')
        return reject(new MissingProgramError(`cannot find helm: ${INSTALL_HELM}`));
      // The error's own message is not used, because it has the values of --set.
      if (error === null) resolve([stdout]);
      else
        resolve([
          '',
          // Helm's advice to use --debug would change nothing here.
          stderr.replace(/^Use --debug flag.*/m, '').trim() ||
            `cannot run helm (${error.code ?? error.signal}): ${INSTALL_HELM}`,
        ]);
    });
    helm.stdin?.end();
    // Helm would outlive Ctrl-C for as long as its template runs.
    temporary.beforeRemoval(() => helm.kill('SIGKILL'));
    const [output, failure] = await promise;
    const input = { kind: 'chart', path: chart, values: foundValues } as const;
    const source = { file: "Helm's output", text: output, input };
    const { objects, isLossless } = parseManifest(output, source.file, input);
    return { source: { ...source, isLossless }, objects, failure };
  };
}

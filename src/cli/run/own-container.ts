/** Plans the files of a pod that declares our init container itself, with `VAULT_SECRETS` or `TEMPLATES_PATH`. */

import { join } from 'node:path/posix';
import type { PlannedFile } from '../../pod/secrets/plan/planned-file.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import { DEFAULT_CREDENTIALS_PATH } from '../../shared/wire/credentials-path.ts';
import type { Container } from '../../shared/wire/kubernetes.ts';
import { UNKNOWN } from '../common/admission/admit.ts';
import { ourContainer } from '../common/model/our-container.ts';
import { type PodModel, planPod } from '../common/model/pod-model.ts';
import { Expander } from './expander.ts';
import { type VariableSources, variablesOf } from './variables.ts';

interface OwnContainer {
  readonly container: Container;
  /** The volume to which it writes. */
  readonly volume: string | undefined;
  readonly plan: { readonly files: readonly PlannedFile[]; readonly environment: Environment };
  readonly problems: readonly string[];
}

export function planOwnContainer(
  model: PodModel,
  sources: Omit<VariableSources, 'container' | 'isAnnotated'>,
): OwnContainer | undefined {
  const container = ourContainer(model.pod);
  if (container === undefined) return undefined;
  const settings = new Map<string, string>();
  const expander = new Expander(settings);
  for (const one of variablesOf({ ...sources, container, isAnnotated: false }, [])) {
    const value = 'value' in one ? one.value : (sources.environment[one.name] ?? UNKNOWN);
    settings.set(one.name, one.kind === 'literal' ? expander.expand(value) : value);
  }
  if (!settings.get('VAULT_SECRETS') && !settings.get('TEMPLATES_PATH')) return undefined;
  // Templates see the caller's Vault.
  for (const name of ['VAULT_ADDR', 'VAULT_CACERT_BYTES']) settings.delete(name);
  const environment = { ...sources.environment, ...Object.fromEntries(settings) };
  const mounts = container.volumeMounts ?? [];
  const plan = planPod(model, { environment, mounts });
  const problems = plan.problems.map(({ variable, problem }) => `${variable} ${problem}`);
  const directory = settings.get('CREDENTIALS_PATH') || DEFAULT_CREDENTIALS_PATH;
  const volume = mounts.find((one) => join(`${one.mountPath}/`) === join(`${directory}/`))?.name;
  if (volume === undefined)
    problems.push(`run requires that ${container.name} mounts a volume at its CREDENTIALS_PATH`);
  return { container, volume, plan: { files: plan.files, environment }, problems };
}

import { join } from 'node:path';
import { parseGoDuration } from '../../shared/base/duration.ts';
import type { OwnTokenSettings } from '../../shared/base/secret.ts';
import { type Environment, readTextSync } from '../../shared/base/user-text.ts';
import { loadSettings } from '../../shared/config/load-settings.ts';
import { formatProblems } from '../../shared/config/problem.ts';
import type { ControllerSettings } from '../../shared/config/settings.ts';
import type { ClusterSecret } from '../../shared/wire/vault-secret.ts';

/** The chart has checked its shape. */
interface WriterFile {
  /** The ConfigMap that holds the file, as `NAMESPACE/NAME`. */
  readonly configMap: string;
  readonly refresh: string;
  readonly secrets: Readonly<Record<string, ClusterSecret>>;
}

export interface WriterSettings
  extends Pick<ControllerSettings, 'vault' | 'kubernetes' | 'health'>,
    Omit<WriterFile, 'refresh'> {
  readonly namespaceRoles: NonNullable<ControllerSettings['namespaceRoles']>;
  readonly login: Extract<OwnTokenSettings, { kind: 'kubernetes' }>;
  readonly refreshMs: number;
  /** writer.json, to compare with the ConfigMap during an upgrade. */
  readonly own: { readonly file: string; readonly text: string };
}

/** @throws Error with what is wrong */
export function loadWriterSettings(directory: string, variables: Environment): WriterSettings {
  const configFile = join(directory, 'kubernetes-vault.yml');
  const loaded = loadSettings(readTextSync(configFile), variables, readTextSync);
  if (!loaded.ok) throw new Error(formatProblems(configFile, loaded.problems));
  const { vault, kubernetes, health, namespaceRoles } = loaded.settings;
  if (namespaceRoles === undefined || vault.ownToken.kind !== 'kubernetes')
    throw new Error(`${configFile} needs namespaceRoles and vault.auth.kubernetes`);

  const file = join(directory, 'writer.json');
  const text = readTextSync(file);
  const { configMap, refresh, secrets }: WriterFile = JSON.parse(text);
  const refreshMs = parseGoDuration(refresh) ?? 0;
  if (refreshMs < 1_000) throw new Error(`${file}: refresh must be a duration of at least 1s`);
  const ofWriter = { configMap, refreshMs, secrets, own: { file, text } };
  return { vault, kubernetes, health, namespaceRoles, login: vault.ownToken, ...ofWriter };
}

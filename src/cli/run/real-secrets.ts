/** Finds the real Secrets that the input's VaultSecrets and writers and the access file would create, and where a container uses them. */
import type { Environment } from '../../shared/base/user-text.ts';
import type { Container, Volume } from '../../shared/wire/kubernetes.ts';
import { unusable } from '../../writer/entry-error.ts';
import { entryOfAccessFile } from '../../writer/entry-spec.ts';
import { UNKNOWN } from '../common/admission/admit.ts';
import type { CheckedWorkload } from '../common/lint/checked-workload.ts';
import type { Target } from '../common/model/target.ts';
import { type PlannedEntry, planEntry } from '../common/model/writer-entries.ts';

export interface RealSecret extends PlannedEntry {
  /** The variables of its writer, which templates see. */
  readonly environment: Environment;
}

/** Those of one namespace, by name. */
export type RealSecrets = ReadonlyMap<string | undefined, RealSecret>;

type Writer = Pick<CheckedWorkload, 'entries' | 'environment'>;

/** The access file's `secrets` for a namespace. */
export function accessFileWriter({ permissions }: Target, namespace: string): Writer {
  const entries = permissions
    ?.secretsIn(namespace)
    .map(([key, spec]) => planEntry(entryOfAccessFile(key, spec, [namespace]), undefined));
  return { entries, environment: { POD_NAMESPACE: namespace, VAULT_ADDR: UNKNOWN } };
}

export function realSecretsIn(namespace: string, writers: readonly Writer[]): RealSecrets {
  const secrets = new Map<string, RealSecret>();
  for (const { entries = [], environment } of writers) {
    for (const planned of entries.filter(({ entry }) => entry.namespaces.includes(namespace))) {
      const { name } = planned.entry;
      const sources = secrets.has(name)
        ? unusable(
            'invalid-source',
            'several VaultSecrets or entries describe it: keep only one in the input',
          )
        : planned.sources;
      secrets.set(name, { ...planned, sources, environment });
    }
  }
  return secrets;
}

type Projection = NonNullable<Volume['secret']> & { readonly secret: RealSecret };

/** The real Secrets in a volume of the type `secret` or `projected`. */
export function projectionsOf({ secret, projected }: Volume, known: RealSecrets): Projection[] {
  const { sources, ...mode } = projected ?? {};
  const parts = (sources ?? []).flatMap(({ secret: part }) =>
    part?.name ? { ...mode, ...part, secretName: part.name } : [],
  );
  return (secret ? [secret] : parts).flatMap((part) => {
    const found = known.get(part.secretName);
    return found ? { ...part, secret: found } : [];
  });
}

export function usesRealSecret(
  { env, envFrom, volumeMounts }: Container,
  volumes: readonly Volume[],
  known: RealSecrets,
): boolean {
  const mounted = volumes.filter(({ name }) => volumeMounts?.some((one) => one.name === name));
  return (
    (env ?? []).some(({ valueFrom }) => known.has(valueFrom?.secretKeyRef?.name)) ||
    (envFrom ?? []).some(({ secretRef }) => known.has(secretRef?.name)) ||
    mounted.some((volume) => projectionsOf(volume, known).length > 0)
  );
}

import { data, type Fields, NOTHING, type Outcome, VaultRefusal } from './call.ts';
import { textField } from './fields.ts';
import type { RoutedCall, SecretVersion } from './state.ts';

/** Mounts KV version 2, the one secrets engine here. */
export function enableKeyValue({ state, parameters, body }: RoutedCall): Outcome {
  const mount = parameters['mount'] ?? '';
  const { version } = (body['options'] ?? {}) as Fields;
  if (textField(body, 'type') !== 'kv' || version !== '2') {
    throw new VaultRefusal(400, 'only kv of version 2 can be mounted here');
  }
  if (state.secrets.has(mount)) throw new VaultRefusal(400, `path is already in use at ${mount}/`);
  state.secrets.set(mount, new Map());
  return NOTHING;
}

export function writeSecret(call: RoutedCall): Outcome {
  const secrets = secretsOf(call);
  const name = call.parameters['secret'] ?? '';
  const older = secrets.get(name) ?? [];
  const metadata = {
    created_time: new Date(call.state.clock.wallClock()).toISOString(),
    custom_metadata: null,
    deletion_time: '',
    destroyed: false,
    version: older.length + 1,
  };
  secrets.set(name, [...older, { data: (call.body['data'] ?? {}) as Fields, metadata }]);
  return data(metadata);
}

/** Returns the latest version, whichever the request names. */
export function readSecret(call: RoutedCall): Outcome {
  return data({ ...versionsOf(call).at(-1) });
}

export function readMetadata(call: RoutedCall): Outcome {
  const all = versionsOf(call).map(({ metadata }) => [metadata.version, metadata] as const);
  return data({ current_version: all.length, versions: Object.fromEntries(all) });
}

function versionsOf(call: RoutedCall): SecretVersion[] {
  const versions = secretsOf(call).get(call.parameters['secret'] ?? '');
  if (!versions) throw new VaultRefusal(404);
  return versions;
}

function secretsOf({ state, parameters, path }: RoutedCall): Map<string, SecretVersion[]> {
  const secrets = state.secrets.get(parameters['mount'] ?? '');
  if (!secrets) {
    throw new VaultRefusal(404, `no handler for route "${path}". route entry not found.`);
  }
  return secrets;
}

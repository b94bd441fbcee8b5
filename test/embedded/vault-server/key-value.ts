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

/** Keeps the latest version alone. */
export function writeSecret(call: RoutedCall): Outcome {
  const secrets = secretsOf(call);
  const name = call.parameters['secret'] ?? '';
  const metadata = {
    created_time: new Date(call.state.clock.wallClock()).toISOString(),
    custom_metadata: null,
    deletion_time: '',
    destroyed: false,
    version: (secrets.get(name)?.metadata.version ?? 0) + 1,
  };
  secrets.set(name, { data: (call.body['data'] ?? {}) as Fields, metadata });
  return data(metadata);
}

export function readSecret(call: RoutedCall): Outcome {
  const secret = secretsOf(call).get(call.parameters['secret'] ?? '');
  if (!secret) throw new VaultRefusal(404);
  return data({ ...secret });
}

function secretsOf({ state, parameters, path }: RoutedCall): Map<string, SecretVersion> {
  const secrets = state.secrets.get(parameters['mount'] ?? '');
  if (!secrets) {
    throw new VaultRefusal(404, `no handler for route "${path}". route entry not found.`);
  }
  return secrets;
}

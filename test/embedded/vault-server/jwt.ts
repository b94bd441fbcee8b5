/** The JWT auth method, for ES256 tokens and keys in the configuration. */
import { verify } from 'node:crypto';
import { fields, text } from '../../../src/shared/base/json.ts';
import { type Fields, listed, NOTHING, type Outcome, VaultRefusal } from './call.ts';
import { flagField, listField, secondsField, textField } from './fields.ts';
import type { JwtMount, RoutedCall } from './state.ts';
import { authOf } from './tokens.ts';

export function configureJwt(call: RoutedCall): Outcome {
  mountOf(call).keys = listField(call.body, 'jwt_validation_pubkeys');
  return NOTHING;
}

export function writeJwtRole(call: RoutedCall): Outcome {
  mountOf(call).roles.set(call.parameters['role'] ?? '', call.body);
  return NOTHING;
}

export function logInWithJwt(call: RoutedCall): Outcome {
  const { state, body, path, parameters } = call;
  const { keys, roles } = mountOf(call);
  const name = textField(body, 'role') ?? '';
  const role = roles.get(name);
  if (!role) throw new VaultRefusal(400, `role "${name}" could not be found`);
  const claims = verifiedClaims(textField(body, 'jwt') ?? '', keys);
  if (Number(claims['exp']) * 1_000 < state.clock.wallClock()) throw invalid('token is expired');
  const audiences = listField(role, 'bound_audiences');
  if (!listField(claims, 'aud').some((audience) => audiences.includes(audience))) {
    throw invalid('audience claim does not match any expected audience');
  }
  const isWithoutDefault = flagField(role, 'token_no_default_policy', false);
  const meta = { role: name };
  const token = state.tokens.create({
    policies: [...(isWithoutDefault ? [] : ['default']), ...listField(role, 'token_policies')],
    path,
    meta,
    alias: { mount: parameters['mount'] ?? '', name: userOf(claims, role), metadata: meta },
    orphan: true,
    ttlSeconds: secondsField(role, 'token_ttl'),
  });
  return { kind: 'auth', auth: authOf(token, token.ttlSeconds) };
}

function verifiedClaims(jwt: string, keys: readonly string[]): Fields {
  const [header = '', claims = '', signature = ''] = jwt.split('.');
  const [signed, bytes] = [Buffer.from(`${header}.${claims}`), Buffer.from(signature, 'base64url')];
  if (!keys.some((key) => verify('sha256', signed, { key, dsaEncoding: 'ieee-p1363' }, bytes))) {
    throw invalid('no known key successfully validated the token signature');
  }
  return JSON.parse(Buffer.from(claims, 'base64url').toString());
}

function userOf(claims: Fields, role: Fields): string {
  const claim = textField(role, 'user_claim') ?? '';
  const isPointer = flagField(role, 'user_claim_json_pointer', false);
  const steps = isPointer ? claim.split('/').slice(1) : [claim];
  const user = text(steps.reduce<unknown>((value, step) => fields(value)[step], claims));
  if (user === undefined) throw new VaultRefusal(400, `claim "${claim}" not found in token`);
  return user;
}

function invalid(why: string): VaultRefusal {
  return new VaultRefusal(400, `error validating token: ${why}`);
}

function mountOf({ state, parameters }: RoutedCall): JwtMount {
  const mount = state.jwtMounts.get(parameters['mount'] ?? '');
  if (!mount) throw new VaultRefusal(404, listed('unsupported path'));
  return mount;
}

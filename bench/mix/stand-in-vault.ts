import { randomUUID } from 'node:crypto';
import { type Handler, sendJson } from '../../test/embedded/exchange.ts';
import {
  CREATED_AT,
  type Delivered,
  firstVersion,
  uidOf,
  workloadIn,
  workloadOf,
} from './objects.ts';
import type { Servers } from './servers.ts';
import { NAMESPACE_ROLES, TOKEN_SECONDS } from './settings.ts';

/** The write that waits longest is old when the leader finds it, so the leader doesn't wait for further writes. */
const CHANGED_AT = CREATED_AT + 600_000;
const TOKEN = {
  policies: ['default'],
  renewable: true,
  ttl: TOKEN_SECONDS,
  creation_ttl: TOKEN_SECONDS,
  period: TOKEN_SECONDS,
};

/** The accessor is the pod's number, at the length of a real one. */
export function deliveredTo(pod: number): Delivered | undefined {
  const { hasSidecar, secrets } = workloadOf(pod);
  if (hasSidecar) return undefined;
  const versions = secrets.map((name) => firstVersion(name, CREATED_AT));
  return { accessor: String(pod).padStart(24, '0'), versions, leaseKey: String(pod) };
}

/** Answers the controllers' requests about the usual mix at once, and checks no rights. */
export function standInVault(): Pick<Servers, 'vault' | 'revokeLease' | 'changeSecret'> {
  const revoked = new Set<number | undefined>();
  const changed = new Set<string>();

  const answer = (path: string, body: string): object | undefined => {
    if (path.startsWith('secret/metadata/')) return metadata(changed.has(path));
    if (path.startsWith('sys/leases/lookup/')) {
      const holders = workloadIn(path).pods.filter((pod) => !revoked.has(pod));
      return { data: { keys: holders.map(String) } };
    }
    if (path === 'auth/token/lookup-accessor') return tokenOf(Number(JSON.parse(body).accessor));
    if (path === 'auth/token/lookup-self') return { data: TOKEN };
    if (path.startsWith('auth/token/renew-'))
      return { auth: { lease_duration: TOKEN_SECONDS, renewable: true } };
    if (path.endsWith('/secret-id') || path.startsWith('sys/internal/ui/mounts')) return wrapped();
    if (path.startsWith('sys/health')) return { sealed: false };
    return /^sys\/wrapping\/lookup|\/destroy$/.test(path) ? { data: {} } : undefined;
  };
  const vault: Handler = ({ url, body }, responder) => {
    const found = answer(url.slice('/v1/'.length), body);
    sendJson(responder, found ? 200 : 501, found ?? { errors: [`the stand-in lacks ${url}`] });
  };
  return {
    vault,
    revokeLease: async ({ pods }) => void revoked.add(pods[0]),
    changeSecret: async (name) => void changed.add(`secret/metadata/${name}`),
  };
}

function metadata(hasChanged: boolean): object {
  const writtenAt = (at: number) => ({ created_time: new Date(at).toISOString() });
  const versions = { 1: writtenAt(CREATED_AT), ...(hasChanged && { 2: writtenAt(CHANGED_AT) }) };
  return { data: { current_version: hasChanged ? 2 : 1, versions } };
}

function tokenOf(pod: number): object {
  const meta = { kv_uid: uidOf(pod), role_name: workloadOf(pod).namespace };
  return { data: { ...TOKEN, meta, path: `auth/${NAMESPACE_ROLES.mount}/login` } };
}

function wrapped(): object {
  const ids = { token: `s.${randomUUID()}`, wrapped_accessor: randomUUID() };
  return { wrap_info: { ...ids, ttl: 60, creation_time: new Date().toISOString() } };
}

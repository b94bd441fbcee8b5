/** The servers and the secrets that both tools share in the comparisons with External Secrets. */
import { createPublicKey, randomBytes, type webcrypto } from 'node:crypto';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import type { ControlPlane } from '../../test/support/real/control-plane.ts';
import type { OpenBao } from '../../test/support/real/openbao.ts';
import type { Lab } from '../rig/lab.ts';
import type { Program } from '../rig/program.ts';

export interface Stage {
  readonly lab: Lab;
  readonly plane: ControlPlane;
  readonly vault: OpenBao;
  readonly namespaces: readonly string[];
  /** Each namespace has a secret of each of these names in its folder. */
  readonly names: readonly string[];
  readonly intervalSeconds: number;
  /** Ends the programs when the scenario is over. */
  readonly undo: AsyncDisposableStack;
}

export const TOOLS = ['ours', 'theirs'] as const;
export type Tool = (typeof TOOLS)[number];

/** The programs whose CPU time and memory are added up, by the prefix of their figures. */
export type Groups = Readonly<Record<string, readonly Program[]>>;

/** A tool that lacks only its objects, and the program that copies the secrets. */
export interface Installed {
  /** The object that asks for the copy of a secret. */
  objectFor(secret: SecretInVault): KubeObject;
  /** Starts that program, and returns all of the tool's programs. */
  start(): Promise<Groups>;
}

export interface SecretInVault {
  readonly namespace: string;
  readonly name: string;
}

/** A write in Vault. */
export interface Change extends SecretInVault {
  readonly value: string;
  /** By `performance.now()`. */
  readonly at: number;
}

export const REQUESTS_AT_ONCE = 8;

export function secretsOf({
  namespaces,
  names,
}: Pick<Stage, 'namespaces' | 'names'>): SecretInVault[] {
  return namespaces.flatMap((namespace) => names.map((name) => ({ namespace, name })));
}

/** The name of the real Secret in which a tool keeps its copy. */
export function copyName(tool: Tool, name: string): string {
  return `${tool}-${name}`;
}

export async function createNamespace(
  { plane }: Pick<Stage, 'plane'>,
  name: string,
): Promise<void> {
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name } });
}

/** Gives a secret a new value of 1 kB. */
export async function writeSecret(
  vault: OpenBao,
  { namespace, name }: SecretInVault,
): Promise<Change> {
  const key = randomBytes(500).toString('hex');
  const at = performance.now();
  await vault.request('POST', `secret/data/apps/${namespace}/${name}`, { data: { key } });
  return { namespace, name, value: key, at };
}

/** The keys that verify the cluster's service account tokens, as PEM. */
export async function signingKeys(plane: ControlPlane): Promise<string[]> {
  const { keys } = await plane.request<{ keys: webcrypto.JsonWebKey[] }>('GET', '/openid/v1/jwks');
  return keys.map((key) =>
    String(createPublicKey({ key, format: 'jwk' }).export({ type: 'spki', format: 'pem' })).trim(),
  );
}

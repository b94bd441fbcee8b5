import type { Clock, Random } from '../../../src/shared/base/clock.ts';
import type { Fields, Outcome, VaultCall } from './call.ts';
import type { Rule } from './policy.ts';
import type { Token, Tokens } from './tokens.ts';

/** Everything the embedded Vault knows. */
export interface State {
  readonly clock: Clock;
  readonly random: Random;
  readonly tokens: Tokens;
  readonly policies: Map<string, readonly Rule[]>;
  /** The roles of each AppRole mount; a mount is a key without slashes at its ends. */
  readonly appRoles: Map<string, Map<string, AppRole>>;
  readonly jwtMounts: Map<string, JwtMount>;
  readonly tokenRoles: Map<string, TokenRole>;
  /** The secrets of each mount of KV version 2, by their path below `data/`. */
  readonly secrets: Map<string, Map<string, SecretVersion[]>>;
  /** What wrapping tokens hold, by their id. */
  readonly wrapped: Map<string, Wrapped>;
  sealed: boolean;
}

export interface AppRole {
  readonly name: string;
  /** All that was ever written to the role. */
  readonly settings: Fields;
  roleId: string;
  readonly bindSecretId: boolean;
  readonly secretIdNumUses: number;
  readonly secretIdTtl: number;
  /** What the CIDR blocks of a secret_id, and of its tokens, must be within. */
  readonly secretIdCidrs: readonly string[];
  readonly tokenCidrs: readonly string[];
  readonly tokenPolicies: readonly string[];
  readonly tokenTtl: number;
  readonly tokenPeriod: number;
  readonly secretIds: Map<string, SecretId>;
}

export interface JwtMount {
  /** PEM. */
  keys: readonly string[];
  /** As they were written. */
  readonly roles: Map<string, Fields>;
}

export interface SecretId {
  readonly id: string;
  readonly accessor: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly cidrs: readonly string[];
  readonly tokenCidrs: readonly string[];
  readonly ttl: number;
  readonly expiresAt: number;
  /** Logins left; 0 for no limit. */
  usesLeft: number;
}

export interface TokenRole {
  readonly allowedPolicies: readonly string[];
  readonly orphan: boolean;
  readonly renewable: boolean;
  readonly period: number;
  readonly explicitMaxTtl: number;
}

export interface SecretVersion {
  readonly data: Fields;
  readonly metadata: Fields & { readonly version: number };
}

export interface Wrapped {
  readonly outcome: Outcome;
  readonly creationPath: string;
  /** RFC 3339. */
  readonly creationTime: string;
  readonly ttlSeconds: number;
}

/** A call on its way through a route, with what its path says. */
export interface RoutedCall extends VaultCall {
  readonly state: State;
  readonly parameters: Readonly<Record<string, string>>;
  readonly body: Fields;
  /** Undefined only on routes that need no token. */
  readonly caller: Token | undefined;
}

import assert from 'node:assert/strict';
import type { Role } from '../../../src/shared/wire/role.ts';
import { parseRoleName } from '../../../src/shared/wire/role-name.ts';

export function namedRole(name: string): Role {
  return { kind: 'named', name: parseRoleName(name) ?? assert.fail(name) };
}

export function namespaceRole(name: string, mount = 'pods'): Role {
  return { kind: 'namespace', mount, name: parseRoleName(name) ?? assert.fail(name) };
}

/** The format of the file that `apply -f` and `setup -f` read. */
import * as z from 'zod/mini';
import { fileFormat } from '../../../../shared/config/schema/file-format.ts';
import { group } from '../../../../shared/config/schema/value-types.ts';
import { ALL_OPTIONS } from './options.ts';

const KEYS = ALL_OPTIONS.flatMap(({ name, type, key }) =>
  key ? [[name, z.optional(type.schema).check(z.meta({ example: key.example }))] as const] : [],
);

export const ACCESS_FILE = fileFormat(
  group('What `kubernetes-vault apply -f` prepares in Vault.', Object.fromEntries(KEYS)),
  // Without its service accounts, a grant would apply to the whole namespace.
  ([first, , inGrant]) =>
    inGrant === 'service-accounts' ||
    ALL_OPTIONS.some(({ name, key }) => name === first && key?.limitsAccess),
);

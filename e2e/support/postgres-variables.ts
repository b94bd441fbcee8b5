import type { Postgres } from '../../test/support/real/postgres.ts';
import { ADDRESSES } from '../cluster/layout.ts';

/** The variables with which the database guide's commands reach PostgreSQL as its administrator. */
export function postgresVariables(
  { port, admin }: Postgres,
  database = 'postgres',
): Record<string, string> {
  return {
    PGHOST: ADDRESSES.node,
    PGPORT: String(port),
    PGDATABASE: database,
    PGUSER: admin.username,
    PGPASSWORD: admin.password,
  };
}

/** What both forms of `cleanup` start with. */
import type { Cleanup } from './removal.ts';

export interface CleanupCommand {
  /** Empty for all namespaces that no longer exist. */
  readonly namespaces: readonly string[];
  readonly cluster?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly includeCustomRoles?: boolean;
  /** Whether it covers everything that a new team would inherit with the names. The remaining options require this. */
  readonly all?: boolean;
  readonly destroySecrets?: boolean;
  readonly destroyDatabaseRoles?: boolean;
  /** Names of Vault policies. */
  readonly ignoreReaders?: readonly string[];
}

export interface Terminal {
  readonly stdin: NodeJS.ReadableStream;
  readonly print: (text: string) => void;
  readonly complain: (text: string) => void;
}

export interface Run extends Terminal {
  readonly cleanup: Cleanup;
  /** Writes a line with the program's name to standard error. */
  readonly say: (line: string) => void;
  /** Call this before the first change. */
  readonly beginRemoval: () => void;
  /** Warns of the leases that Vault has failed to revoke, and tells whether one of them expired during the removal. */
  readonly leavesLeases: () => Promise<boolean>;
}

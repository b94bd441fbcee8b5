import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseCertificates } from '../../../shared/base/pem.ts';
import type { ReadFile } from '../../../shared/base/user-text.ts';
import type { Server } from './server.ts';

/**
 * Returns the certificates in the files under VAULT_CAPATH, or undefined if that variable is not set.
 * @throws Error if the directory has none
 */
export function readCaPath(server: Server, readFile: ReadFile): string | undefined {
  const directory = server.get('CAPATH');
  if (directory === undefined) return undefined;
  // A directory such as /etc/ssl/certs has several links to each certificate.
  const certificates = new Set(
    orNone(() => readdirSync(directory, { recursive: true, encoding: 'utf8' })).flatMap((name) =>
      orNone(() => parseCertificates(readFile(join(directory, name)))),
    ),
  );
  if (certificates.size > 0) return [...certificates].join('\n');
  throw new Error(
    `${server.nameOf('CAPATH')} must be a readable directory with PEM certificates, but none was found in ${directory}`,
  );
}

/** The directory may also hold subdirectories, broken links, and files of other types. Skipping one never adds trust. */
function orNone(read: () => string[]): string[] {
  try {
    return read();
  } catch {
    return [];
  }
}

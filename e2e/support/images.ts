import { version } from '../../src/shared/base/version.ts';

/** The name of this version's image in the cluster. */
export function imageOf(program: string): string {
  const prefix = process.env['E2E_IMAGE_PREFIX'];
  return `${prefix ? `${prefix}/` : ''}${program}:${version()}`;
}

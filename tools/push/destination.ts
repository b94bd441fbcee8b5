import { IMAGE_PATH } from '../../src/cli/common/access/options/names.ts';
import { Failure } from '../servers/failure.ts';

/** Where `make push` puts the images and the charts. */
export interface Destination {
  /** The registry's host, with its port. */
  readonly host: string;
  /** The prefix of the images' names, without a slash at its end. */
  readonly images: string;
  /** The charts have a folder of their own, because one has the name and the tag of an image. */
  readonly charts: string | undefined;
  readonly isPlainHttp: boolean;
}

const EXAMPLE = 'make push REGISTRY=registry.example/team';
const PREFIX = new RegExp(`^${IMAGE_PATH}$`);
/** Docker takes any other first part of a name for an account on Docker Hub. */
const HOST = /[.:]|^localhost$/;
export const DOCKER_HUB = /(?:^|\.)docker\.io$/;

/**
 * Reads REGISTRY, PLAIN_HTTP and WITHOUT.
 * @throws Failure that does not repeat a malformed REGISTRY, which may contain a password
 */
export function readDestination(env: NodeJS.ProcessEnv): Destination {
  const images = env['REGISTRY']?.replace(/\/+$/, '');
  if (!images) throw new Failure(`REGISTRY is not set. Name your registry, as in: ${EXAMPLE}`);
  const [host = ''] = images.split('/');
  if (!PREFIX.test(images) || !HOST.test(host)) {
    throw new Failure(
      `REGISTRY must be a host and an optional lowercase path, without https://, a user or a tag, as in: ${EXAMPLE}`,
    );
  }
  const charts = env['WITHOUT'] === 'charts' ? undefined : `oci://${images}/charts`;
  if (charts && DOCKER_HUB.test(host)) {
    throw new Failure(
      'Docker Hub has no nested repositories, which the charts need. Add WITHOUT=charts, and install them from deploy/helm.',
    );
  }
  return { host, images, charts, isPlainHttp: env['PLAIN_HTTP'] === '1' };
}

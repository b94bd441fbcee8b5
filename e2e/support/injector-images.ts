import { findBinary } from '../../test/support/real/process/binaries.ts';
import { buildScratchImage } from '../cluster/scratch-image.ts';

/** OpenBao's agent as `vault`, with the shell by which the injector starts it. */
export const AGENT_IMAGE = 'docker.io/local/vault-agent:bench';
export const INJECTOR_IMAGE = 'docker.io/local/vault-k8s:bench';

/** Gives the archives of both images, each made in an empty folder. */
export function buildPeerImages(folder: () => string) {
  const shell = findBinary('busybox-static');
  const agent = buildScratchImage({
    name: AGENT_IMAGE,
    entrypoint: ['/bin/vault'],
    programs: { vault: findBinary('openbao'), sh: shell, base64: shell },
    folder: folder(),
  });
  const injector = buildScratchImage({
    name: INJECTOR_IMAGE,
    entrypoint: ['/bin/vault-k8s'],
    programs: { 'vault-k8s': findBinary('vault-k8s') },
    folder: folder(),
  });
  return Promise.all([agent, injector]);
}

/**
 * Everything that the init container uses of src/secrets. The entry point imports this file on demand, so that the
 * sidecar of a pod without secrets does not keep that code in memory.
 */
export { checkSecrets } from '../../secrets/check.ts';
export { planPodSecrets } from '../../secrets/secret-files.ts';

/**
 * Everything that the init container uses of src/pod/secrets. The entry point imports this file on demand, so that the
 * sidecar of a pod without secrets does not keep that code in memory.
 */
export { checkSecrets } from '../../pod/secrets/plan/check.ts';
export { planPodSecrets } from '../../pod/secrets/secret-files.ts';

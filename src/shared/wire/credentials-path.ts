/** Where the init container writes a pod's files, and where the app finds them, unless the pod sets another directory. */
export const DEFAULT_CREDENTIALS_PATH = '/var/run/secrets/boostport.com';

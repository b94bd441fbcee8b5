/**
 * With SUBPATH_COPY, each volume has a second copy of its files in this folder, which the apps mount by `subPath`. The
 * folder belongs to our container, so unlike the volume's root it can hold symlinks that every user may follow
 * (docs/adr/0021-secrets-as-files.md). No file of a pod can have a name that begins with two dots.
 */
export const COPY_FOLDER = '..files';

/** Reads from a failed pull whether a tag exists. Only the registry's answer for the tag's manifest decides that. */
import { DOCKER_HUB } from './destination.ts';

/** `unreadable` means that the manifest exists, but that what it names could not be pulled. */
export type Presence = 'absent' | 'other-platform' | 'unreadable' | 'unknown';

const OTHER_PLATFORM =
  /match the specified platform|no match(?:ing manifest)? for|no image found in/;

/** Docker announces the manifest, and every program knows a digest or a blob only from a manifest. */
const AFTER_MANIFEST =
  /Pulling from |sha256[:/]|\bblob\b(?![./-])|image configuration|failed to copy|perform "Fetch"/;

/** How Docker, containerd, Podman, buildah and Helm report a 404 for the manifest. */
const NO_MANIFEST = [
  /(?:manifest|name)[ _]unknown/i,
  /\/[\w.-]+:[\w.+-]+"?: not found$/m,
  /manifest for \S+ not found/,
  /reading manifest .*(?:not found|StatusCode: 404)/i,
  // Harbor
  /(?:repository|artifact) \S+ not found/,
  // Quay, for as long as it could restore a deleted tag
  /was deleted or has expired/,
];

/** "Permission denied" is about a local file or socket. */
export const REFUSED =
  /unauthorized|forbidden|(?<!permission )denied|authentication required|no basic auth|credential not found/i;

/**
 * These registries deny access to a repository until its first push. Whoever may push to them may also pull, so if the
 * login is the cause instead, the push is denied too, and replaces nothing. Others, such as Amazon ECR, can allow a push alone.
 */
const HIDE_NEW_REPOSITORIES = [DOCKER_HUB, /^quay\.io$/, /^ghcr\.io$/];
/** A Quay on a host of its own. */
const DENIED_BY_QUAY = 'access to the requested resource is not authorized';

/** @param output all that the pull has printed */
export function presenceAfter(output: string, host: string): Presence {
  if (OTHER_PLATFORM.test(output)) return 'other-platform';
  if (AFTER_MANIFEST.test(output)) return 'unreadable';
  if (NO_MANIFEST.some((words) => words.test(output))) return 'absent';
  const hidesNew =
    HIDE_NEW_REPOSITORIES.some((name) => name.test(host)) || output.includes(DENIED_BY_QUAY);
  return hidesNew && REFUSED.test(output) ? 'absent' : 'unknown';
}

/** The files that must spell out the version of package.json, and where they do so. */

const VERSION = String.raw`\d+\.\d+\.\d+(?:-[\w.-]*\w)?`;

/** Replaces each version that follows the pattern `before`. */
function versionAfter(before: string): (text: string, version: string) => string {
  const pattern = new RegExp(`(?<=${before})${VERSION}`, 'gm');
  return (text, version) => text.replace(pattern, version);
}

/**
 * The tags of our images, also in a shell loop over `$name`. The Go program's images keep theirs, and so does a
 * sentence about an earlier version.
 */
export const withImageTags = versionAfter(
  String.raw`(?:(?<!boostport/)\bkubernetes-vault(?:-init|-sample-app)?|/\$name):`,
);

export const withChartVersion = versionAfter('^(?:version|appVersion): ');

export const withLockVersion = versionAfter(String.raw`"name": "kubernetes-vault",\s+"version": "`);

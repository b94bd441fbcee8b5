/** The version of package.json: where other files must spell it out, and whether it is a new one. */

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

/** The chart's version in the manifests for Flux and Argo CD, and in the command that downloads it. */
export const withPinnedChart = versionAfter('(?:tag|targetRevision): |gh release download v');

/** The version in the commands that download the command line. */
export const withDownloadVersion = versionAfter('^ *VERSION=');

/** Says what to do if the version has been released already. */
export function reusedVersionProblem(version: string, lastRelease: string): string | undefined {
  if (version !== lastRelease) return undefined;
  return `package.json still has the version of the last release, ${version}. Nodes that have an image with that tag would not pull the new one: follow "A new version" in CONTRIBUTING.md`;
}

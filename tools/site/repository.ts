/** The repository that the site is built from. The pages can't name it, because each fork and mirror has its own address. */

/**
 * Reads SOURCE, as the images' labels do, or else the variables of GitHub Actions. Undefined if there is neither.
 * @throws Error if the address must not or can't be published
 */
export function repositoryOf(env: NodeJS.ProcessEnv): string | undefined {
  const { SOURCE, GITHUB_SERVER_URL, GITHUB_REPOSITORY } = env;
  const onGitHub = GITHUB_SERVER_URL && GITHUB_REPOSITORY;
  const address = SOURCE || (onGitHub && `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}`);
  if (!address) return undefined;
  if (!/^https?:\/\/[\w.:-]+\/[\w.~/-]+$/.test(address)) {
    throw new Error("SOURCE must be the repository's https:// address, without credentials");
  }
  return address;
}

/** Where a page first asks for a clone of the repository, adds a link and the command. */
export function withCloneCommand(page: string, repository: string | undefined): string {
  if (repository === undefined) return page;
  return page.replace(
    /(?<=\bclone\s(?:of\s)?)(?:this|the)\srepository/i,
    `<a href="${repository}">$&</a> (<code>git clone ${repository}</code>)`,
  );
}

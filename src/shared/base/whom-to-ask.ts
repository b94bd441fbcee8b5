import type { Contact } from './advice.ts';

export const WHOM_TO_ASK = "If you don't have permission, ask your platform team.";
export const ASK_NAMESPACE_ADMIN = "To change the writer's release, ask an admin of the namespace.";

/** What an Event adds to its remedy. A remedy gets its contact from a tag in advice.ts, such as `forPlatform`. */
export const SENTENCE_BY_CONTACT: Readonly<Record<Contact, string | undefined>> = {
  'vault-admin': undefined,
  platform: WHOM_TO_ASK,
  'namespace-admin': ASK_NAMESPACE_ADMIN,
  nobody: undefined,
};

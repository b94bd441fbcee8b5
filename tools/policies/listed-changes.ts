export interface ListedChange {
  /** A field of a pod, such as `INIT.securityContext.runAsUser`. */
  readonly path: string;
  readonly text: string;
}

/** The changes that a policy admits to in the comment at its top, in lines of the form `#   PATH: TEXT`. */
export function listedChanges(policy: string): ListedChange[] {
  return [...policy.matchAll(/^# {3}(\S+): (.+)$/gm)].map(([, path = '', text = '']) => ({
    path,
    text,
  }));
}

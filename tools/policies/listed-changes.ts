/** The fields of a pod that the header of a policy lists as changed, such as `INIT.securityContext.runAsUser`. */
export function listedChanges(policy: string): string[] {
  return [...policy.matchAll(/^# {3}(\S+): .+$/gm)].map(([, path = '']) => path);
}

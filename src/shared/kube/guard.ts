/** A guard is a ValidatingAdmissionPolicy that limits a right of the controllers further than RBAC can. */
import { asKubeError } from './api/kube-error.ts';

/** @throws any other error of the request */
export async function isDeniedByGuard(request: Promise<unknown>): Promise<boolean> {
  try {
    await request;
    return false;
  } catch (error) {
    if (asKubeError(error).reason === 'guard-denied') return true;
    throw error;
  }
}

/** @param error the `detail` of a KubeError, which is cut at 200 characters, so long names can push out the verb */
export function isRbacRefusal(error: string): boolean {
  return /is forbidden: User "|cannot \w+ resource/.test(error);
}

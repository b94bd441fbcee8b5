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

import { execute } from '../../test/support/execute.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
// That module refuses to load unless a cluster was chosen for the tests.
import './kubectl.ts';

/**
 * Applies a manifest as one sync of Flux does, which removes the fields that kubectl has added. Use it only in long tests,
 * because `make ci` doesn't build tools/servers/flux-sync.
 * @param manifest YAML or JSON, in which each object names its namespace
 * @returns a line for each object, such as `Deployment/shop/web created`, or with `configured` or `unchanged`
 */
export async function fluxSync(manifest: string): Promise<string> {
  return (await execute(findBinary('flux-sync'), [], { input: manifest })).stdout.trim();
}

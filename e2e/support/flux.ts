import { execute } from '../../test/support/execute.ts';
import { obtained } from '../../tools/servers/obtained.ts';
// That module refuses to load unless a cluster was chosen for the tests.
import './kubectl.ts';

/**
 * Applies a manifest as one sync of Flux does, which removes the fields that kubectl has added. Use it only in long tests,
 * because the first call builds tools/servers/flux-sync.
 * @param manifest YAML or JSON, in which each object names its namespace
 * @returns a line for each object, such as `Deployment/shop/web created`, or with `configured` or `unchanged`
 */
export async function fluxSync(manifest: string): Promise<string> {
  const program = await obtained('flux-sync', process.env);
  return (await execute(program, [], { input: manifest })).stdout.trim();
}

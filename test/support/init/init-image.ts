import { entryPointOf } from '../images/entry-point.ts';

/** Variables that make the built program run as it does in the image. */
export function asInImage(): Record<string, string> {
  const { options, variables } = entryPointOf('init');
  return { ...variables, NODE_OPTIONS: options.join(' ') };
}

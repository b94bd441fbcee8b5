import { Program } from '../program.ts';
import { until } from '../until.ts';
import { builtProgram } from './programs.ts';

/** Starts `kubernetes-vault status`. */
export function statusCommand(
  args: readonly string[],
  variables: Record<string, string> = {},
): Program {
  const [file, environment] = [builtProgram('kubernetes-vault'), { BROWSER: 'none', ...variables }];
  return new Program({ name: 'status', file, args: ['status', ...args], environment });
}

/** The address of the status page, once the program has printed it. */
export function pageOf(program: Program, withinMs = 60_000): Promise<string> {
  const address = () => /status page.* (http:\S+)/i.exec(program.printed)?.[1];
  return until('the status page is served', address, withinMs).catch((cause: unknown) => {
    throw new Error(`${program.name} serves no status page:\n${program.printed}`, { cause });
  });
}

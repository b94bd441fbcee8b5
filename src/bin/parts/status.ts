import type { CommandOf } from '../command-line/parse.ts';
import { runStatus } from '../command-line/status.ts';

export async function carryOut(command: CommandOf<'status'>): Promise<number> {
  const run = () => runStatus({ ...command.options, ...command.choice });
  if (command.choice === undefined) return await run();
  // Only the check of these flags needs the YAML parser. Otherwise, kubectl alone reads the kubeconfig.
  const { inChosenCluster } = await import('../command-line/choice.ts');
  return await inChosenCluster(command, run);
}

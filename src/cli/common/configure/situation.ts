import type { Fields } from '../../../shared/base/json.ts';
import { quoted } from '../../../shared/base/shell-quote.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { choiceFlags } from '../../../shared/kube/api/kubeconfig-choice.ts';
import type { namesInVault, SetupPlan } from '../access/plan.ts';
import { type AsGiven, Refusal } from './refusal.ts';
import type { ValuesFiles } from './values-files.ts';
import type { VaultState } from './vault-state.ts';

/** The flags that `apply` and the script have in common. */
export interface RunFlags {
  readonly dryRun?: boolean | undefined;
  readonly asGiven?: AsGiven | undefined;
  readonly rulesChecked?: boolean | undefined;
  readonly addPolicy?: string | undefined;
}

export interface Run extends RunFlags {
  /** The command line of this run. Advice only adds a flag to it, so that a dry run stays a dry run. */
  readonly thisRun: string;
  /** How the user's shell calls the same Vault, such as `vault`. */
  readonly vaultCli: string;
  /** The plan was made when the script was printed, and may be outdated. */
  readonly isScript?: boolean;
  /** The run tries a new connection from a pod, which knows better than this machine. */
  readonly triesConnection?: boolean;
  /** A script has no access to the cluster. */
  readonly client?: KubeClient;
  /** Asks the cluster for the roles that new pods would get. The answer is undefined if it can't tell. */
  readonly futureRoles?: (
    client: KubeClient,
    plan: SetupPlan,
  ) => Promise<ReadonlySet<string> | undefined>;
}

/** Everything that the changes are planned from. */
export interface Situation {
  readonly plan: SetupPlan;
  readonly names: ReturnType<typeof namesInVault>;
  readonly vault: VaultState;
  readonly files: ValuesFiles;
  readonly run: Run;
}

/** Repeats the arguments for `thisRun`. A later `--as-given=…` would replace the flag without a value anyway. */
export function commandLine(start: string, args: readonly string[]): string {
  const words = args.filter((word, at) => word !== '--as-given' || /^\w/.test(args[at + 1] ?? ''));
  return [start, ...words.map((word) => (/^[\w@+=:,./-]+$/.test(word) ? word : quoted(word)))].join(
    ' ',
  );
}

/** The user's shell may be set up for another Vault or cluster, so this command names both. */
export function cleanupCommand({ cluster }: SetupPlan, run: Run, ...args: string[]): string {
  const program = run.vaultCli.replace(/\w+$/, 'kubernetes-vault');
  const target = `--cluster ${cluster.name}${choiceFlags(cluster.choice ?? {})}`;
  return [program, 'cleanup', ...args, target].join(' ');
}

/** A shell command that writes to a path of Vault, indented for a message. */
export function writeCommand({ vaultCli }: Run, path: string, body: Fields): string {
  return `  printf %s ${quoted(JSON.stringify(body))} | ${vaultCli} write ${path} -`;
}

/** A setting that an administrator has made by hand is never undone, except by that administrator. */
export function refuseToUndo(run: Run, path: string, body: Fields, conflict: string): never {
  throw new Refusal(
    conflict,
    'To give up that setting, run this command, and then try again:',
    writeCommand(run, path, body),
  );
}

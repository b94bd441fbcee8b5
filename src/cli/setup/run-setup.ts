/** Looks at the cluster and at Vault's address, and prints a script or a Terraform file. Changes nothing. */
import { loadOptions } from '../common/access/options/load-options.ts';
import { type SetupCommand, SetupError } from '../common/access/options/options.ts';
import { installationObjections } from '../common/configure/destination.ts';
import { reportFailure } from '../common/configure/failure.ts';
import { loadPlan, type PlanDeps } from '../common/configure/load-plan.ts';
import { type AsGiven, requireConsent } from '../common/configure/refusal.ts';
import { removalScript, setupScript } from './script.ts';
import { setupTerraform } from './terraform/terraform.ts';

export type SetupFlags = SetupCommand & { readonly asGiven?: AsGiven | undefined };

interface SetupDeps extends PlanDeps {
  readonly print: (text: string) => void;
}

/** Returns the exit code. */
export async function runSetup(
  { asGiven, ...flags }: SetupFlags,
  deps: SetupDeps,
): Promise<number> {
  try {
    const options = loadOptions(flags, deps.readFile);
    const isTerraform = options.output === 'terraform';
    if (asGiven && !isTerraform)
      throw new SetupError('--as-given needs --output terraform. Otherwise, pass it to the script');
    if (asGiven === true) throw new SetupError('write --as-given=vault or --as-given=name');
    const { plan } = await loadPlan(flags, options, deps);
    if (isTerraform) {
      // Terraform can't see the cluster, so it can't refuse this by itself.
      requireConsent(installationObjections(plan), { asGiven, thisRun: 'the same command with' });
      const isInstalled = plan.installed?.cluster === plan.cluster.name;
      deps.print(setupTerraform(plan, { imports: options.import, isInstalled, asGiven }));
    } else deps.print(options.remove ? removalScript(plan) : setupScript(plan));
    return 0;
  } catch (error) {
    return reportFailure(error, deps.complain);
  }
}

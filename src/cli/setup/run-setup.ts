/** Looks at the cluster and at Vault's address, and prints a script or a Terraform file. Changes nothing. */
import { loadOptions } from '../common/access/options/load-options.ts';
import { type SetupCommand, SetupError } from '../common/access/options/options.ts';
import { installationObjections, isInstalled } from '../common/configure/destination.ts';
import { reportFailure } from '../common/configure/failure.ts';
import { loadPlan, type PlanDeps } from '../common/configure/load-plan.ts';
import {
  formerReleaseNotes,
  refuseSharedNamespaces,
  sharedNamespaceWarnings,
} from '../common/configure/other-installations.ts';
import { type AsGiven, printable, requireConsent } from '../common/configure/refusal.ts';
import { readValuesFiles } from '../common/configure/values-files.ts';
import { removalScript, setupScript } from './script.ts';
import { appliedGrants } from './terraform/new-grants.ts';
import { setupTerraform } from './terraform/terraform.ts';

export type SetupFlags = SetupCommand & { readonly asGiven?: AsGiven | undefined };

interface SetupDeps extends PlanDeps {
  /** Where the values files are. */
  readonly directory: string;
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
    if (asGiven === true)
      throw new SetupError('write --as-given=vault, --as-given=name or --as-given=folder');
    const { plan, installation } = await loadPlan(flags, options, deps);
    if (options.remove) {
      deps.print(removalScript(plan));
      return 0;
    }
    // Neither the script nor Terraform can see the cluster.
    const files = readValuesFiles(deps.directory);
    refuseSharedNamespaces(plan, files);
    if (isTerraform) {
      requireConsent(installationObjections(plan), { asGiven, thisRun: 'the same command with' });
      const imports = options.import;
      const applied = appliedGrants(plan, installation);
      deps.print(
        setupTerraform(plan, { imports, isInstalled: isInstalled(plan), asGiven, applied }),
      );
      deps.complain(
        printable([...sharedNamespaceWarnings(plan, files), ...formerReleaseNotes(plan)]),
      );
    } else {
      // The script may run when an installation that it has not seen already works.
      deps.print(setupScript({ ...plan, hasNeverWorked: plan.installed && plan.hasNeverWorked }));
    }
    return 0;
  } catch (error) {
    return reportFailure(error, deps.complain);
  }
}

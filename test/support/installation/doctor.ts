import assert from 'node:assert/strict';
import type { Finding } from '../../../src/cli/doctor/finding.ts';
import { inShort } from '../doctor/findings.ts';
import { Program } from '../program.ts';
import type { ConfigChange } from './config.ts';
import type { Installation } from './installation.ts';
import { builtProgram } from './programs.ts';

/** How to run the doctor. */
export interface Visit {
  readonly args?: readonly string[];
  /** Changes of the configuration. */
  readonly config?: ConfigChange;
  /** Variables besides those of the controller's pod. */
  readonly environment?: Readonly<Record<string, string>>;
}

/** The doctor's result. */
export interface Diagnosis {
  readonly code: number;
  /** All findings, each as `result check subject: reason → remedy`. */
  readonly findings: readonly string[];
  /** What went to standard error, before the findings. */
  readonly progress: string;
}

/** Runs the built doctor on an installation, in its own process. */
export async function examined(home: Installation, visit: Visit = {}): Promise<Diagnosis> {
  const { code, printed, progress } = await examinedAsText(home, visit, 'json');
  const { findings } = JSON.parse(printed.replace(progress, '')) as {
    findings: readonly Finding[];
  };
  return { code, findings: findings.map(inShort), progress };
}

/** The same as text. */
export async function examinedAsText(
  home: Installation,
  { args = [], config, environment = {} }: Visit,
  output = 'table',
): Promise<{ readonly code: number; readonly printed: string; readonly progress: string }> {
  const program = new Program({
    name: 'doctor',
    file: builtProgram('kubernetes-vault'),
    args: ['doctor', ...args, '--config', home.writeConfig(config), '--output', output],
    environment: { ...(await home.controllerEnvironment()), ...environment },
  });
  home.printed.add('doctor', () => program.printed);
  const code = await program.ended;
  return { code, printed: program.printed, progress: program.errors };
}

/** Asserts that exactly one of the findings matches. */
export function assertFinds(findings: readonly string[], finding: RegExp): void {
  assert.equal(findings.filter((one) => finding.test(one)).length, 1, findings.join('\n'));
}

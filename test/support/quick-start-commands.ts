import { type Options, readCommandLine } from '../../quick-start/command-line.ts';
import { up } from '../../quick-start/up.ts';

export function quickStartOptions(...flags: readonly string[]): Options {
  const options = readCommandLine(['up', ...flags]);
  if (options === 'help') throw new Error('these flags only print the help');
  return options;
}

/** The commands with which the quick start's `up` installs the overlay deploy/quick-start on an older cluster. */
export function overlayCommands(): string {
  const steps = up(quickStartOptions(), { supportsApply: false, hasAdmissionPolicies: false });
  return [...steps].map(({ commands }) => commands).join('\n');
}

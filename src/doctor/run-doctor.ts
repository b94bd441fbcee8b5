import { systemClock } from '../base/clock.ts';
import { readTextSync } from '../base/user-text.ts';
import { type Loaded, loadSettings } from '../config/load-settings.ts';
import type { Settings } from '../config/settings.ts';
import {
  findCredentials,
  type KubeCredentials,
  serviceAccountDir,
  usesServiceAccount,
} from '../kube/api/credentials.ts';
import { examine } from './examine.ts';
import { examinePod } from './examine-pod.ts';
import { about, type Finding, hasFailed } from './finding.ts';
import type { DoctorCommand } from './parts.ts';
import { headline, renderJson, renderTable } from './render.ts';

interface DoctorEnvironment {
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Whether the output goes to a terminal. */
  readonly isTerminal: boolean;
  readonly print: (text: string) => void;
}

const EXIT = { fine: 0, failed: 1, badConfiguration: 2 } as const;

/** Runs the doctor, prints its findings, and returns the exit code. */
export async function runDoctor(
  command: DoctorCommand,
  { configName, configText }: { readonly configName: string; readonly configText: string },
  environment: DoctorEnvironment,
): Promise<number> {
  const { variables, isTerminal, print } = environment;
  const { pod, output } = command;
  const loaded = loadSettings(configText, variables, readTextSync);
  const found = configFindings(configName, loaded);
  if (loaded.ok) found.push(...(await examined(command, loaded.settings, variables)));
  const colours = isTerminal && !variables['NO_COLOR'];
  const first = pod && headline(`${pod.namespace}/${pod.name}`, found);
  print(output === 'json' ? renderJson(found) : renderTable(found, { headline: first, colours }));
  if (!loaded.ok) return EXIT.badConfiguration;
  return hasFailed(found) ? EXIT.failed : EXIT.fine;
}

function configFindings(name: string, loaded: Loaded): Finding[] {
  if (loaded.ok) {
    const warnings = loaded.warnings.map(({ key, text }) =>
      about('config', key).warning(text, 'change it, unless that is what you want'),
    );
    return [about('config').ok(`${name} is valid`), ...warnings];
  }
  return loaded.problems.map(({ at, key, wrong, write }) =>
    about('config', key).failed(`${name}:${at.line}:${at.column}: ${wrong}`, write),
  );
}

async function examined(
  command: DoctorCommand,
  settings: Settings,
  variables: DoctorEnvironment['variables'],
): Promise<Finding[]> {
  await using atEnd = new AsyncDisposableStack();
  const parts = {
    atEnd,
    command,
    settings,
    variables,
    eligibility: {
      authorization: settings.authorization,
      allowLoopback: variables['KUBERNETES_VAULT_ALLOW_LOOPBACK_PODS'] === 'true',
    },
    inPod: usesServiceAccount(variables),
    credentials: credentialsFrom(variables),
    clock: systemClock,
  };
  return await (command.pod === undefined ? examine(parts) : examinePod(parts, command.pod));
}

/** Missing credentials become a finding, and do not end the examination. */
function credentialsFrom(variables: DoctorEnvironment['variables']): KubeCredentials {
  try {
    return findCredentials(variables, serviceAccountDir(variables), systemClock);
  } catch (error) {
    return { access: () => Promise.reject(error), refused: () => {} };
  }
}

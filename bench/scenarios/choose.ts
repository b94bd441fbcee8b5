import { type Options, UsageError } from '../options.ts';
import { admission } from './admission.ts';
import { burst, closedBurst } from './burst.ts';
import { commands } from './commands.ts';
import { externalSecrets } from './external-secrets.ts';
import { failover } from './failover.ts';
import { grants } from './grants.ts';
import { idle } from './idle.ts';
import { initCpu } from './init-cpu.ts';
import { keepAlive } from './keep-alive.ts';
import { mix } from './mix.ts';
import { peers } from './peers.ts';
import { quota } from './quota.ts';
import { realSecrets } from './real-secrets.ts';
import { recovery } from './recovery.ts';
import { rotation } from './rotation.ts';
import type { Scenario } from './scenario.ts';

/** These scenarios start the programs that they are given. The others use this checkout. */
const OF_ANY_VERSION = /^(init-cpu|commands|burst|quota|idle|mix|admission)/;

type Choice = Pick<Options, 'only' | 'quick' | 'subject' | 'beside'>;

/**
 * The scenarios that the options ask for, in the order in which they run.
 * @throws UsageError for a name that no scenario has
 */
export function chooseScenarios({ only, quick, subject, beside }: Choice): Scenario[] {
  const scenarios = quick ? quickScenarios() : wholeScenarios();
  const all = scenarios
    .filter(({ withoutFloor }) => !(withoutFloor && subject === 'floor' && beside === undefined))
    .filter(({ name }) => beside === undefined || OF_ANY_VERSION.test(name))
    // Another version can do what the floor cannot.
    .map((scenario) => (beside === undefined ? scenario : { ...scenario, withoutFloor: false }));
  const names = all.map(({ name }) => name);
  const unknown = only.find((name) => !names.includes(name));
  if (unknown !== undefined) {
    throw new UsageError(`no scenario is called ${unknown}; there are ${names.join(', ')}`);
  }
  return only.length === 0 ? all : all.filter(({ name }) => only.includes(name));
}

/** The node comes first, because it has the most ways to fail. */
export function wholeScenarios(): Scenario[] {
  return [
    peers({ singles: 5, many: 8 }),
    recovery({ pods: 7, waitSeconds: 300, spreadSeconds: 120 }),
    realSecrets,
    externalSecrets('wide', { namespaces: 300, secretsEach: 5, intervalSeconds: 60, intervals: 2 }),
    externalSecrets('deep', {
      namespaces: 20,
      secretsEach: 100,
      intervalSeconds: 60,
      intervals: 2,
    }),
    rotation,
    initCpu,
    grants,
    commands,
    burst(1_000),
    closedBurst(1_000),
    quota,
    idle({ runningPods: 5_000, idleSeconds: 60 }),
    mix({ pods: 2_000, servers: 'real', limitMib: 512, seconds: 60 }),
    mix({ pods: 20_000, servers: 'stand-ins', limitMib: 512, seconds: 60 }),
    mix({ pods: 75_000, servers: 'stand-ins', limitMib: 1280, seconds: 60 }),
    mix({ pods: 150_000, servers: 'stand-ins', limitMib: 2304, seconds: 60 }),
    admission,
    keepAlive,
    failover('lease'),
    failover('raft'),
  ];
}

function quickScenarios(): Scenario[] {
  return [
    peers({ singles: 1, many: 5 }),
    recovery({ pods: 3, waitSeconds: 60, spreadSeconds: 20 }),
    externalSecrets('wide', { namespaces: 8, secretsEach: 5, intervalSeconds: 30, intervals: 1 }),
    initCpu,
    grants,
    commands,
    burst(1_000),
    closedBurst(1_000),
    idle({ runningPods: 500, idleSeconds: 5 }),
    mix({ pods: 200, servers: 'real', limitMib: 256, seconds: 60 }),
    mix({ pods: 10_000, servers: 'stand-ins', limitMib: 256, seconds: 30 }),
    admission,
    keepAlive,
    failover('lease'),
    failover('raft'),
  ];
}

import assert from 'node:assert/strict';
import { Leader, type LeaderDeps } from '../../src/controller/leader.ts';
import type { GrantSettings } from '../../src/controller/pods/granted-paths.ts';
import { PodStore } from '../../src/controller/pods/store.ts';
import { type Clock, systemClock } from '../../src/shared/base/clock.ts';
import { compileGlob } from '../../src/shared/base/pattern.ts';
import { createMetrics } from '../../src/shared/telemetry/metrics/metrics.ts';
import { CREDS, SPARE_CREDS } from './rollouts/model-kv.ts';

const USAGE = { residentBytes: () => 0, cpuSeconds: () => 0, openFiles: () => 0, startedAt: 0 };
const ALL = [compileGlob('*')];
const ignore = () => {};
const never = () => new Promise<never>(ignore);

/** Each namespace may follow its folder below `secret/apps`, and `secret/shared`. */
export function grants(vaultNamespace?: string): GrantSettings {
  const names = { mount: 'pods', policy: 'own-folder', loginMount: 'accounts', audience: 'ours' };
  const prefixes = ['secret/shared', 'team/secret/shared', CREDS, SPARE_CREDS];
  const paths = [{ namespaces: ALL, prefixes }];
  return {
    vault: { namespace: vaultNamespace, url: new URL('https://vault.test') },
    namespaceRoles: {
      ...names,
      folder: 'secret/apps',
      namespaces: ALL,
      grants: [],
      groups: [],
      reversePort: 0,
      managedBy: 'script',
    },
    rollouts: {
      enabled: true,
      intervalMs: 60_000,
      maxChecksPerSecond: 60,
      maxConcurrent: 5,
      minLifetimeMs: 59 * 60_000,
      paths,
      leaseMounts: [],
    },
  };
}

/** The settings with rollouts and healing on or off. */
export function settingsWith(
  { rollouts = false, healing = false, keepAlive = false },
  usual = grants(),
) {
  return {
    ...usual,
    rollouts: { ...usual.rollouts, enabled: rollouts },
    healing: { enabled: healing },
    tokens: { keepAlive },
    kubernetes: { serviceNamespace: 'kubernetes-vault', watch: { kind: 'matching', regex: /./ } },
  } as const;
}

export function aPodStore(clock: Clock = systemClock): PodStore {
  return new PodStore({ clock, settings: grants() });
}

export function newMetrics(): LeaderDeps['metrics'] {
  return createMetrics({ version: '', runtime: '' }, USAGE);
}

/** The program's leader and its store. Whatever is not given is healthy, silent or unused. */
export function aLeader(deps: Partial<LeaderDeps> & Pick<LeaderDeps, 'clock'>) {
  const { clock, settings = settingsWith({}) } = deps;
  const pods = new PodStore({ clock, settings });
  const unused = () => assert.fail('this test gives the leader no such server');
  const leader = new Leader({
    settings,
    pods,
    random: () => 0,
    logger: { debug: ignore, info: ignore, warn: ignore, error: ignore },
    metrics: newMetrics(),
    write: ignore,
    delivery: { noteObsolete: ignore },
    tokens: undefined,
    kube: { json: unused, stream: unused },
    scope: { includes: () => true },
    policy: { stateFor: unused, findOtherAddress: unused, injectionFor: async () => undefined },
    confirmPods: async () => true,
    kubeletVersionOf: async () => undefined,
    vault: { send: unused, close: ignore },
    hasVault: async () => true,
    canUseVault: () => true,
    mayCheck: () => true,
    ask: async () => undefined,
    followWarnings: never,
    listWriters: never,
    ...deps,
  });
  return { pods, leader };
}

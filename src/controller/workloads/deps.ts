import type { Timing } from '../../shared/base/clock.ts';
import type { WatchedNamespaces } from '../../shared/base/pattern.ts';
import type { Term } from '../../shared/base/term.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import type { EventReporterDeps } from '../../shared/kube/events/events-api.ts';
import type { PolicyProbe } from '../../shared/kube/policy-probe.ts';
import type { Metrics } from '../../shared/telemetry/metrics/metrics.ts';
import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import type { DeliveryController } from '../delivery/delivery-controller.ts';
import type { PodProblems } from '../freshness/pod-problems.ts';
import type { TokenKeepAlive } from '../freshness/problems.ts';
import type { GrantSettings } from '../pods/granted-paths.ts';
import type { PodStore } from '../pods/store.ts';
import type { ConfirmPods } from './act/known-pods.ts';
import type { Policy } from './act/limits.ts';

interface WorkloadsSettings extends GrantSettings {
  readonly healing: { readonly enabled: boolean };
  readonly kubernetes: { readonly watch: WatchedNamespaces };
}

export interface WorkloadsDeps extends Timing, EventReporterDeps {
  readonly settings: WorkloadsSettings;
  readonly metrics: Metrics;
  readonly pods: PodStore;
  readonly delivery: Pick<DeliveryController, 'noteObsolete'>;
  readonly tokens: TokenKeepAlive;
  readonly kube: Pick<KubeClient, 'json' | 'stream'>;
  readonly policy: Policy & Pick<PolicyProbe, 'injectionFor'>;
  readonly confirmPods: ConfirmPods;
  readonly vault: VaultClient;
  /** Asks Vault whether the controllers can use it. */
  readonly hasVault: () => Promise<boolean>;
  /** Takes a permit of Vault's rate limit for a check of this path. */
  readonly mayCheck: (path: string) => boolean;
}

export interface TermDeps extends WorkloadsDeps {
  readonly term: Term;
  readonly problems: PodProblems;
}

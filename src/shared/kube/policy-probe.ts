/**
 * Finds out what the admission policy would do to a new pod. A dry run with a pod would take the right to create pods,
 * so the policy also answers a dry run with an Event of one name, in the Event's message and source.
 */

import { type Clock, pause } from '../base/clock.ts';
import { type Environment, parseBoolean } from '../base/user-text.ts';
import { ANNOTATION } from '../wire/annotations.ts';
import type { KubeEvent, StringMap } from '../wire/kubernetes.ts';
import { PROBE_ANSWER } from '../wire/policy-protocol.ts';
import type { KubeClient } from './api/kube-client.ts';
import { asKubeError, isKubeError, type KubeError } from './api/kube-error.ts';
import { RecentMap } from './events/event-queue.ts';
import { settingIn } from './init-facts.ts';
import { displayAddress, type Injection } from './our-container.ts';
import type { UnservedReference } from './unserved-reference.ts';
import { findPolicyApi } from './versions.ts';

/** What the policy would do now for a new pod of a namespace. */
export type PolicyState =
  | 'serves'
  /** It is in effect, but the login that the pod would need is not switched on, or the names from-vault.NAME are not. */
  | 'login-off'
  /** The namespace is kube-system or the controllers' own. */
  | 'namespace-excluded'
  /** The API server is too old for our MutatingAdmissionPolicies, or does not serve that kind. */
  | 'unsupported'
  | 'not-installed'
  /** The installation includes the policy, but it does not answer. */
  | 'not-in-effect';

interface ProbeDeps {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly variables: Environment;
  readonly settings: { readonly kubernetes: { readonly serviceNamespace: string } };
}

const PROBE_NAME = 'kubernetes-vault-probe';
/** Each API server loads a policy by itself, so one may apply a change this much later than the one that has answered us. */
export const POLICY_LOADING_MS = 10_000;
/** The chart starts our programs while it installs the policy, so for this long a missing policy may be on its way. */
const INSTALLING_MS = POLICY_LOADING_MS + 5_000;
const RETRY_MS = 1_000;
/** The pods of one workload share an answer. */
const REMEMBER_MS = 10_000;
const MAX_REMEMBERED = 1_000;

/** `stateFor` sends one request at a time, however many pods there are to explain. */
export class PolicyProbe {
  /** The chart and the component `injection` say so. */
  readonly isInstalled: boolean;
  readonly #deps: ProbeDeps;
  readonly #loadedBy: number;
  readonly #answers = new RecentMap<{ at: number; state: PolicyState | KubeError }>(MAX_REMEMBERED);
  #last: Promise<unknown> = Promise.resolve();

  constructor(deps: ProbeDeps) {
    this.#deps = deps;
    this.isInstalled = parseBoolean(deps.variables['KUBERNETES_VAULT_INJECTION'] ?? '') === true;
    this.#loadedBy = deps.clock.now() + (this.isInstalled ? INSTALLING_MS : 0);
  }

  /**
   * @param reference the kind of virtual Secret that the pod names, if any
   * @returns the error if the API server does not say
   */
  stateFor(
    namespace: string,
    requests: readonly string[],
    reference?: UnservedReference['kind'],
  ): Promise<PolicyState | KubeError> {
    const { clock } = this.#deps;
    const key = [namespace, ...requests, reference].join(' ');
    const annotations = {
      ...Object.fromEntries(requests.map((name) => [name, ''])),
      // An Event has no spec, so the policy takes this annotation for a reference: an empty value for a Secret that
      // the annotation defines, and any other for a Secret from-vault.NAME.
      ...(reference && { [ANNOTATION.asSecret]: reference === 'defined' ? '' : reference }),
    };
    // The age of an answer counts from here, so a long queue sends each question only once.
    const askedAt = clock.now();
    const answer = this.#last.then(async () => {
      const known = this.#answers.get(key);
      if (known !== undefined && askedAt < known.at + REMEMBER_MS) return known.state;
      const state = await this.#find(namespace, annotations).catch(asKubeError);
      this.#answers.set(key, { at: clock.now(), state });
      return state;
    });
    this.#last = answer;
    return answer;
  }

  /** Always asks anew. Returns undefined if the request fails, or the policy is missing. */
  async injectionFor(namespace: string): Promise<Injection | undefined> {
    const injection = await this.#askInjection(namespace).catch(asKubeError);
    return isKubeError(injection) ? undefined : injection;
  }

  /**
   * Returns the Vault address that new pods get, for a message, if this controller's own release gives them another one.
   * An upgrade changes the policy at once, but with a wrong address its controllers never replace the old ones.
   * @throws KubeError
   */
  async findOtherAddress(namespace: string): Promise<string | false> {
    const own = settingIn(this.#deps.variables['KUBERNETES_VAULT_INJECTED_ADDR']);
    if (!own) return false;
    const { address = own } = (await this.#askInjection(namespace)) ?? {};
    return address !== own && displayAddress(address);
  }

  /**
   * Returns the Vault address of each policy that would change a new pod. There are several if installations overlap.
   * @throws KubeError
   */
  async addressesIn(namespace: string): Promise<string[]> {
    const event = await dryRun(this.#deps.client, namespace, { [ANNOTATION.approle]: '' });
    if (stateIn(event) === undefined) return [];
    const answers = event.action?.split('\n').slice(0, -1) ?? [];
    // A policy of 2.0.0 adds no line, so it shows only in the source, which is that of the last policy.
    const last = `${event.source?.component} ${event.source?.host ?? ''}`;
    const all = answers.at(-1) === last ? answers : [...answers, last];
    return all.map((answer) => displayAddress(answer.slice(answer.indexOf(' ') + 1)));
  }

  async #askInjection(namespace: string): Promise<Injection | undefined> {
    const event = await dryRun(this.#deps.client, namespace, { [ANNOTATION.approle]: '' });
    if (stateIn(event) === undefined) return undefined;
    const [image, address = ''] = [event.source?.component, event.source?.host].map(settingIn);
    return image ? { image, address } : undefined;
  }

  async #find(namespace: string, annotations: StringMap): Promise<PolicyState> {
    const { client, clock, settings } = this.#deps;
    if (namespace === 'kube-system' || namespace === settings.kubernetes.serviceNamespace) {
      return 'namespace-excluded';
    }
    for (;;) {
      const answer = stateIn(await dryRun(client, namespace, annotations));
      if (answer !== undefined) return answer;
      if ((await findPolicyApi(client)) === undefined) return 'unsupported';
      if (clock.now() >= this.#loadedBy)
        return this.isInstalled ? 'not-in-effect' : 'not-installed';
      await pause(clock, RETRY_MS);
    }
  }
}

/** Undefined if no policy has answered the probe. */
function stateIn({ message }: KubeEvent): PolicyState | undefined {
  if (message === PROBE_ANSWER.served) return 'serves';
  return message === PROBE_ANSWER.notServed ? 'login-off' : undefined;
}

/** Returns the Event after admission. */
function dryRun(client: KubeClient, namespace: string, annotations: StringMap): Promise<KubeEvent> {
  const value: KubeEvent = {
    metadata: { name: PROBE_NAME, annotations },
    involvedObject: { namespace },
  };
  return client.json<KubeEvent>({
    name: 'create an Event in a dry run',
    method: 'POST',
    path: `/api/v1/namespaces/${encodeURIComponent(namespace)}/events`,
    query: { dryRun: 'All' },
    body: { contentType: 'application/json', value },
  });
}

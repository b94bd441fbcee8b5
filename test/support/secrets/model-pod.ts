import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Clock, every, pause, stoppable } from '../../../src/shared/base/clock.ts';
import type { VaultClient, VaultRequest } from '../../../src/shared/vault/client/vault-client.ts';
import {
  FROM_LEADER_HEADER,
  LEADER_WITHOUT_VAULT,
  parseExpiry,
} from '../../../src/shared/wire/expiry.ts';
import type { SecretProblem } from '../../../src/shared/wire/secret-problem.ts';
import { InitError } from '../../../src/shared/wire/termination.ts';
import { virtualPod } from '../init/virtual-pod.ts';
import { ScratchFolder } from '../real/scratch-folder.ts';
import type { ModelVault } from './model-vault.ts';

export interface ModelPodSpec {
  /** The annotations vault-env and vault-secrets. */
  readonly env?: string;
  readonly secrets?: string;
  /** The annotation vault-as-secret. */
  readonly asSecret?: string;
  /** The annotation vault-refresh-at. If this is undefined, it has no file. */
  readonly refreshAt?: string;
  /** Volumes that replace Secrets, besides that of the variables. SECRET_REFERENCES in `environment` describes them. */
  readonly volumes?: readonly string[];
  /** Whether the pod has the annotation vault-on-change: restart. */
  readonly restarts?: boolean;
  /** Whether the pod has the annotation vault-role. Its service account token is in the file `jwt`. */
  readonly logsIn?: boolean;
  /** Whether the pod reads its role_id with that token. */
  readonly usesNamespaceRole?: boolean;
  /** Whether an ordinary init container runs before the sidecar. */
  readonly isJob?: boolean;
  /** Returns our container's memory limit in bytes. By default it has none. */
  readonly memoryLimit?: () => number;
  /** Runs when the volumes exist, before our container's first run. */
  readonly beforeStart?: (pod: ModelPod) => void;
  readonly environment?: Readonly<Record<string, string>>;
}

const PROBE_MS = 10_000;
const RESTART_MS = 10_000;

/** A pod on virtual time: the real sidecar, a kubelet that probes and restarts it, and an app that holds variables. */
export class ModelPod implements Disposable {
  /** The kubelet's ProbeWarning Events. */
  readonly warnings: { readonly at: number; readonly text: string }[] = [];
  /** The variables that the app read at its start. Undefined while it doesn't run. */
  variables: Readonly<Record<string, string>> | undefined;
  appStarts = 0;
  onAppStart?: () => void;
  /** Sees each of Vault's answers and errors that reaches our container. */
  onAnswer?: (request: VaultRequest, answer: unknown) => void;
  isReady = false;
  /** The pod gets another address with a new sandbox. */
  address = '10.0.0.1';
  /** Whether the sidecar needs a new token, and Vault is away. */
  isWaitingForToken = false;
  /** Whether a leader polls the sidecar, and pushes a credential to one that waits. */
  hasController = true;
  /** Whether that leader has no valid token of its own, or has one but fails to deliver. */
  controllerFault: 'no-token' | 'no-push' | undefined;
  /** Whether the kubelet's probes reach the sidecar. */
  isReachable = true;
  /** Every run of our container. */
  readonly runs: ReturnType<typeof virtualPod>[] = [];
  readonly #folder = new ScratchFolder('model-pod');
  readonly #clock: Clock;
  readonly #vault: ModelVault;
  readonly #spec: ModelPodSpec;
  readonly #kubelet: Disposable;
  /** Ends the sidecar's process; undefined while it waits for its restart. */
  #end: (() => void) | undefined;
  #livenessFailures = 0;
  /** Whether our container's startup probe has passed since all containers last stopped. */
  #isInitialized = false;
  /** The run during which all containers were last stopped. */
  #stopping: ReturnType<typeof virtualPod> | undefined;

  constructor(clock: Clock, vault: ModelVault, spec: ModelPodSpec) {
    [this.#clock, this.#vault, this.#spec] = [clock, vault, spec];
    const annotations = this.path('annotations/pod.boostport.com');
    for (const folder of [annotations, this.path('volume'), this.path('state')])
      mkdirSync(folder, { recursive: true });
    if (spec.env) writeFileSync(join(annotations, 'vault-env'), spec.env);
    if (spec.secrets) writeFileSync(join(annotations, 'vault-secrets'), spec.secrets);
    if (spec.asSecret) writeFileSync(join(annotations, 'vault-as-secret'), spec.asSecret);
    if (spec.refreshAt !== undefined) this.setRefreshAt(spec.refreshAt);
    for (const name of spec.volumes ? ['kubernetes-vault-env', ...spec.volumes] : [])
      mkdirSync(this.path(`volumes/${name}`), { recursive: true });
    writeFileSync(this.path('jwt'), vault.acceptedJwt);
    spec.beforeStart?.(this);
    this.#startSidecar(spec.isJob);
    this.#kubelet = every(clock, PROBE_MS, () => void this.#probe());
  }

  get sidecar(): ReturnType<typeof virtualPod> {
    return this.runs.at(-1) as ReturnType<typeof virtualPod>;
  }

  get isSidecarRunning(): boolean {
    return this.#end !== undefined;
  }

  /** The kubelet can't create a container whose subPath is a dangling link. */
  get isBlocked(): boolean {
    return existsSync(this.path('state/gate')) && !existsSync(this.path('state/gate/token'));
  }

  path(name: string): string {
    return this.#folder.file(name);
  }

  file(name: string): string | undefined {
    const path = this.path(`volume/${name}`);
    return existsSync(path) ? readFileSync(path, 'utf8') : undefined;
  }

  setRefreshAt(value: string): void {
    writeFileSync(this.path('annotations/pod.boostport.com/vault-refresh-at'), value);
  }

  /** What a container would get if it started now. */
  latestVariables(): Record<string, string> {
    const lines = this.file('.vault-env')?.matchAll(/^(\w+)='([^']*)'$/gm) ?? [];
    return Object.fromEntries([...lines].map(([, name, value]) => [name, value]));
  }

  /** The problems that the sidecar reports when the controller asks. */
  async problems(): Promise<readonly SecretProblem[]> {
    return (this.#end && parseExpiry((await this.sidecar.get('/expiry')).body).problems) ?? [];
  }

  /** Kills the sidecar as SIGKILL would. The kubelet then starts it again. */
  killSidecar(): void {
    if (this.#end === undefined) return;
    this.#end();
    this.#end = undefined;
    this.isReady = false;
    this.#clock.callAt(this.#clock.now() + RESTART_MS, () => this.#startSidecar());
  }

  /** Sends SIGTERM to the sidecar, and SIGKILL after the grace period. */
  stopSidecar(graceMs: number): void {
    const run = this.sidecar;
    run.stop();
    this.#clock.callAt(this.#clock.now() + graceMs, () => {
      if (run === this.sidecar) this.killSidecar();
    });
  }

  /** The kubelet starts the app again without asking the sidecar. */
  restartApp(): void {
    const wasRunning = this.variables !== undefined;
    this.variables = undefined;
    if (wasRunning) void this.#startAppSoon();
  }

  /** As after the loss of the sandbox: the volumes stay, and the app waits for the startup probe of the next run. */
  restartAll(graceMs: number): void {
    this.#isInitialized = false;
    this.#stopping = this.sidecar;
    if (graceMs === 0) this.killSidecar();
    else this.stopSidecar(graceMs);
    this.restartApp();
  }

  /** The volumes are in memory, so a node's reboot empties them. */
  reboot(): void {
    this.restartAll(0);
    for (const folder of [this.path('volume'), this.path('state')]) {
      rmSync(folder, { recursive: true });
      mkdirSync(folder);
    }
  }

  [Symbol.dispose](): void {
    this.#kubelet[Symbol.dispose]();
    this.#end?.();
    this.#folder.remove();
  }

  #startSidecar(isInitContainer = false): void {
    const clock = processClock(this.#clock);
    let isAlive = true;
    const vault: VaultClient = {
      send: async (request, options) => {
        const answer =
          isAlive && (await this.#vault.client.send(request, options).catch((error) => error));
        if (!isAlive) return await new Promise(() => {});
        this.onAnswer?.(request, answer);
        if (answer instanceof Error) throw answer;
        return answer;
      },
      close() {},
    };
    const newToken = async (until: number) => {
      if (!this.hasController || this.controllerFault) {
        await pause(clock, until - clock.now());
        throw new InitError('no-credential', 'no push');
      }
      for (; this.#vault.isAway; await pause(clock, 1_000)) this.isWaitingForToken = true;
      this.isWaitingForToken = false;
      return this.#vault.logIn();
    };
    const environment = {
      KEEP_RENEWING: String(!isInitContainer),
      CREDENTIALS_PATH: this.path('volume'),
      ANNOTATIONS_PATH: this.path('annotations'),
      STATE_PATH: this.path('state'),
      ...(this.#spec.restarts && { RESTART_CONTAINERS: 'app 3', RESTART_PROBES: 'app 10 1 30' }),
      ...(this.#spec.logsIn && { VAULT_ROLE: 'shop', VAULT_LOGIN_TOKEN_FILE: this.path('jwt') }),
      ...(this.#spec.usesNamespaceRole && {
        VAULT_ROLE_ID: '',
        VAULT_ROLE_ID_LOGIN: 'role-id',
        VAULT_APPROLE: 'shop',
        VAULT_LOGIN_TOKEN_FILE: this.path('jwt'),
      }),
      ...this.#spec.environment,
    };
    this.runs.push(
      virtualPod({
        clock,
        vault,
        environment,
        newToken,
        address: this.address,
        memoryLimit: this.#spec.memoryLimit,
        onExit: () => this.killSidecar(),
      }),
    );
    this.#end = () => {
      isAlive = false;
      clock.stop();
    };
  }

  async #probe(): Promise<void> {
    const headers = { 'user-agent': 'kube-probe/1.37' };
    const get = (path: string) =>
      this.#end && this.isReachable ? this.sidecar.get(path, headers) : { status: 502, body: '' };
    if (this.#spec.restarts && this.variables !== undefined) {
      this.#livenessFailures =
        (await get('/livez/app')).status < 400 ? 0 : this.#livenessFailures + 1;
      if (this.#livenessFailures >= 3 && !this.#startApp()) this.restartApp();
    }
    const { status, body: text } = await get('/readyz');
    this.isReady = status < 400;
    if (status === 300) this.warnings.push({ at: this.#clock.now(), text });
    if (this.hasController && this.#end) {
      const lacksVault = this.#vault.isAway || this.controllerFault === 'no-token';
      const value = lacksVault ? LEADER_WITHOUT_VAULT : 'true';
      void this.sidecar.get('/expiry', { [FROM_LEADER_HEADER]: value });
    }
    if (this.appStarts > 0) return;
    this.#isInitialized = this.isReady && this.sidecar !== this.#stopping;
    this.#startApp();
  }

  /** The startup probe runs once a second. */
  async #startAppSoon(): Promise<void> {
    do {
      await pause(this.#clock, 1_000);
      if (this.#end && this.sidecar !== this.#stopping && !this.#isInitialized) {
        const run = this.sidecar;
        // A process that is killed never answers.
        const reply = await Promise.race([run.get('/readyz'), pause(this.#clock, 1_000)]);
        this.#isInitialized = !!reply && reply.status < 400 && run !== this.#stopping;
      }
    } while (!this.#startApp());
  }

  #startApp(): boolean {
    if (!this.#isInitialized || this.isBlocked) return false;
    this.#livenessFailures = 0;
    this.variables = this.latestVariables();
    this.appStarts += 1;
    this.onAppStart?.();
    return true;
  }
}

/** The clock of a new process, which begins at 0. */
function processClock(clock: Clock): ReturnType<typeof stoppable> {
  const startedAt = clock.now();
  return stoppable({
    now: () => clock.now() - startedAt,
    wallClock: () => clock.wallClock(),
    callAt: (at, wake) => clock.callAt(at + startedAt, wake),
  });
}

/** The ways in which the user of a kubeconfig logs in. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { resolve, sep } from 'node:path';
import { text as readAll } from 'node:stream/consumers';
import { isatty } from 'node:tty';
import { advise, type Remedy, runnable } from '../../base/advice.ts';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { count, elements, type Fields, fields, fieldsIn, text, time } from '../../base/json.ts';
import { readTextSync } from '../../base/user-text.ts';

/** A part of a kubeconfig, and the directory that its paths are relative to. */
export interface KubeconfigEntry {
  readonly values: Fields;
  readonly directory: string;
}

interface Login {
  readonly token?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly expiresAt?: number | undefined;
}

export class KubeconfigError extends Error {
  override readonly name = 'KubeconfigError';
  readonly problem: string;
  readonly remedy: Remedy;

  constructor(problem: string, remedy: Remedy) {
    super(`${problem}; ${String(remedy)}`);
    this.problem = problem;
    this.remedy = remedy;
  }
}

/** The content of `KEY-data`, or else of the file that `KEY` names. */
export function pemOf({ values, directory }: KubeconfigEntry, key: string): string | undefined {
  const data = text(values[`${key}-data`]);
  const path = text(values[key]);
  if (data !== undefined) return Buffer.from(data, 'base64').toString();
  return path && readTextSync(resolve(directory, path));
}

export type PluginRunner = Pick<LoginPlugins, 'exec' | 'providerToken'>;

export async function loginOf(
  user: KubeconfigEntry,
  cluster: KubeconfigEntry,
  plugins: PluginRunner,
): Promise<Login> {
  const { values, directory } = user;
  const provider = fields(fields(values['auth-provider'])['config']);
  // kubectl knows only the first spelling of each. The others are those of the JavaScript client.
  const tokenFile = text(values['tokenFile'] ?? values['token-file'] ?? provider['tokenFile']);
  const exec = values['exec'] ?? provider['exec'];

  const certificate = { cert: pemOf(user, 'client-certificate'), key: pemOf(user, 'client-key') };
  const token = tokenFile ? readTextSync(resolve(directory, tokenFile)) : text(values['token']);
  if (token !== undefined) return { ...certificate, token };
  if (!exec) return { ...certificate, token: await plugins.providerToken(provider) };
  // As in client-go, a plugin runs only for a user without other credentials.
  if (certificate.cert && certificate.key) return certificate;
  const status = await plugins.exec({ values: fields(exec), directory }, cluster);
  return {
    token: text(status['token']),
    cert: text(status['clientCertificateData']) ?? certificate.cert,
    key: text(status['clientKeyData']) ?? certificate.key,
    expiresAt: time(status['expirationTimestamp']),
  };
}

const TRY_KUBECTL = advise`log in again, and check with ${runnable('kubectl auth whoami')}`;

/** Runs the programs that a kubeconfig names. They may prompt the user, so a result is kept until it expires. */
export class LoginPlugins {
  readonly #environment: NodeJS.ProcessEnv;
  readonly #clock: Clock;
  readonly #statuses = new Map<string, Fields>();

  constructor(environment: NodeJS.ProcessEnv, clock: Clock) {
    this.#environment = environment;
    this.#clock = clock;
  }

  forget(): void {
    this.#statuses.clear();
  }

  /** The `status` of the plugin's ExecCredential (client.authentication.k8s.io). */
  async exec(plugin: KubeconfigEntry, cluster: KubeconfigEntry): Promise<Fields> {
    const id = JSON.stringify([plugin, cluster]);
    const known = this.#statuses.get(id);
    if (known !== undefined && !this.#isPast(time(known['expirationTimestamp']))) return known;

    const { apiVersion, command, interactiveMode, provideClusterInfo } = plugin.values;
    const interactive = interactiveMode !== 'Never' && isatty(0);
    const spec = { interactive, cluster: provideClusterInfo ? clusterInfo(cluster) : undefined };
    const env = { ...this.#environment };
    for (const { name, value } of elements(plugin.values['env']).map(fields)) {
      env[String(name)] = String(value);
    }
    env['KUBERNETES_EXEC_INFO'] = JSON.stringify({ apiVersion, kind: 'ExecCredential', spec });
    const status = fields((await runPlugin(plugin, env, interactive))['status']);
    if (!status['token'] && !status['clientCertificateData']) {
      throw new KubeconfigError(
        `the login plugin ${text(command)} printed no credential`,
        TRY_KUBECTL,
      );
    }
    this.#statuses.set(id, status);
    return status;
  }

  /** The token of an `auth-provider` (oidc, gcp, azure), the predecessor of exec plugins. */
  async providerToken(config: Fields): Promise<string | undefined> {
    const token = text(config['id-token'] ?? config['access-token']);
    const expired = this.#isPast(time(config['expiry']) ?? expiryOfJwt(token));
    if (config['cmd-path'] && (expired || token === undefined)) {
      const values = { command: config['cmd-path'], args: text(config['cmd-args'])?.match(/\S+/g) };
      const output = await runPlugin({ values, directory: '' }, this.#environment, false);
      const path = text(config['token-key'])?.match(/[^{.}]+/g) ?? ['access_token'];
      return text([...path].reduce((value: unknown, key) => fields(value)[key], output));
    }
    if (!expired) return token;
    // A refresh token may work only once, and only kubectl saves the next one.
    throw new KubeconfigError(
      "the token of the kubeconfig's auth-provider has expired",
      advise`run ${runnable('kubectl auth whoami')}, which renews it`,
    );
  }

  #isPast(at: number | undefined): boolean {
    return at !== undefined && at <= this.#clock.wallClock();
  }
}

function expiryOfJwt(token = ''): number | undefined {
  const claims = Buffer.from(token.split('.')[1] ?? '', 'base64url').toString();
  const seconds = count(fieldsIn(claims)['exp']);
  return seconds && seconds * 1_000;
}

function clusterInfo(cluster: KubeconfigEntry): Fields {
  const { extensions, 'certificate-authority': _file, ...info } = cluster.values;
  const ca = pemOf(cluster, 'certificate-authority');
  const own = elements(extensions)
    .map(fields)
    .find(({ name }) => name === 'client.authentication.k8s.io/exec');
  return {
    ...info,
    'certificate-authority-data': ca && Buffer.from(ca).toString('base64'),
    config: own?.['extension'],
  };
}

/** The JSON that the program prints. Its prompts go to the terminal; without one, they explain a failure. */
async function runPlugin(
  { values, directory }: KubeconfigEntry,
  env: NodeJS.ProcessEnv,
  interactive: boolean,
): Promise<Fields> {
  const command = text(values['command']) ?? '';
  const path = command.includes(sep) ? resolve(directory, command) : command;
  try {
    const child = spawn(path, elements(values['args']).map(String), {
      env,
      stdio: [interactive ? 'inherit' : 'ignore', 'pipe', isatty(2) ? 'inherit' : 'pipe'],
    });
    const streams = [child.stdout, child.stderr].map(
      async (stream) => stream && (await readAll(stream)),
    );
    const [, output, errors] = await Promise.all([once(child, 'close'), ...streams]);
    if (child.exitCode === 0) return fieldsIn(output ?? '');
    throw new Error(errors?.trim() || `it ended with ${child.exitCode ?? child.signalCode}`);
  } catch (error) {
    const plugin = `the login plugin ${command}`;
    if (fields(error)['code'] !== 'ENOENT') {
      throw new KubeconfigError(`${plugin} failed: ${messageOf(error)}`, TRY_KUBECTL);
    }
    const hint = text(values['installHint'])?.replace(/\s+/g, ' ').trim();
    throw new KubeconfigError(
      `${plugin} is not installed`,
      hint ?? 'install it, or add it to PATH',
    );
  }
}

/** Reads kubeconfig files as kubectl does (k8s.io/client-go/tools/clientcmd). */
import { existsSync } from 'node:fs';
import type { RequestOptions } from 'node:https';
import { delimiter, dirname, join } from 'node:path';
import { parse, YAMLError } from 'yaml';
import { messageOf } from '../../base/errors.ts';
import { elements, type Fields, fields, text } from '../../base/json.ts';
import { parseProxy, proxyVariable, type WebProxy } from '../../base/proxy.ts';
import { escapeControls } from '../../base/sanitize.ts';
import { Secret } from '../../base/secret.ts';
import { rootsOf } from '../../base/trust.ts';
import { encodingProblem, parseBoolean, readTextSync } from '../../base/user-text.ts';
import {
  type KubeconfigEntry,
  KubeconfigError,
  loginOf,
  type PluginRunner,
  pemOf,
} from './kubeconfig-user.ts';

/** The API server's address, and the credentials for it. */
export interface KubeAccess {
  /** A path in the URL is prepended to the path of each request. */
  readonly server: URL;
  readonly proxy?: WebProxy | undefined;
  readonly tls: Pick<RequestOptions, 'ca' | 'cert' | 'key' | 'servername' | 'rejectUnauthorized'>;
  /** Undefined with other credentials, such as a client certificate. */
  readonly token: Secret | undefined;
  /** When the credentials of a login plugin expire, in milliseconds since the Unix epoch. */
  readonly expiresAt?: number | undefined;
  /** The `Impersonate-…` headers for each request. */
  readonly headers: Readonly<Record<string, string | string[]>>;
}

/** The flags `--context` and `--kubeconfig`. As for kubectl, an empty one counts as not given. */
export interface KubeconfigChoice {
  readonly context?: string | undefined;
  readonly kubeconfig?: string | undefined;
}

/** A symbol, so that no variable can set it, and no child process inherits it. */
const CHOICE = Symbol('kubeconfig choice');
type WithChoice = NodeJS.ProcessEnv & { readonly [CHOICE]?: KubeconfigChoice };

/** The choice travels with `KUBECONFIG` and `HOME`, so whatever reads the kubeconfig obeys it. */
export function withChoice(environment: NodeJS.ProcessEnv, choice: KubeconfigChoice): WithChoice {
  return { ...environment, [CHOICE]: choice };
}

export function choiceIn(environment: WithChoice): KubeconfigChoice {
  return environment[CHOICE] ?? {};
}

/** Whether a kubeconfig selects a context. A broken one counts, so that its error is reported. */
export function hasKubeconfig(environment: NodeJS.ProcessEnv): boolean {
  if (choiceIn(environment).kubeconfig) return true;
  try {
    return currentContext(readConfigs(environment), environment) !== undefined;
  } catch {
    return true;
  }
}

/** @throws Error that says what could not be read */
export function ofCurrentContext(
  environment: NodeJS.ProcessEnv,
  key: 'cluster' | 'namespace',
): string | undefined {
  const configs = readConfigs(environment);
  return text(named(configs, 'context', currentContext(configs, environment))?.values[key]);
}

/** Throws as `ofCurrentContext` does. */
export function currentContextName(environment: NodeJS.ProcessEnv): string | undefined {
  return text(currentContext(readConfigs(environment), environment));
}

/** Throws as `ofCurrentContext` does. */
export function contextNames(environment: NodeJS.ProcessEnv): string[] {
  const contexts = readConfigs(environment).flatMap(({ values }) => elements(values['contexts']));
  return [...new Set(contexts.flatMap((context) => text(fields(context)['name']) ?? []))].sort();
}

/**
 * The access of the current context. Missing files are skipped, and the first file that defines a name wins.
 * @throws Error that says what could not be read
 */
export async function readKubeconfig(
  environment: NodeJS.ProcessEnv,
  plugins: PluginRunner,
): Promise<KubeAccess> {
  const { cluster, user } = currentEntries(environment);
  const server = URL.parse(text(cluster.values['server']) ?? '');
  if (server === null || !/^https?:$/.test(server.protocol)) {
    throw new KubeconfigError(
      "the kubeconfig's server is not a URL",
      'write it as https://kube.example:6443',
    );
  }
  const proxy = proxyOf(cluster.values, server, environment);
  const insecure = parseBoolean(String(cluster.values['insecure-skip-tls-verify'])) === true;
  // Credentials travel unencrypted only on request. `kubectl proxy` needs none.
  const mayLogIn = server.protocol === 'https:' || insecure;
  const { token, expiresAt, ...certificate } = mayLogIn
    ? await loginOf(user, cluster, plugins)
    : {};
  return {
    server,
    proxy,
    tls: {
      ...certificate,
      // Node's default roots lack those of the system, where a company's CA usually is.
      ca: pemOf(cluster, 'certificate-authority') ?? rootsOf('system', 'bundled', 'extra'),
      servername: text(cluster.values['tls-server-name']),
      ...(insecure && { rejectUnauthorized: false }),
    },
    token: token === undefined ? undefined : new Secret(token.trim()),
    expiresAt,
    headers: impersonationOf(user.values),
  };
}

function pathsOf(environment: NodeJS.ProcessEnv): string[] {
  const { kubeconfig } = choiceIn(environment);
  if (kubeconfig) return [kubeconfig];
  const { KUBECONFIG = '', HOME } = environment;
  const named = KUBECONFIG.split(delimiter).filter((path) => path !== '');
  return named.length === 0 && HOME ? [join(HOME, '.kube', 'config')] : named;
}

function readConfigs(environment: NodeJS.ProcessEnv): KubeconfigEntry[] {
  return pathsOf(environment).filter(existsSync).map(readConfig);
}

function readConfig(path: string): KubeconfigEntry {
  try {
    const options = { merge: true, uniqueKeys: false, logLevel: 'error' } as const;
    const content = readTextSync(path);
    // UTF-16 without a byte-order mark would be valid YAML without any entry.
    if (content.includes('\0')) throw new Error(`it ${encodingProblem(content)}`);
    return { values: fields(parse(content, options)), directory: dirname(path) };
  } catch (error) {
    // The parser's own message quotes the file, which can hold a token.
    const reason =
      error instanceof YAMLError
        ? `line ${error.linePos?.[0].line} is not valid YAML (${error.code})`
        : messageOf(error);
    throw new KubeconfigError(
      escapeControls(`cannot read the kubeconfig '${path}': ${reason}`),
      'correct that file',
    );
  }
}

function currentContext(
  configs: readonly KubeconfigEntry[],
  environment: NodeJS.ProcessEnv,
): unknown {
  return (
    choiceIn(environment).context ||
    configs.map(({ values }) => values['current-context']).find(Boolean)
  );
}

function currentEntries(environment: NodeJS.ProcessEnv): {
  cluster: KubeconfigEntry;
  user: KubeconfigEntry;
} {
  const configs = readConfigs(environment);
  if (configs.length === 0) {
    throw new Error(
      `there is no kubeconfig: '${pathsOf(environment).map(escapeControls).join("' or '")}' does not exist`,
    );
  }
  const context = named(configs, 'context', currentContext(configs, environment))?.values ?? {};
  const cluster = named(configs, 'cluster', context['cluster']);
  if (cluster === undefined) {
    throw new KubeconfigError(
      'the kubeconfig has no current context, or no cluster in it',
      'choose one with kubectl config use-context',
    );
  }
  return {
    cluster,
    user: named(configs, 'user', context['user']) ?? { values: {}, directory: '' },
  };
}

function named(
  configs: readonly KubeconfigEntry[],
  kind: 'context' | 'cluster' | 'user',
  name: unknown,
): KubeconfigEntry | undefined {
  for (const { values, directory } of configs) {
    const entries = elements(values[`${kind}s`]).map(fields);
    const found = entries.find((entry) => entry['name'] === name);
    if (found !== undefined) return { values: fields(found[kind]), directory };
  }
  return undefined;
}

function proxyOf(
  cluster: Fields,
  server: URL,
  environment: NodeJS.ProcessEnv,
): WebProxy | undefined {
  const url = text(cluster['proxy-url']);
  if (url === undefined) {
    const variable = proxyVariable(environment, server);
    return variable === undefined ? undefined : parseProxy(variable, environment[variable]);
  }
  const proxy = parseProxy('proxy-url', url);
  if (proxy !== undefined) return proxy;
  throw new KubeconfigError(
    "the kubeconfig's proxy-url is not an http:// or https:// proxy",
    'for SOCKS, run kubectl proxy, and use its address as the server',
  );
}

function impersonationOf(user: Fields): KubeAccess['headers'] {
  const name = text(user['as']);
  const uid = text(user['as-uid']);
  if (name === undefined) return {};
  const headers: Record<string, string | string[]> = { 'Impersonate-User': name };
  if (uid !== undefined) headers['Impersonate-Uid'] = uid;
  if (user['as-groups']) headers['Impersonate-Group'] = elements(user['as-groups']).map(String);
  for (const [key, values] of Object.entries(fields(user['as-user-extra']))) {
    headers[`Impersonate-Extra-${encodeURIComponent(key)}`] = elements(values).map(String);
  }
  return headers;
}

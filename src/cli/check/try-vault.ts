/** Renders the workloads' files and variables with the pod's own code and the caller's token. It reads only KV. */
import { join } from 'node:path';
import { secretsRequestedBy } from '../../pod/secrets/plan/plan.ts';
import { SecretReader } from '../../pod/secrets/read/reader.ts';
import {
  type RequestedSecret,
  requestKey,
  type SecretRequest,
} from '../../pod/secrets/read/request.ts';
import { KV_V1_WARNING } from '../../pod/secrets/template/template.ts';
import { renderOutputs } from '../../pod/secrets/write/outputs.ts';
import type { RenderedFile } from '../../pod/secrets/write/render.ts';
import { type Clock, systemRandom } from '../../shared/base/clock.ts';
import { messageOf } from '../../shared/base/errors.ts';
import { Secret } from '../../shared/base/secret.ts';
import type { Environment, ReadFile } from '../../shared/base/user-text.ts';
import { routesOf } from '../../shared/vault/client/http-agents.ts';
import { ask, createVaultClient } from '../../shared/vault/client/vault-client.ts';
import { isVaultError } from '../../shared/vault/client/vault-error.ts';
import { InitError } from '../../shared/wire/termination.ts';
import { readVaultAddress } from '../../shared/wire/vault-address.ts';
import { InputError } from '../manifests/input-error.ts';
import { UNKNOWN } from './admission.ts';
import { mistake, note } from './finding.ts';
import { isInFolder } from './rules/cluster.ts';
import type { CheckedWorkload } from './workloads.ts';

export interface VaultDeps {
  readonly variables: Environment;
  readonly readFile: ReadFile;
  readonly clock: Clock;
}

export interface TriedWorkload extends CheckedWorkload {
  readonly rendered: readonly RenderedFile[];
}

class NotTriedError extends InitError {
  constructor(reason: string) {
    super('secret-denied', reason);
  }
}

/** @throws InputError */
export async function tryVault(
  workloads: readonly CheckedWorkload[],
  deps: VaultDeps,
): Promise<TriedWorkload[]> {
  using atEnd = new DisposableStack();
  const access = atEnd.adopt(connect(deps), ({ vault }) => vault.close());
  await requireLogin(access);
  const tried: TriedWorkload[] = [];
  for (const workload of workloads) tried.push(await tryWorkload(workload, access, deps.clock));
  return tried;
}

/**
 * Without this, a bad token or address would look like paths that the caller may not read, which are only notes.
 * Unlike `lookup-self`, the list of engines needs no policy.
 */
async function requireLogin({ vault, login: { token } }: SecretReader['access']): Promise<void> {
  try {
    await ask(vault, {
      name: 'list the engines',
      method: 'GET',
      path: 'sys/internal/ui/mounts',
      token,
    });
  } catch (error) {
    if (!isVaultError(error)) throw error;
    if (error.kind === 'denied')
      throw new InputError(
        'Vault refuses your token: log in to Vault again, and unset or replace VAULT_TOKEN',
      );
    const remedy =
      error.kind === 'unavailable' || error.kind === 'throttled'
        ? 'try again later, or leave out --vault'
        : 'check VAULT_ADDR, VAULT_CACERT and the other variables in docs/reference/check.md';
    throw new InputError(`${error.detail}\n${remedy}`);
  }
}

function connect({ variables, readFile, clock }: VaultDeps): SecretReader['access'] {
  const variable = (name: string) =>
    variables[`VAULT_${name}`] || variables[`BAO_${name}`] || undefined;
  try {
    const address = readVaultAddress(variable('ADDR') ?? '');
    if ('message' in address) throw new Error(`VAULT_ADDR ${address.message}`);
    const home = variables['HOME'] ?? variables['USERPROFILE'] ?? '';
    const token = new Secret((variable('TOKEN') ?? readFile(join(home, '.vault-token'))).trim());
    if (token.reveal() === '') throw new Error('your token is empty');
    const [ca, chain, key] = ['CACERT', 'CLIENT_CERT', 'CLIENT_KEY']
      .map(variable)
      .map((file) => file && readFile(file));
    const options = {
      address: address.text,
      namespace: variable('NAMESPACE'),
      ca: ca ?? variable('CACERT_BYTES'),
      clientCertificate: chain && key ? { chain, key: new Secret(key) } : undefined,
      serverName: variable('TLS_SERVER_NAME'),
      routes: routesOf(variables),
    };
    // For a token with limited uses, the reader doesn't search for Vault namespaces below a mount that is denied.
    const login = {
      token,
      accessor: '',
      leaseDurationSeconds: 0,
      renewable: false,
      uses: Infinity,
    };
    return { vault: createVaultClient(options, clock), login, role: 'you' };
  } catch (error) {
    throw new InputError(
      `${messageOf(error)}\n--vault needs VAULT_ADDR, and VAULT_TOKEN or a \`vault login\``,
    );
  }
}

async function tryWorkload(
  workload: CheckedWorkload,
  access: SecretReader['access'],
  clock: Clock,
): Promise<TriedWorkload> {
  const { files, environment } = workload;
  const mistakes: string[] = [];
  const notes: string[] = [];
  // Any other path may be computed from a secret, and so must not be printed.
  const literal = new Set(
    files.flatMap(secretsRequestedBy).map(({ request }) => requestKey(request)),
  );
  const isLiteral = (request: SecretRequest) => literal.has(requestKey(request));
  const silent = () => {};
  const warn = (_: unknown, message: string) =>
    void (message.endsWith(KV_V1_WARNING) ? mistakes : notes).push(message);
  const log = { debug: silent, info: silent, warn, error: silent };
  const reader = new SecretReader({ clock, random: systemRandom, log }, access);
  const outputs = await renderOutputs({ plan: { files }, reader, environment }, (requested) =>
    loadFromKv(reader, requested, isLiteral(requested.request), workload.folder),
  );
  for (const { name, error, sources, files: rendered } of outputs) {
    const isComputed = sources.some(({ request }) => !isLiteral(request));
    const { field } = error?.diagnosis.mistakes?.[0] ?? {};
    if (error instanceof NotTriedError)
      notes.push(`${name} was not tried, because ${error.message}`);
    else if (
      field === 'data' &&
      sources.every((one) => one.inTemplate && one.answer?.engine?.kvVersion === 1)
    )
      mistakes.push(`${name}: in KV version 1, write .Data.NAME instead of .Data.data.NAME`);
    else if (field && isComputed)
      mistakes.push(`${name}: a secret lacks the field ${field}: add it, or correct the template`);
    else if (error?.message.split(/[ ",:]/).includes(name)) mistakes.push(error.message);
    else if (error) mistakes.push(`${name}: ${error.message}`);
    if (rendered.some(({ content }) => content.includes('<no value>')))
      mistakes.push(`${name} has <no value> in place of a field: correct the field's name`);
  }
  const findings = [
    ...workload.findings,
    ...mistakes.map((one) => mistake('vault', one)),
    ...notes.map(note),
  ];
  return { ...workload, findings, rendered: outputs.flatMap((output) => output.files) };
}

/** Every request for a secret passes through here, including those that a template computes. */
async function loadFromKv(
  reader: SecretReader,
  requested: RequestedSecret,
  isLiteral: boolean,
  folder: string,
): Promise<void> {
  const { request } = requested;
  const path = isLiteral ? request.path : 'a path that the template chooses';
  const denial = () =>
    isInFolder(request.path, folder)
      ? new InputError(
          `your token may not read ${path}: ask your platform team for access to ${folder}, or name another layout with --folder`,
        )
      : new NotTriedError(`your token may not read ${path}`);
  if (request.args !== undefined) throw new NotTriedError(`${path} takes a write`);
  if (request.path.startsWith('auth/')) throw new NotTriedError(`${path} is not in a KV engine`);
  if (request.path.includes(UNKNOWN))
    throw new NotTriedError('its path depends on the running pod');
  try {
    const engine = reader.mounts.cached(request.path) ?? (await reader.mounts.lookUp(request.path));
    if (engine === undefined) throw denial();
    if (!['kv', 'generic'].includes(engine.type))
      throw new NotTriedError(`${path} is not in a KV engine`);
    reader.answers.set(requestKey(request), await reader.read(requested));
  } catch (error) {
    if (isVaultError(error)) {
      if (error.kind === 'denied') throw denial();
      if (error.retryable)
        throw new InputError(
          `Vault did not deliver ${path}: ${isLiteral ? error.detail : error.kind}`,
        );
      if (isLiteral) throw reader.explain(error, request);
    } else if (isLiteral || error instanceof NotTriedError || !(error instanceof InitError))
      throw error;
    throw new InitError('secret-missing', `Vault has no usable secret at ${path}`);
  }
}

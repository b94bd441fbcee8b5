/** Finds what only Vault can tell about the workloads' files and variables. It reads only KV. */
import type { RequestedSecret, SecretRequest } from '../../pod/secrets/read/request.ts';
import { TemplateError } from '../../pod/secrets/template/template.ts';
import type { Output } from '../../pod/secrets/write/outputs.ts';
import { InitError } from '../../shared/wire/termination.ts';
import { UNKNOWN } from '../common/admission/admit.ts';
import type { Caller } from '../common/caller/login.ts';
import { POOL_SIZE } from '../common/caller/pool.ts';
import { type Rendering, readAhead } from '../common/caller/read-ahead.ts';
import { CallerRenderer, DeniedError, isKvRead, NoEngineError } from '../common/caller/render.ts';
import type { CheckedWorkload } from '../common/lint/checked-workload.ts';
import { type Finding, mistake, note, unchecked, warning } from '../common/lint/finding.ts';
import { isInFolder, type OwnFolder } from '../common/lint/own-folder.ts';
import { subPathsWithoutField } from '../common/lint/rules/lines.ts';
import { InputError } from '../common/manifests/input-error.ts';
import { isVaultSecret } from '../common/model/vault-secrets.ts';
import { type PlannedEntry, providing } from '../common/model/writer-entries.ts';
import { actualChanges } from './changed-values.ts';
import { expiringSecrets } from './expiring-secrets.ts';

export interface Trial {
  readonly workloads: readonly CheckedWorkload[];
  /** The content of each file or variable to show, and a second one if the workloads disagree. */
  readonly contents: ReadonlyMap<string, readonly Buffer[]>;
}

class NotTriedError extends InitError {
  readonly request: SecretRequest;
  readonly toFinding: (message: string) => Finding;

  constructor(request: SecretRequest, reason: string, toFinding = unchecked) {
    super('secret-denied', reason);
    this.request = request;
    this.toFinding = toFinding;
  }
}

const notTried = (message: string): Finding => warning('not-tried', message);

/** @throws InputError */
export async function tryVault(
  checked: readonly CheckedWorkload[],
  namesToShow: readonly string[],
  caller: Caller,
): Promise<Trial> {
  const workloads: CheckedWorkload[] = [];
  const contents = new Map<string, Buffer[]>(namesToShow.map((name) => [name, []]));
  for await (const { workload, ...rendering } of withSecretsRead(checked, caller)) {
    const { findings, outputs } = await tryWorkload(workload, namesToShow, rendering);
    // No grant helps with a path that has no engine.
    const lacksEngine = outputs.some(({ error }) => error instanceof NoEngineError);
    const earlier = workload.findings.filter(
      ({ name }) => !(lacksEngine && name === 'needs-grant'),
    );
    workloads.push({ ...workload, findings: [...earlier, ...findings] });
    for (const { path, content } of outputs.flatMap(({ files }) => files)) {
      const kept = contents.get(path);
      if (kept === undefined || kept.length > 1) continue;
      const bytes = Buffer.from(content);
      if (!kept[0]?.equals(bytes)) kept.push(bytes);
    }
  }
  return { workloads, contents };
}

/** Reads ahead for enough workloads to fill the pool, and not for all, whose secrets might not fit into memory. */
async function* withSecretsRead(checked: readonly CheckedWorkload[], caller: Caller) {
  for (let at = 0; at < checked.length; at += POOL_SIZE) {
    const batch = checked.slice(at, at + POOL_SIZE).map((workload) => {
      const { files, environment } = workload;
      const renderer = new CallerRenderer(caller, files, environment);
      const guard = (requested: RequestedSecret) => readOnlyKv(renderer, requested, workload);
      return { workload, renderer, guard, files };
    });
    await readAhead(batch);
    yield* batch;
  }
}

async function tryWorkload(
  checked: CheckedWorkload,
  namesToShow: readonly string[],
  { renderer, guard }: Rendering,
): Promise<{ findings: Finding[]; outputs: Output[] }> {
  const { workload, files, locate, entries = [] } = checked;
  const outputs = await renderer.render(guard);
  const findings: Finding[] = [
    ...renderer.warnings.map(({ message, template = '' }) => ({
      ...(template ? mistake('vault', message) : note(message)),
      origin: locate.output(template),
    })),
    ...outputs.flatMap((output) => {
      const finding = findingFor(output, renderer, isVaultSecret(checked.original));
      const line =
        output.error?.cause instanceof TemplateError ? output.error.cause.line : undefined;
      return finding ? { ...finding, origin: locate.output(output.name, line) } : [];
    }),
    ...(await expiringSecrets(checked, renderer, outputs, untriedRequest)),
    ...(await actualChanges(checked, (some) => renderer.render(guard, some))),
  ];
  if (outputs.every(({ error }) => error === undefined)) {
    const paths = outputs.flatMap((output) => output.files).map(({ path }) => path);
    findings.push(...subPathsWithoutField(workload.pod, files, paths));
  }
  for (const planned of entries)
    findings.push(...(await tryEntry(planned, checked, { renderer, guard })));
  const isRendered = (name: string) => outputs.some((output) => output.name === name);
  for (const name of namesToShow.filter((one) => !isRendered(one))) {
    const [, secret, key = ''] = /^(.*)\/(.*)$/.exec(name) ?? [];
    for (const { id, entry, sources } of entriesNamed(secret, entries)) {
      if (sources instanceof Error) continue;
      const [output] = await renderer.renderEntry(
        guard,
        entry,
        sources.filter(providing(entry, [key])),
      );
      // A source that has failed is among the findings already.
      if (output?.name !== id) continue;
      const finding = findingFor(output, renderer);
      if (finding && !findings.some(({ message }) => message === finding.message))
        findings.push({ ...finding, origin: locate.output(name) });
      const shown = output.files.filter(({ path }) => path === key);
      outputs.push({ ...output, files: shown.map((file) => ({ ...file, path: name })) });
    }
  }
  return { findings, outputs };
}

function untriedRequest({ error }: Output): SecretRequest | undefined {
  return error instanceof NotTriedError ? error.request : undefined;
}

/** An entry's key in the values takes precedence over the names of other entries' Secrets. */
function entriesNamed(name: string | undefined, all: readonly PlannedEntry[]): PlannedEntry[] {
  const byId = all.filter(({ id }) => id === name);
  return byId.length > 0 ? byId : all.filter(({ entry }) => entry.name === name);
}

/** Finds what the writer would refuse in an entry as a whole. */
async function tryEntry(
  { id, entry, sources }: PlannedEntry,
  { locate }: CheckedWorkload,
  { renderer, guard }: Pick<Rendering, 'renderer' | 'guard'>,
): Promise<Finding[]> {
  if (sources instanceof Error) return [];
  const [output] = await renderer.renderEntry(guard, entry, sources);
  // A source that has failed is among the findings already.
  if (output?.name !== id) return [];
  const refusal = findingFor(output, renderer);
  if (refusal) return [{ ...refusal, origin: locate.output(id) }];
  return (output.flaws ?? []).map(({ kind, error }) => {
    const message = `${id}/${error.message}`;
    const origin = locate.output(`${id}/${error.details.dataKey ?? 'from'}`);
    // Only the existing Secret could tell whether such a value has always been like this.
    return kind === 'doubtful'
      ? warning('doubtful-value', message, origin)
      : mistake('vault', message, origin);
  });
}

/** @param isObject true for a VaultSecret, to whose variables no installation adds any */
function findingFor(
  output: Output,
  renderer: CallerRenderer,
  isObject = false,
): Finding | undefined {
  const { name, error } = output;
  if (error instanceof NotTriedError) {
    const message = `${name} was not tried, because ${error.message}`;
    return error.toFinding(message);
  }
  const problem = renderer.problemOf(output);
  if (problem === undefined) return undefined;
  const lacksVariable = error?.cause instanceof TemplateError && error.cause.lacksVariable;
  if (!lacksVariable) return mistake('vault', problem);
  return isObject
    ? mistake('vault', `${problem}, and a VaultSecret has only POD_NAMESPACE and VAULT_ADDR`)
    : notTried(`${problem}. If your installation sets it, add --env NAME=VALUE`);
}

async function readOnlyKv(
  renderer: CallerRenderer,
  requested: RequestedSecret,
  own: OwnFolder,
): Promise<void> {
  const { request } = requested;
  const name = renderer.nameOf(request);
  const otherEngine = () => new NotTriedError(request, `${name} is not in a KV engine`);
  if (request.args !== undefined) throw new NotTriedError(request, `${name} takes a write`);
  if (request.path.startsWith('auth/')) throw otherEngine();
  const engine = await renderer.engineOf(request);
  const isKv = isKvRead(request, engine);
  if (request.path.includes(UNKNOWN))
    throw new NotTriedError(
      request,
      'its path depends on the running pod',
      isKv ? notTried : unchecked,
    );
  try {
    if (engine === undefined) throw await renderer.explainUnknownEngine(request);
    if (!isKv) throw otherEngine();
    await renderer.read(requested);
  } catch (error) {
    if (!(error instanceof DeniedError)) throw error;
    if (!isInFolder(request.path, own))
      throw new NotTriedError(request, error.message, isKv ? notTried : unchecked);
    throw new InputError(
      `${error.message}: ask your platform team for access to ${own.folder}, or specify another folder with --access-file or --folder`,
    );
  }
}

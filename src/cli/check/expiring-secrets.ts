/**
 * Finds the secrets that expire while an app can't get a new value, by the type of their secrets engine. The admission policy
 * can go only by a path's shape. This looks up engines, and reads no secret.
 */
import { KUBELET_ENV_FILE } from '../../pod/secrets/plan/annotations.ts';
import { secretsRequestedBy } from '../../pod/secrets/plan/plan.ts';
import type { PlannedFile } from '../../pod/secrets/plan/planned-file.ts';
import { type Engine, endpointOf } from '../../pod/secrets/read/engine.ts';
import { inFolder, type SecretRequest } from '../../pod/secrets/read/request.ts';
import { requestsIn, type Template } from '../../pod/secrets/template/template.ts';
import { findOutput, type Output } from '../../pod/secrets/write/outputs.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import { CHOOSE_ON_EXPIRY } from '../../shared/wire/problems/reported-by-pods.ts';
import { InitError } from '../../shared/wire/termination.ts';
import { admit } from '../common/admission/admit.ts';
import type { FixedUse } from '../common/admission/policy.ts';
import { type CallerRenderer, NoEngineError } from '../common/caller/render.ts';
import type { CheckedWorkload } from '../common/lint/checked-workload.ts';
import { type Finding, mistake, note, unchecked } from '../common/lint/finding.ts';

const NAME = 'expiring-variable';

/** The shape by which the admission policy recognizes a secret that expires. */
const DENIED_SHAPE = /^[^/]+\/(?:creds|static-creds|sts|issue)\//;

const STATIC_ROLE = /\/static-creds?\//;
const USE_RESTART = `a rollout can't replace a static role's password in time, so change vault-on-change to restart, or add ${ANNOTATION.onExpiry}: ignore if the app doesn't need the value for that long`;

/** These engines work on the caller's data, and issue nothing. */
const ISSUE_NOTHING = ['transit', 'transform', 'gcpkms', 'keymgmt'];

/** In these engines, only the matching endpoints return something that expires. */
const ONLY_EXPIRING = new Map([
  ['system', /^wrapping\/(?:re)?wrap$/],
  ['identity', /^oidc\/token\//],
  // `lookup-self` returns the pod's own token, which is renewed for as long as the pod runs.
  ['token', /^create(?:-orphan)?(?:\/|$)/],
]);

/** In any other engine, a request counts as expiring unless it reads a setting, or one of the engine's constants. */
const SETTINGS = /^(?:config(?:\/[^/]+)?|(?:static-)?roles?\/[^/]+)$/;
const CONSTANTS = new Map([
  ['pki', /^(?:ca|ca_chain|cert|crl|issuer|key)(?:\/|$)/],
  ['ssh', /^(?:public_key$|issuer\/)/],
  ['approle', /^role\/[^/]+\/role-id$/],
  ['gcp', /^(?:roleset|static-account|impersonated-account)\/[^/]+$/],
  ['ldap', /^library\/[^/]+(?:\/status)?$/],
  ['totp', /^keys\/[^/]+$/],
]);

export function expires({ path, args }: SecretRequest, engine: Engine): boolean {
  if (engine.kvVersion !== undefined || ISSUE_NOTHING.includes(engine.type)) return false;
  const endpoint = endpointOf(path, engine) ?? path.slice(path.indexOf('/') + 1);
  const only = ONLY_EXPIRING.get(engine.type);
  if (only !== undefined) return only.test(endpoint);
  const isConstant = SETTINGS.test(endpoint) || CONSTANTS.get(engine.type)?.test(endpoint);
  return args !== undefined || !isConstant;
}

/** A request of a file or a variable. */
interface Source {
  readonly name: string;
  readonly request: SecretRequest;
  /** Undefined if Vault doesn't tell the caller. */
  readonly engine: Engine | undefined;
}

/**
 * @param stoppedAt the request at which the rendering of an output has stopped, which a template may have computed
 * @throws InputError if Vault is unavailable
 */
export async function expiringSecrets(
  checked: CheckedWorkload,
  renderer: CallerRenderer,
  outputs: readonly Output[],
  stoppedAt: Rendered['stoppedAt'],
): Promise<Finding[]> {
  // The policies can't be evaluated for such a pod, which has a finding for that.
  if (checked.inputs === undefined) return [];
  const { fixedUses, coveredContainers, rollsOutOnChange } = admit(
    checked.workload,
    checked.layout,
  ).warnings;
  const uses = fixedUses.filter(({ container }) => !coveredContainers.includes(container));
  const sources: Source[] = [];
  for (const { name, request } of requestsOf(checked.files, uses, { outputs, stoppedAt })) {
    // A rollout replaces every other secret in time, unless its TTL is too short, which only its issuing would show.
    if (rollsOutOnChange && !STATIC_ROLE.test(request.path)) continue;
    sources.push({ name, request, engine: await engineOf(request, renderer) });
  }
  const at = ({ name }: Source) => checked.locate.output(name);
  const pathOf = ({ request }: Source) => renderer.nameOf(request);

  if (checked.findings.some(({ name }) => name === NAME)) {
    const inKv = sources.find(
      ({ request, engine }) => engine?.kvVersion !== undefined && DENIED_SHAPE.test(request.path),
    );
    if (inKv === undefined) return [];
    const message = `${inKv.name} doesn't expire, because ${pathOf(inKv)} is in a KV engine. The API server goes by the path's shape, and denies it all the same: if no other secret expires, add the annotation ${ANNOTATION.onExpiry}: ignore`;
    return [{ ...note(message), origin: at(inKv) }];
  }

  const expiring = sources.filter(({ request, engine }) => engine && expires(request, engine));
  const [first] = expiring;
  if (first !== undefined) {
    const message = `${namesOf(expiring)}: the value expires while the app runs, because ${pathOf(first)} is in an engine of the type ${first.engine?.type}: ${rollsOutOnChange ? USE_RESTART : CHOOSE_ON_EXPIRY}`;
    return [mistake(NAME, message, at(first))];
  }

  const unknown = sources.filter(({ engine }) => engine === undefined);
  if (unknown[0] === undefined) return [];
  const message = `${namesOf(unknown)}: whether the value expires was not checked, because Vault doesn't show your token the engine of ${pathOf(unknown[0])}. That requires any permission in the engine, or read access to sys/mounts`;
  return [{ ...unchecked(message), origin: at(unknown[0]) }];
}

/** A message is cut at its end, which has the remedy. */
const MAX_NAMES = 5;

function namesOf(sources: readonly Source[]): string {
  const names = [...new Set(sources.map(({ name }) => name))];
  const more = names.length - MAX_NAMES;
  return names.slice(0, MAX_NAMES).join(', ') + (more > 0 ? ` and ${more} more` : '');
}

const TOKENS: Engine = { type: 'token', mount: 'auth/token/', namespace: '', kvVersion: undefined };

async function engineOf(
  request: SecretRequest,
  renderer: CallerRenderer,
): Promise<Engine | undefined> {
  // Every Vault has this mount.
  if (request.path.startsWith('auth/token/')) return TOKENS;
  try {
    return (await renderer.engineOf(request)) ?? (await renderer.listedEngineOf(request));
  } catch (error) {
    if (error instanceof InitError) return undefined;
    throw error;
  }
}

interface Rendered {
  readonly outputs: readonly Output[];
  readonly stoppedAt: (output: Output) => SecretRequest | undefined;
}

/** The requests behind the files and variables that these uses stand for. */
function requestsOf(
  files: readonly PlannedFile[],
  uses: readonly FixedUse[],
  { outputs, stoppedAt }: Rendered,
): Pick<Source, 'name' | 'request'>[] {
  const isUsed = (name: string) => uses.some((use) => overlaps(name, use.inVolume ?? use.name));
  const rendered = (file: PlannedFile, isVariable: boolean) => {
    if (isCaField(file)) return [];
    const output = findOutput(outputs, { name: file.path, isVariable });
    if (output === undefined || output.error instanceof NoEngineError) return [];
    const read = output.sources.map(({ request }) => request);
    const unread = output.error ? [stoppedAt(output) ?? [], possibleRequests(file)].flat() : [];
    return [...read, ...unread].map((request) => ({ name: output.name, request }));
  };
  return files.flatMap((file) => {
    const { path, source } = file;
    if (source.kind === 'variables') {
      const annotation = path === KUBELET_ENV_FILE ? 'env' : 'as-secret';
      return source.variables
        .filter((one) => isUsed(`${annotation}/${one.path.replace('#', '/')}`))
        .flatMap((one) => rendered(one, true));
    }
    if (source.kind !== 'volume') return isUsed(`secrets/${path}`) ? rendered(file, false) : [];
    // A volume is rendered as a whole, so only the plan says which of its files makes which request.
    return source.files
      .filter((one) => isUsed(one.path) && !isCaField(one))
      .flatMap(possibleRequests)
      .map((request) => ({ name: `volume ${source.name}`, request }));
  });
}

/** A certificate's CA outlasts the certificate. */
function isCaField({ source }: PlannedFile): boolean {
  return source.kind === 'secret' && ['issuing_ca', 'ca_chain'].includes(source.field ?? '');
}

/** A name that ends with a slash stands for all names that begin with it. */
function overlaps(a: string, b: string): boolean {
  return a === b || (a.endsWith('/') && b.startsWith(a)) || (b.endsWith('/') && a.startsWith(b));
}

/** A template that has stopped early could have gone on into any of its branches. */
function possibleRequests(file: PlannedFile): SecretRequest[] {
  const { source } = file;
  if (source.kind !== 'template') return secretsRequestedBy(file).map(({ request }) => request);
  const inNodes = (nodes: Template['nodes']): SecretRequest[] =>
    nodes.flatMap((node) => [
      ...('pipe' in node ? requestsIn(node.pipe) : []),
      ...('body' in node ? [node.body, node.otherwise].flatMap(inNodes) : []),
    ]);
  const { nodes, folder } = source.template;
  return inNodes(nodes).flatMap((request) => inFolder(request, folder) ?? []);
}

import { sanitize } from '../base/sanitize.ts';
import type {
  PodSecrets,
  PodSecretsParts,
  VaultAccess,
  WrittenSecrets,
} from '../init/pod-secrets.ts';
import type { Problem } from '../init/variables.ts';
import { KUBELET_ENV_FILE, oldKubelet } from './annotations.ts';
import { removeLater, removeLeftovers, replaceFiles } from './file-set.ts';
import { planSecrets, requestsOf, type SecretPlan } from './plan.ts';
import { SecretReader } from './reader.ts';
import { renderFiles } from './render.ts';
import { Restarts } from './restarts.ts';
import { answersIn, Rotation } from './rotation.ts';

/** Reads which files the pod asks for in its variables and annotations, and reports all problems at once. */
export function planPodSecrets(parts: PodSecretsParts): PodSecrets | readonly Problem[] {
  const plan = planSecrets(parts.environment, parts.settings);
  if (plan.problems.length > 0) return plan.problems;
  const restarts = new Restarts(parts, plan.restartables, parts.settings.credentialsPath);
  const hasVariables = plan.files.some(({ path }) => path === KUBELET_ENV_FILE);
  return {
    write: (access, deadlineAt) => writeSecrets({ ...parts, plan, restarts }, access, deadlineAt),
    probeApp: (container, request) => restarts.probe(container, request),
    kubeletProblem: (userAgent) => (hasVariables ? oldKubelet(userAgent) : undefined),
  };
}

async function writeSecrets(
  parts: PodSecretsParts & { readonly plan: SecretPlan; readonly restarts: Restarts },
  access: VaultAccess,
  deadlineAt: number,
): Promise<WrittenSecrets> {
  const { log, plan, restarts, environment } = parts;
  const { credentialsPath: root, credentialsMode, keepRenewing } = parts.settings;
  const reader = new SecretReader(parts, access);
  await reader.gather(requestsOf(plan), deadlineAt);
  const { files, sources } = await renderFiles(plan, reader, environment, deadlineAt);
  removeLeftovers(root, log);
  const previous = replaceFiles(root, files, credentialsMode)?.previous;
  const changed = previous !== undefined;
  restarts.resume(changed);
  // Only beside a sidecar can an app be reading the previous files.
  if (!keepRenewing) removeLeftovers(root, log);
  else if (changed) removeLater(parts, root, previous);
  log.info({ files: files.map(({ path }) => path) }, 'the secrets are written');
  const paths = [...sources.values()]
    .filter(({ answer }) => answer !== undefined && answer.lifetime.kind !== 'lasting')
    .map(({ request }) => sanitize(request.path));
  if (paths.length > 0 && !keepRenewing) {
    const isAnnotated = Boolean(environment['ANNOTATIONS_PATH']);
    const setting = isAnnotated ? 'the annotation vault-renew to "true"' : 'KEEP_RENEWING=true';
    log.warn({ paths }, `these secrets expire, and nothing renews them: set ${setting}`);
  }
  const lifetimes = answersIn(sources).map(({ lifetime }) => lifetime);
  return {
    shortestMs: Math.min(...lifetimes.map(({ ms }) => ms)),
    hasLeases: lifetimes.some(({ kind }) => kind === 'leased'),
    keepFresh: (renewal, signal) =>
      new Rotation({ ...parts, reader, renewal, signal }, { sources, changed }),
  };
}

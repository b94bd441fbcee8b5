import { sanitize } from '../base/sanitize.ts';
import type { SecretFiles, SecretFilesParts } from '../init/secret-files.ts';
import type { Problem } from '../init/variables.ts';
import { KUBELET_ENV_FILE, oldKubelet } from './annotations.ts';
import { removeLater, removeLeftovers, replaceFiles } from './file-set.ts';
import { planSecrets, requestsOf } from './plan.ts';
import { SecretReader } from './reader.ts';
import { renderFiles } from './render.ts';
import { Restarts } from './restarts.ts';
import { answersIn, type Delivery, type Parts, Rotation } from './rotation.ts';

/** Reads which files the pod asks for in its variables and annotations, and reports all problems at once. */
export function openSecretFiles(parts: SecretFilesParts): SecretFiles | readonly Problem[] {
  const plan = planSecrets(parts.environment, parts.settings);
  if (plan.problems.length > 0) return plan.problems;
  const restarts = new Restarts(parts, plan.restartables, parts.settings.credentialsPath);
  const hasVariables = plan.files.some(({ path }) => path === KUBELET_ENV_FILE);
  let delivery: Delivery | undefined;
  return {
    probeApp: (container, request) => restarts.probe(container, request),
    kubeletProblem: (userAgent) => (hasVariables ? oldKubelet(userAgent) : undefined),
    async deliver(access, deadlineAt) {
      const reader = new SecretReader(parts, access);
      delivery = await deliver({ ...parts, plan, reader, restarts }, deadlineAt);
    },
    lifetimes() {
      const all = answersIn(delivery?.sources ?? new Map()).map(({ lifetime }) => lifetime);
      const shortestMs = Math.min(...all.map(({ ms }) => ms));
      return { shortestMs, hasLeases: all.some(({ kind }) => kind === 'leased') };
    },
    keepFresh(upkeep) {
      if (delivery === undefined) throw new Error('there are no files yet to keep fresh');
      return new Rotation(delivery, upkeep);
    },
  };
}

/** Writes the first files. */
async function deliver(parts: Parts, deadlineAt: number): Promise<Delivery> {
  const { log, plan, reader, restarts, environment } = parts;
  const { credentialsPath: root, credentialsMode, keepRenewing } = parts.settings;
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
  return { parts, sources, changed };
}

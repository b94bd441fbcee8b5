import { sanitize } from '../base/sanitize.ts';
import type { SecretFiles, SecretFilesParts } from '../init/secret-files.ts';
import type { Problem } from '../init/variables.ts';
import { removeLeftovers, removePreviousLater, replaceFiles } from './file-set.ts';
import { type GatherParts, gather } from './gather.ts';
import { KUBELET_ENV_FILE, oldKubelet } from './kubelet-env.ts';
import { planSecrets, type Rendering, renderFiles, requestsOf, type SecretPlan } from './plan.ts';
import { SecretReader } from './read-secret.ts';
import { Restarts } from './restarts.ts';
import { Rotation } from './rotate.ts';

/** Reads which files the pod asks for in its variables and annotations, and reports all problems at once. */
export function openSecretFiles(parts: SecretFilesParts): SecretFiles | readonly Problem[] {
  const { plan, problems } = planSecrets(parts.environment, parts.settings);
  return problems.length > 0 ? problems : secretFiles(parts, plan);
}

function secretFiles(parts: SecretFilesParts, plan: SecretPlan): SecretFiles {
  const { log, settings } = parts;
  const { credentialsPath: root, credentialsMode: mode, keepRenewing } = settings;
  let delivered: { gathered: GatherParts; rendering: Rendering; changed: boolean } | undefined;
  const restarts = new Restarts(parts, plan.restartables, root);
  const hasVariables = plan.files.some(({ path }) => path === KUBELET_ENV_FILE);
  return {
    probeApp: (container, request) => restarts.probe(container, request),
    kubeletProblem: (userAgent) => (hasVariables ? oldKubelet(userAgent) : undefined),
    async deliver(access, deadlineAt) {
      const gathered = { ...parts, reader: new SecretReader(parts, access), answers: new Map() };
      await gather({ ...gathered, deadlineAt }, requestsOf(plan));
      const rendering = await renderFiles(plan, { ...gathered, deadlineAt });
      removeLeftovers(root, log);
      const replaced = replaceFiles(root, rendering.files, mode);
      delivered = { gathered, rendering, changed: replaced?.previous !== undefined };
      restarts.resume(delivered.changed);
      // Only beside a sidecar can an app be reading the previous files.
      if (!keepRenewing) removeLeftovers(root, log);
      else if (replaced !== undefined) removePreviousLater(parts, root, replaced);
      log.info({ files: rendering.files.map(({ path }) => path) }, 'the secrets are written');
      const paths = [...rendering.sources.values()]
        .filter(({ answer }) => answer !== undefined && answer.lifetime.kind !== 'lasting')
        .map(({ request }) => sanitize(request.path));
      if (paths.length === 0 || keepRenewing) return;
      const setting = parts.environment['ANNOTATIONS_PATH']
        ? 'the annotation vault-renew to "true"'
        : 'KEEP_RENEWING=true';
      log.warn({ paths }, `these secrets expire, and nothing renews them: set ${setting}`);
    },
    lifetimes: () => lifetimesOf(delivered?.rendering),
    keepFresh(upkeep) {
      if (delivered === undefined) throw new Error('there are no files yet to keep fresh');
      const { gathered, rendering, changed } = delivered;
      gathered.reader.access = { ...gathered.reader.access, vault: upkeep.vault };
      return new Rotation({ ...parts, ...gathered, ...upkeep, plan, restarts }, rendering, changed);
    },
  };
}

function lifetimesOf(rendering: Rendering | undefined): ReturnType<SecretFiles['lifetimes']> {
  const all = [...(rendering?.sources.values() ?? [])].flatMap(
    ({ answer }) => answer?.lifetime ?? [],
  );
  return {
    shortestMs: Math.min(...all.map(({ ms }) => ms)),
    hasLeases: all.some(({ kind }) => kind === 'leased'),
  };
}

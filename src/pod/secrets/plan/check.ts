import type { Environment } from '../../../shared/base/user-text.ts';
import { formatGrant, isGrantable } from '../../../shared/wire/grant.ts';
import { APPLY_COMMAND } from '../../../shared/wire/setup-remedy.ts';
import { withoutDataSegment } from '../read/denial.ts';
import { didYouMean } from '../read/read-errors.ts';
import {
  mayNeedDataSegment,
  needsArguments,
  policyLine,
  type RequestedSecret,
} from '../read/request.ts';
import { planSecrets, requestedSecrets, secretsRequestedBy } from './plan.ts';

/**
 * Implements `kubernetes-vault-init check`, which lists the files that the pod will get and the Vault policy or the
 * grant that they need. It does not contact Vault.
 */
export function checkSecrets(environment: Environment): { text: string; isGood: boolean } {
  const plan = planSecrets(expandVariables(environment), {
    mode: environment['RETRIEVE_TOKEN']?.toLowerCase() === 'false' ? 'secret-id' : 'token',
    keepRenewing: environment['KEEP_RENEWING']?.toLowerCase() !== 'false',
    statePath: environment['STATE_PATH'],
    credentialsPath: environment['CREDENTIALS_PATH'] ?? '',
    tokenFile: environment['TOKEN_FILE'],
  });
  if (plan.problems.length > 0) {
    const lines = plan.problems.map(({ variable, problem }) => `${variable} ${problem}\n`);
    return { text: lines.join(''), isGood: false };
  }
  const width = Math.max(...plan.files.map(({ path }) => path.length));
  const files = plan.files.map((file) => {
    const sources = new Set(secretsRequestedBy(file).map(({ request }) => request.path));
    return `  ${file.path.padEnd(width)}  ${[...sources].join(', ')}`.trimEnd();
  });
  const requests = requestedSecrets(plan);
  const policy = new Set(requests.map(({ request }) => `  ${policyLine(request)}`));
  const text = [
    'Files:',
    ...files,
    '',
    "With a role of the app's own, its policy needs:",
    ...policy,
  ];
  if (requests.some(({ request }) => mayNeedDataSegment(request))) {
    text.push('', 'In a policy, KV version 2 paths have data/ after the mount: secret/data/shop.');
  }
  text.push(...grantLines(requests, environment));
  const hints = requests.flatMap(pathHints);
  if (hints.length > 0) text.push('', ...hints);
  return { text: `${text.join('\n')}\n`, isGood: true };
}

/** A rule in the policy that the namespaces' roles share would reach all of them, so such a role needs a grant. */
function grantLines(requests: readonly RequestedSecret[], environment: Environment): string[] {
  const namespace = environment['POD_NAMESPACE'] || 'NAMESPACE';
  const serviceAccount = environment['POD_SERVICE_ACCOUNT'] || 'ACCOUNT';
  const paths = (isWrite: boolean) => {
    const chosen = requests.filter(({ request }) => isWrite === (request.args !== undefined));
    return [...new Set(chosen.map(({ request }) => withoutDataSegment(request.path)))].filter(
      isGrantable,
    );
  };
  const [read, write] = [paths(false), paths(true)];
  if (read.length + write.length === 0) return [];
  return [
    '',
    `With the namespace's role, change no policy. For paths outside its folder, add this grant and run ${APPLY_COMMAND}:`,
    `  ${formatGrant({ namespace, serviceAccount, read, write })}`,
  ];
}

/** Expands `$(NAME)` in VAULT_SECRETS as Kubernetes would. A variable that is not set here becomes `<NAME>`. */
function expandVariables(environment: Environment): Environment {
  const text = environment['VAULT_SECRETS'] ?? '';
  const expanded = text.replace(
    /\$\(([\w.-]+)\)/g,
    (_, name: string) => environment[name] ?? `<${name}>`,
  );
  return { ...environment, VAULT_SECRETS: expanded };
}

/** Returns hints about a suspicious path. They are guessed from the path alone, so they do not fail the check. */
function pathHints({ request }: RequestedSecret): string[] {
  const hint = needsArguments(request)
    ? 'this path usually takes only writes: add an argument, such as ttl=1h.'
    : didYouMean(request.path);
  return hint === '' ? [] : [`${request.path}: ${hint}`];
}

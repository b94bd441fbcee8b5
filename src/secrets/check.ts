import type { Environment } from '../base/user-text.ts';
import { planSecrets, requestedSecrets, secretsRequestedBy } from './plan.ts';
import { didYouMean } from './read-errors.ts';
import { mayNeedDataSegment, needsArguments, policyLine, type RequestedSecret } from './request.ts';

/** `kubernetes-vault-init check`: says which files the pod will have, and which policy they need. Asks no Vault. */
export function checkSecrets(environment: Environment): { text: string; isGood: boolean } {
  const plan = planSecrets(withVariables(environment), {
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
  const text = ['Files:', ...files, '', "The policy of the pod's AppRole needs:", ...policy];
  if (requests.some(({ request }) => mayNeedDataSegment(request))) {
    text.push('', 'In a policy, KV version 2 paths have data/ after the mount: secret/data/shop.');
  }
  const doubts = requests.flatMap(doubtsAbout);
  if (doubts.length > 0) text.push('', ...doubts);
  return { text: `${text.join('\n')}\n`, isGood: true };
}

/** A manifest can have `$(NAME)`, which Kubernetes replaces: by its value if it is known here, too. */
function withVariables(environment: Environment): Environment {
  const text = environment['VAULT_SECRETS'] ?? '';
  const expanded = text.replace(
    /\$\(([\w.-]+)\)/g,
    (_, name: string) => environment[name] ?? `<${name}>`,
  );
  return { ...environment, VAULT_SECRETS: expanded };
}

/** Guesses from the path alone, which may be wrong, so they do not fail the check. */
function doubtsAbout({ request }: RequestedSecret): string[] {
  const doubt = needsArguments(request)
    ? 'this path usually takes only writes: add an argument, such as ttl=1h.'
    : didYouMean(request.path).trim();
  return doubt === '' ? [] : [`${request.path}: ${doubt}`];
}

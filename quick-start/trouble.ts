/** An error that ends the program. It says what is wrong, and what to do about it. */
export class Trouble extends Error {
  override readonly name = 'Trouble';
  readonly remedies: readonly string[];

  constructor(what: string, ...remedies: readonly string[]) {
    super(what);
    this.remedies = remedies;
  }
}

/** kubectl did not exit with 0. */
export class CommandFailed extends Trouble {
  /** Whether the cause ends by itself. */
  readonly isTemporary: boolean;
  /** Whether the command of `kubectl exec` ran and failed. Then it is Vault that refuses. */
  readonly isVaultsAnswer: boolean;

  constructor(line: string, code: number, stderr: string) {
    const words = stderr.trim() === '' ? `it ended with exit code ${code}` : readable(stderr);
    const known = KNOWN.find(({ sign }) => sign.test(stderr));
    super(
      `this failed: ${line}\n${words}`,
      ...(known?.remedies ?? [`once that is fixed, ${AGAIN}`]),
    );
    this.isTemporary = known?.isTemporary ?? false;
    this.isVaultsAnswer = /command terminated with exit code (?!12[678]\b)\d+/.test(stderr);
  }
}

const AGAIN = 'run this again, and it continues where it stopped';

/** Messages of kubectl, and what helps. The first match counts. */
const KNOWN = [
  { sign: /because it took more than/, remedies: [AGAIN], isTemporary: true },
  {
    // From Vault's command line in its pod, while the server beside it starts.
    sign: /(?:127\.0\.0\.1:\d+: connect: connection refused|Vault is sealed).*command terminated with exit code/is,
    remedies: [`Vault is still starting: ${AGAIN}`],
    isTemporary: true,
  },
  {
    sign: /context ".*" does not exist|current-context is not set|no context exists/i,
    remedies: ['list the contexts: kubectl config get-contexts', 'choose one: --context NAME'],
  },
  {
    sign: /must be logged in|Unauthorized|provide credentials|executable .* failed with exit code|token has expired/i,
    remedies: ['log in to the cluster again; this must work: kubectl auth whoami'],
  },
  {
    sign: /forbidden/i,
    remedies: [
      'the quick start creates namespaces, roles and bindings: you need the rights of a cluster admin',
      'check who you are logged in as: kubectl auth whoami',
      'choose another context: --context NAME',
    ],
  },
  {
    sign: /executable file not found|no such file or directory.*exec|exec: "(bao|vault)"|exit code 12[678]/i,
    remedies: ["name Vault's command line in that image: --vault-cli bao|vault"],
  },
  {
    sign: /pods? ".*" not found|container not found|error dialing backend|unable to upgrade connection|no running pods|:10250\/|unexpected EOF/i,
    remedies: [`a pod disappeared meanwhile: ${AGAIN}`],
    isTemporary: true,
  },
  {
    sign: /connection refused|was refused|no such host|i\/o timeout|deadline exceeded|unable to connect|no route to host|TLS handshake|x509:|network is unreachable|EOF/i,
    remedies: [
      'is the cluster running, and the context the right one? This must answer: kubectl cluster-info',
      'no cluster yet? For example: kind create cluster, or minikube start',
    ],
  },
];

const MOST_LINES = 12;

/** Without control characters, blank lines and noise. */
export function readable(text: string): string {
  const lines = text.split(/\r?\n/).map((line) => line.replace(/[\p{Cc}\p{Cf}]/gu, ' ').trimEnd());
  const telling = lines.filter((line) => line.trim() !== '' && !/^(Warning|Defaulted)/.test(line));
  return telling.slice(-MOST_LINES).join('\n');
}

import type { Clock } from '../../../src/base/clock.ts';
import type { Logger } from '../../../src/base/logger.ts';
import type { Random } from '../../../src/base/random.ts';
import { checkToken } from '../../../src/init/check-token.ts';
import { deliver } from '../../../src/init/exchange.ts';
import { Intake } from '../../../src/init/intake.ts';
import type { Answer } from '../../../src/wire/answer.ts';
import { parsePush } from '../../../src/wire/push.ts';
import { aTarget, filesInMemory, initSettings } from '../../support/init/parts.ts';
import { ROLE_ID, type SimVault } from './sim-vault.ts';

/** One start of an init container: the real admission and exchange, without the TLS server. */
export interface SimInitContainer {
  /** Takes the body of a push, and returns the answer. */
  receive(body: string): Promise<Answer>;
  /** Whether it listens. */
  readonly isListening: boolean;
  /** The content of `vault-token`. Undefined: not written yet. */
  readonly credential: string | undefined;
  /** Kills it, like a kubelet. */
  kill(): void;
}

const SILENT: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
const DIRECTORY = '/credentials';
const SETTINGS = initSettings({ CREDENTIALS_PATH: DIRECTORY });

interface Parts {
  readonly clock: Clock;
  readonly random: Random;
  readonly vault: SimVault;
  readonly role: string;
  readonly timeoutMs: number;
  readonly onExit: (exitCode: number) => void;
}

export function startInitContainer(parts: Parts): SimInitContainer {
  const { clock, random, vault, role, timeoutMs, onExit } = parts;
  const { files, texts } = filesInMemory();
  const settings = { ...SETTINGS, roleId: ROLE_ID(role) };
  let phase: 'starting' | 'listening' | 'over' = 'starting';
  const target = aTarget(vault.client(undefined));
  const deliverParts = { clock, random, settings, files, log: SILENT, written: () => {} };
  const intake = new Intake({
    until: clock.now() + timeoutMs,
    clock,
    random,
    log: SILENT,
    targetOf: () => target,
    lookUp: (job, options) => checkToken(job.push, job.target, SILENT, options),
    exchange: (job) => deliver(deliverParts, job),
  });
  const exit = (exitCode: number) => {
    if (phase === 'over') return;
    phase = 'over';
    cancelTimeout();
    onExit(exitCode);
  };
  const cancelStart = clock.callAt(clock.now() + 20 + random() * 60, () => {
    phase = 'listening';
  });
  const cancelTimeout = clock.callAt(clock.now() + timeoutMs, () => {
    void intake.idle().then(() => exit(texts.has(CREDENTIAL) ? 0 : 1));
  });
  void intake.ended.then(({ result }) =>
    // The answer is flushed first.
    clock.callAt(clock.now() + 2, () => exit(result === 'exchanged' ? 0 : 1)),
  );
  return {
    receive: (body) => intake.submit(parsePush(body)),
    get isListening() {
      return phase === 'listening';
    },
    get credential() {
      return texts.get(CREDENTIAL);
    },
    kill() {
      phase = 'over';
      cancelStart();
      cancelTimeout();
    },
  };
}

const CREDENTIAL = `${DIRECTORY}/vault-token`;

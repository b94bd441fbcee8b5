import assert from 'node:assert/strict';
import type { Files } from '../../../src/pod/base/files.ts';
import {
  type AcceptedPush,
  PushSelector,
  type PushSelectorDeps,
} from '../../../src/pod/login/push/push-selector.ts';
import type { Target } from '../../../src/pod/login/push/target.ts';
import { readSettings, type Settings } from '../../../src/pod/settings/settings.ts';
import { createLog } from '../../../src/shared/base/logger.ts';
import { Secret } from '../../../src/shared/base/secret.ts';
import type { Environment } from '../../../src/shared/base/user-text.ts';
import type { VaultClient } from '../../../src/shared/vault/client/vault-client.ts';
import type { Push } from '../../../src/shared/wire/push.ts';
import type { Answer } from '../../../src/shared/wire/push-answer.ts';
import { virtualClock } from '../virtual-clock.ts';

/** The target of a push without pins. */
export function aTarget(vault: VaultClient): Target {
  return {
    vault,
    address: 'https://vault:8200',
    ca: () => undefined,
    namespace: undefined,
    mount: 'approle',
    role: undefined,
    release: () => {},
  };
}

export const EXCHANGED: Answer = { result: 'exchanged', reason: '', tokenUsed: true };

export function aPush(ttl = 60): Push {
  return { token: new Secret('hvs.wrapping'), creationTime: '', ttl, vaultAddr: 'https://vault' };
}

type Exchange = (accepted: AcceptedPush) => Promise<Answer>;

/** Creates a selector whose Vault behaves as `deps` says. By default, every push is accepted and exchanged at once. */
export function aPushSelector(deps: Partial<PushSelectorDeps> & { exchange?: Exchange } = {}) {
  const clock = virtualClock();
  const released: number[] = [];
  const vault: VaultClient = { send: () => assert.fail('no request is expected'), close() {} };
  const target = { ...aTarget(vault), release: () => released.push(clock.now()) };
  const selector = new PushSelector({
    clock,
    timeoutAt: Number.POSITIVE_INFINITY,
    random: () => 0,
    log: createLog('error', clock, () => {}),
    resolveTarget: () => target,
    lookUp: async () => ({ kind: 'accepted' }),
    ...deps,
  });
  const exchangeAll = async (exchange: Exchange) => {
    for (let next = await selector.nextAccepted(); next; next = await selector.nextAccepted()) {
      next.finish(await exchange(next));
    }
  };
  void exchangeAll(deps.exchange ?? (async () => EXCHANGED));
  /** Returns the time of the next timer, ignoring the timer of an infinite TIMEOUT. */
  const nextWake = () => (Number.isFinite(clock.nextWake()) ? clock.nextWake() : undefined);
  return { selector, clock, released, nextWake };
}

export function filesInMemory() {
  const texts = new Map<string, string>();
  let isFull = false;
  const files: Files = {
    randomName: () => String(texts.size),
    list: () => [],
    requireWritable() {},
    requireReplaceable() {},
    isDirectory: () => false,
    makeFolder: () => undefined,
    symlink() {},
    isSameDirectory: () => false,
    create(path, content) {
      if (isFull) throw Object.assign(new Error('no space left'), { code: 'ENOSPC' });
      texts.set(path, Array.from<unknown>(Buffer.isBuffer(content) ? [content] : content).join(''));
    },
    rename(from, to) {
      texts.set(to, texts.get(from) ?? '');
      texts.delete(from);
    },
    remove: (path) => void texts.delete(path),
  };
  return {
    files,
    texts,
    fill: () => {
      isFull = true;
    },
  };
}

export function initSettings(environment: Environment): Settings {
  const all = { VAULT_ROLE_ID: 'role-id', ...environment };
  const { settings, problems } = readSettings(all, () => '', filesInMemory().files);
  assert.deepEqual(problems, []);
  return settings;
}

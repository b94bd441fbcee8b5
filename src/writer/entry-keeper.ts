import type { PodSecretsDeps } from '../pod/context/pod-secrets.ts';
import { refreshDelayMs } from '../pod/credential/renewal.ts';
import { ownFolderOf } from '../pod/secrets/plan/own-folder.ts';
import { isGenerated } from '../pod/secrets/read/lifetime.ts';
import type { SecretReader } from '../pod/secrets/read/reader.ts';
import { RETRY_BACKOFF } from '../pod/secrets/refresh/refresher.ts';
import { deletionCheckAt } from '../pod/secrets/refresh/scheduled-deletion.ts';
import { backoffDelay } from '../shared/base/backoff.ts';
import { NO_CHANGE, type SecretChange } from '../shared/wire/secret-changes.ts';
import { InitError } from '../shared/wire/termination.ts';
import { type Api, UnavailableError } from './api.ts';
import { EntryProblems } from './entry-problems.ts';
import { type Content, KeptSecret } from './kept-secret.ts';
import type { Entry } from './list.ts';
import type { LiveSecret } from './live-secret.ts';
import { readEntry, replacedAt } from './read-entry.ts';
import { parseSources, pathsIn, type Source } from './sources.ts';

/** A secret that is overdue in Vault, such as a static role's password, is read no more often than this. */
const MIN_DELAY_MS = 5_000;

export interface KeeperDeps extends PodSecretsDeps {
  readonly api: Api;
  /** Asks the API server whether the release has another list by now. */
  readonly isListReplaced: (entry: Entry) => Promise<boolean>;
}

/** What one loop of refreshes has read. Its answers are newer than the Secrets in `seen`. */
export interface Reading {
  readonly reader: SecretReader;
  readonly seen: Map<KeptSecret, string>;
}

/** The Secrets that may be written, each as the API server has returned it. One that is gone is undefined. */
type Found = ReadonlyMap<KeptSecret, LiveSecret | undefined>;

/** Keeps the Secrets of one entry up to date. Each entry has a keeper of its own, so that none can stop another. */
export class EntryKeeper {
  readonly problems: EntryProblems;
  /** What the notes of the written Secrets say. A change appears here only once the API server has it. */
  readonly changes = new Map<string, SecretChange>();
  readonly #deps: KeeperDeps;
  readonly #entry: Entry;
  readonly #sources: readonly Source[] | InitError;
  readonly #secrets: readonly KeptSecret[];
  /** The Secrets that have not been seen to exist, made from this entry. */
  readonly #unwritten: Set<KeptSecret>;
  readonly #kvVersions = new Map<string, number>();
  #retries = 0;

  constructor(deps: KeeperDeps, entry: Entry) {
    this.problems = new EntryProblems(deps);
    this.#deps = deps;
    this.#entry = entry;
    this.#sources = parseSources(entry, ownFolderOf(deps.environment));
    const paths = this.#sources instanceof InitError ? [] : pathsIn(this.#sources);
    this.#secrets = entry.namespaces.map((one) => new KeptSecret(deps, one, entry, paths));
    this.#unwritten = new Set(this.#secrets);
  }

  unwritten(): string[] {
    return [...this.#unwritten].map(({ name }) => name);
  }

  /**
   * Gets the Secrets, then reads Vault, and then writes each Secret unless it has changed in between. However long a
   * step takes, this order keeps an older value from replacing a newer one.
   * @returns the time of the next refresh
   */
  async refresh(reading: Reading): Promise<number> {
    const { clock, random } = this.#deps;
    const startedAt = clock.now();
    const found = await this.#get(startedAt);
    const latest = found.size === 0 ? undefined : await this.#read(reading, found, startedAt);
    const dueTimes = [...reading.reader.answers.values()].flatMap((one) =>
      one ? [replacedAt(one), deletionCheckAt(one, clock)] : [],
    );
    for (const [secret, before] of found) {
      // What the writer remembers may be old, so it only restores a Secret that is gone.
      const content = latest ?? (before === undefined ? secret.remembered : undefined);
      const after = content ? await this.#write(secret, before, content, startedAt) : before;
      if (content === undefined) this.problems.succeeded(secret.name);
      reading.seen.set(secret, stateOf(after));
      const note = secret.noteOf(after);
      if (note) this.changes.set(secret.name, note.change ?? NO_CHANGE);
      if (note) this.#unwritten.delete(secret);
      else this.#unwritten.add(secret);
      this.problems.seen(secret.name, note?.expiry, note !== undefined && after?.hasOwner === true);
      if (note?.expiry) dueTimes.push(note.expiry.renewAt - clock.wallClock() + clock.now());
    }

    const isDone = !this.problems.hasFailure && this.#unwritten.size === 0;
    this.#retries = isDone ? 0 : this.#retries + 1;
    const nextAt = isDone
      ? Math.max(Math.min(...dueTimes), startedAt + MIN_DELAY_MS)
      : clock.now() + backoffDelay(RETRY_BACKOFF, this.#retries, random());
    return Math.min(nextAt, startedAt + refreshDelayMs(this.#deps));
  }

  async #get(startedAt: number): Promise<Found> {
    const found = new Map<KeptSecret, LiveSecret | undefined>();
    for (const secret of this.#secrets) {
      try {
        found.set(secret, await secret.get());
      } catch (error) {
        if (!(error instanceof UnavailableError)) this.changes.delete(secret.name);
        if (await this.#isDueToUpgrade(error)) this.problems.succeeded(secret.name);
        else this.problems.failed(secret.name, error, startedAt);
      }
    }
    return found;
  }

  /**
   * An upgrade that drops a Secret from the list takes away the right to it, while the old writer still runs. If the
   * new list has the Secret too, a writer with that list reports the refusal.
   */
  async #isDueToUpgrade(error: unknown): Promise<boolean> {
    if (error instanceof UnavailableError) return false;
    return await this.#deps.isListReplaced(this.#entry).catch(() => false);
  }

  async #read(reading: Reading, found: Found, startedAt: number): Promise<Content | undefined> {
    forgetOldAnswers(reading, found, this.#deps.clock.now());
    for (const [secret, live] of found)
      for (const path of secret.noteOf(live)?.kv1 ?? []) this.#kvVersions.set(path, 1);
    const deps = { ...this.#deps, reader: reading.reader, kvVersions: this.#kvVersions };
    const kept = issuedAndNotDue(found, this.#deps.clock.wallClock());
    try {
      if (this.#sources instanceof InitError) throw this.#sources;
      const content = await readEntry(deps, this.#entry, this.#sources, kept);
      this.problems.wasRead(this.#entry.name, [...reading.reader.answers.values()]);
      return content;
    } catch (error) {
      if (!(error instanceof InitError)) throw error;
      this.problems.failed(this.#entry.name, error, startedAt);
      return undefined;
    }
  }

  /** Returns the Secret as it is afterwards, or `live` if it is not written. */
  async #write(
    secret: KeptSecret,
    live: LiveSecret | undefined,
    content: Content,
    startedAt: number,
  ): Promise<LiveSecret | undefined> {
    const { log, isListReplaced } = this.#deps;
    try {
      // During an upgrade, the old writer must not undo what the new one has made from a changed entry.
      if (!secret.noteOf(live) && (await isListReplaced(this.#entry))) return live;
      const edit = live && secret.editOf(live);
      const written = await secret.write(live, content);
      if (edit) this.problems.repaired(secret.name, edit);
      else if (written.resourceVersion !== live?.resourceVersion)
        log.info({ secret: secret.name }, 'wrote a Secret');
      this.problems.succeeded(secret.name);
      return written;
    } catch (error) {
      this.problems.failed(secret.name, error, startedAt);
      return live;
    }
  }
}

function stateOf(live: LiveSecret | undefined): string {
  return JSON.stringify([live?.data, live?.note]);
}

/**
 * Makes the reader ask Vault again. An issued value, such as a certificate, is still newer than the Secrets if they
 * are as they were, and keeping it spares Vault a certificate for each failed write.
 */
function forgetOldAnswers({ reader, seen }: Reading, found: Found, now: number): void {
  const isChanged = [...found].some(([secret, live]) => seen.get(secret) !== stateOf(live));
  for (const [key, answer] of reader.answers) {
    // A leased secret is refused, and never read again, because each read could create a database user.
    if (answer?.lifetime.kind === 'leased') continue;
    if (isChanged || !answer || !isGenerated(answer) || replacedAt(answer) <= now)
      reader.answers.delete(key);
  }
}

/** Returns the Secrets' content if they all hold the same issued keys, unedited and not yet due. */
function issuedAndNotDue(found: Found, wallClock: number): Content | undefined {
  const [first] = found.values();
  const { data, note } = first ?? {};
  if (!data || !note?.issued.length || (note.expiry?.renewAt ?? Infinity) <= wallClock) return;
  const isSame = [...found].every(([secret, live]) => secret.holdsIssued(live, { data, note }));
  return isSame ? { data, note } : undefined;
}

import { hash } from 'node:crypto';
import type { SecretAnswer } from '../pod/secrets/read/answer.ts';
import { isGenerated } from '../pod/secrets/read/lifetime.ts';
import type { SecretReader } from '../pod/secrets/read/reader.ts';
import { deletionCheckAt } from '../pod/secrets/refresh/scheduled-deletion.ts';
import { concurrencyLimit } from '../shared/base/concurrency-limit.ts';
import { NO_CHANGE, type SecretChange } from '../shared/wire/secret-changes.ts';
import { InitError } from '../shared/wire/termination.ts';
import { type Api, UnavailableError } from './api.ts';
import type { WriterDeps } from './deps.ts';
import { EntryProblems } from './entry-problems.ts';
import { requireNoNewFlaw } from './flaws.ts';
import { type Content, KeptSecret } from './kept-secret.ts';
import type { Entry } from './list.ts';
import type { Freshness } from './list-check.ts';
import type { LiveSecret } from './live-secret.ts';
import { type ReadHooks, readEntry, replacedAt } from './read-entry.ts';
import { parseSources, pathsIn, type Source } from './sources.ts';

/** More than one, so that a namespace whose admission webhook hangs doesn't delay the entry's other Secrets. */
const MAX_CONCURRENT_WRITES = 4;

export interface KeeperDeps extends WriterDeps {
  readonly api: Api;
  /** Asks the API server whether the release has another list by now, or the VaultSecret another spec. */
  readonly isReplaced: (entry: Entry, freshness: Freshness) => Promise<boolean>;
}

/** What one loop of refreshes has read. Its answers are newer than the Secrets in `seen`. */
export interface Reading extends ReadHooks {
  readonly reader: SecretReader;
  readonly seen: Map<KeptSecret, string>;
}

/** How a refresh has ended. Its times are on the monotonic clock. */
export interface Outcome {
  readonly startedAt: number;
  /** When the first value must be replaced or checked, or Infinity. */
  readonly dueAt: number;
  /** How many refreshes in a row have left something undone. */
  readonly failures: number;
}

/** How far this process has got with an entry. */
interface Progress {
  isTried: boolean;
  /** Whether the API server has accepted one of its Secrets. */
  hasWritten: boolean;
  /** The result of the last read. */
  vault: 'not-asked' | 'read' | 'failed';
}

/** The Secrets that may be written, each as the API server has returned it. One that is gone is undefined. */
type Found = ReadonlyMap<KeptSecret, LiveSecret | undefined>;

/** The rest of a refresh, after its Secrets have been fetched. */
export type FinishRefresh = (reading: Reading) => Promise<Outcome>;

/** Keeps the Secrets of one entry up to date. Each entry has a keeper of its own, so that none can stop another. */
export class EntryKeeper {
  readonly problems: EntryProblems;
  /** What the notes of the written Secrets say. A change appears here only once the API server has it. */
  readonly changes = new Map<string, SecretChange>();
  readonly progress: Progress = { isTried: false, hasWritten: false, vault: 'not-asked' };
  readonly #deps: KeeperDeps;
  readonly #entry: Entry;
  readonly #sources: readonly Source[] | InitError;
  readonly #secrets: readonly KeptSecret[];
  /** The Secrets that have not been seen to exist, made from this entry. */
  readonly #unwritten: Set<KeptSecret>;
  readonly #kvVersions = new Map<string, number>();
  #failures = 0;

  /** @param folder what `./` stands for */
  constructor(deps: KeeperDeps, entry: Entry, folder: string | undefined) {
    this.problems = new EntryProblems(deps, entry);
    this.#deps = deps;
    this.#entry = entry;
    this.#sources = parseSources(entry, folder);
    const paths = this.#sources instanceof InitError ? [] : pathsIn(this.#sources);
    this.#secrets = entry.namespaces.map((one) => new KeptSecret(deps, one, entry, paths));
    this.#unwritten = new Set(this.#secrets);
  }

  get namespaces(): readonly string[] {
    return this.#entry.namespaces;
  }

  unwritten(): string[] {
    return [...this.#unwritten].map(({ name }) => name);
  }

  /**
   * Gets the Secrets, then reads Vault, and then writes each Secret unless it has changed in between. However long a
   * step takes, this order keeps an older value from replacing a newer one.
   */
  async refresh(reading: Reading): Promise<Outcome> {
    const finish = await this.beginRefresh();
    return await finish(reading);
  }

  /** Several keepers can share an answer from Vault if each of them has got its Secrets before it is requested. */
  async beginRefresh(): Promise<FinishRefresh> {
    const startedAt = this.#deps.clock.now();
    const found = await this.#get(startedAt);
    return (reading) => this.#update(reading, found, startedAt);
  }

  /** The size of the values that are kept between two refreshes. */
  get rememberedBytes(): number {
    const values = this.#secrets.flatMap(({ remembered }) =>
      Object.entries(remembered?.data ?? {}),
    );
    return values.reduce((sum, [key, value]) => sum + key.length + value.length, 0);
  }

  /** Takes the values of the entry's former version, so that a deleted Secret can be restored before this one has read Vault. */
  inheritFrom(former: EntryKeeper): void {
    if (former.#entry.type !== this.#entry.type) return;
    for (const secret of this.#secrets)
      secret.inherit(former.#secrets.find(({ name }) => name === secret.name)?.remembered);
  }

  /** Frees that memory. The next refresh is then like the first one after a restart. */
  forgetValues(): void {
    for (const secret of this.#secrets) secret.forget();
  }

  async #update(reading: Reading, found: Found, startedAt: number): Promise<Outcome> {
    const { clock } = this.#deps;
    const latest = found.size === 0 ? undefined : await this.#read(reading, found, startedAt);
    const dueTimes = [...reading.reader.answers.values()].flatMap((one) =>
      one ? [replacedAt(one), deletionCheckAt(one, clock)] : [],
    );
    // The next refresh reads these again, so they would only take memory.
    forgetAnswers(reading.reader, (answer) => !isGenerated(answer));
    const update = async ([secret, before]: [KeptSecret, LiveSecret | undefined]) => {
      // What the writer remembers may be old, so it only restores a Secret that is gone.
      const content = latest ?? (before === undefined ? secret.remembered : undefined);
      const after = content ? await this.#write(secret, before, content, startedAt) : before;
      if (content === undefined) this.problems.succeeded(secret.name);
      if (reading.reader.answers.size > 0) reading.seen.set(secret, stateOf(after));
      const note = secret.noteOf(after);
      if (note) this.changes.set(secret.name, note.change ?? NO_CHANGE);
      if (note) this.#unwritten.delete(secret);
      else this.#unwritten.add(secret);
      this.problems.seen(secret.name, after, note);
      if (note?.expiry) dueTimes.push(note.expiry.renewAt - clock.wallClock() + clock.now());
    };
    const inTurn = concurrencyLimit(MAX_CONCURRENT_WRITES);
    await Promise.all([...found].map((one) => inTurn(() => update(one))));

    const isDone = !this.problems.hasFailure && this.#unwritten.size === 0;
    this.#failures = isDone ? 0 : this.#failures + 1;
    this.progress.isTried = true;
    return { startedAt, dueAt: Math.min(...dueTimes), failures: this.#failures };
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
    return await this.#deps.isReplaced(this.#entry, 'recent').catch(() => false);
  }

  async #read(reading: Reading, found: Found, startedAt: number): Promise<Content | undefined> {
    forgetOldAnswers(reading, found, this.#deps.clock.now());
    for (const [secret, live] of found)
      for (const path of secret.noteOf(live)?.kv1 ?? []) this.#kvVersions.set(path, 1);
    const deps = { ...this.#deps, ...reading, kvVersions: this.#kvVersions };
    const kept = issuedAndNotDue(found, this.#deps.clock.wallClock());
    try {
      if (this.#sources instanceof InitError) throw this.#sources;
      const { content, flaws } = await readEntry(deps, this.#entry, this.#sources, kept);
      // What the writer remembers outlasts an edit and a deletion.
      const lasts = [...found].flatMap(([secret, live]) => secret.remembered ?? live ?? []);
      requireNoNewFlaw(content.data, flaws, lasts);
      this.problems.wasRead([...reading.reader.answers.values()]);
      this.progress.vault = reading.reader.answers.size > 0 ? 'read' : 'not-asked';
      return content;
    } catch (error) {
      if (!(error instanceof InitError)) throw error;
      if (error !== this.#sources) this.progress.vault = 'failed';
      this.problems.readFailed(error, startedAt);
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
    const { log, isReplaced } = this.#deps;
    try {
      // During an upgrade, the old writer must not undo what the new one has made from a changed entry. Without
      // a note there is nothing to undo, so the Secrets of a first installation can share an answer.
      const freshness = live?.note ? 'current' : 'recent';
      if (!secret.noteOf(live) && (await isReplaced(this.#entry, freshness))) return live;
      const edit = live && secret.editOf(live);
      const written = await secret.write(live, content);
      if (edit) this.problems.repaired(secret.name, edit);
      else if (written.resourceVersion !== live?.resourceVersion)
        log.info({ secret: secret.name }, 'wrote a Secret');
      this.problems.succeeded(secret.name);
      this.progress.hasWritten = true;
      return written;
    } catch (error) {
      this.problems.failed(secret.name, error, startedAt);
      return live;
    }
  }
}

function stateOf(live: LiveSecret | undefined): string {
  return hash('sha256', JSON.stringify([live?.data, live?.note]), 'base64');
}

/**
 * Makes the reader ask Vault again. An issued value, such as a certificate, is still newer than the Secrets if they
 * are as they were, and keeping it spares Vault a certificate for each failed write.
 */
function forgetOldAnswers({ reader, seen }: Reading, found: Found, now: number): void {
  if (reader.answers.size === 0) return;
  const isChanged = [...found].some(([secret, live]) => seen.get(secret) !== stateOf(live));
  forgetAnswers(reader, (answer) => isChanged || !isGenerated(answer) || replacedAt(answer) <= now);
}

function forgetAnswers(reader: SecretReader, isOld: (answer: SecretAnswer) => boolean): void {
  for (const [key, answer] of reader.answers) {
    // A leased secret is refused, and never read again, because each read could create a database user.
    if (answer?.lifetime.kind === 'leased') continue;
    if (!answer || isOld(answer)) reader.answers.delete(key);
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

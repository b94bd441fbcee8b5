/**
 * Recognises an Event by its cause, so that no test has to repeat its words. They come from test/messages.md, where
 * `Warning VaultSecretStale (missing)` gives the reason and the cause. The log, the status and the doctor use the same
 * words, so the patterns match those too.
 */
import { readFileSync } from 'node:fs';
import type { EventReason } from '../../src/shared/kube/events/reasons.ts';
import { hasCause, partsOf, phrasesOf } from '../../tools/messages/phrases.ts';
import { literally } from './quoting.ts';

const PAGE = readFileSync(new URL('../messages.md', import.meta.url), 'utf8');
const ENTRIES = [...PAGE.matchAll(/^(?:Normal|Warning) (\w+) \((.*)\)\n(.*)/gm)];
/** Only an Event has these words before its final command, so the patterns leave a gap there, as they do for data. */
const BEFORE_COMMAND = / the command below\..* Command:/;

type Named = readonly (string | RegExp)[];

/** Matches a line that says what has happened for this cause, and contains everything in `named`, in any order. */
export function messageFor(reason: EventReason, cause: string, ...named: Named): RegExp {
  return lineWith(
    samplesOf(reason, cause).map(({ problem }) => problem),
    named,
  );
}

/** Like `messageFor`, for the remedy. If the remedy has a command or a setting, assert that instead. */
export function adviceFor(reason: EventReason, cause: string, ...named: Named): RegExp {
  return lineWith(
    samplesOf(reason, cause).map(({ remedy }) => remedy),
    named,
  );
}

function samplesOf(reason: EventReason, cause: string) {
  const samples = ENTRIES.filter(
    ([, its, sample = '']) => its === reason && hasCause(sample, cause),
  );
  if (samples.length === 0) throw new Error(`test/messages.md has no ${reason} (${cause})`);
  return samples.map(([, , , message = '']) => partsOf(message.replace(BEFORE_COMMAND, ' (…)')));
}

function lineWith(sentences: readonly string[], named: Named): RegExp {
  const patternOf = (sentence: string) =>
    phrasesOf(sentence)
      .map((phrase) => phrase.replace(/\W+/g, '\\W+'))
      .join('.*');
  const parts = [
    [...new Set(sentences.map(patternOf))].join('|'),
    ...named.map((one) => (typeof one === 'string' ? literally(one) : one).source),
  ];
  return new RegExp(`^${parts.map((part) => `(?=.*(?:${part}))`).join('')}`, 'im');
}

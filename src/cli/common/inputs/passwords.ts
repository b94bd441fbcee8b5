/** Keeps passwords out of Helm's messages, which can quote any value. */
import { placesIn } from '../references/places.ts';

const SENSITIVE = /pass|pwd|secret|token|key|credential|auth/i;
/** Such a value names a Secret or a user, which the reader needs in order to understand the message. */
const NAMING = /(existing\w{0,100}|name|user|enabled)$/i;
/** Replacing shorter texts would remove parts of ordinary words. */
const MIN_LENGTH = 3;

/** @param values undefined if Helm could not merge them */
export function withoutPasswords(
  message: string,
  flags: readonly string[],
  values?: unknown,
): string {
  const given = flags.flatMap((flag) => {
    const [, path = '', value = ''] = /^--(?:set(?!-file)[\w-]*=)?([^=]*)=(.*)/s.exec(flag) ?? [];
    // Helm takes what follows a comma in a password for a key, and quotes it.
    const pieces = values === undefined && flag.startsWith('--set') ? value.split(/[,.=]/) : [];
    const isSensitive = path === 'password' || flag.startsWith('--set');
    return isSensitive ? [value, ...pieces].map((one) => ({ path, value: one })) : [];
  });
  const passwords = [...given, ...placesIn(values)]
    .filter(({ path }) => SENSITIVE.test(path) && !NAMING.test(path))
    .flatMap(({ value }) => (value.length < MIN_LENGTH ? [] : value))
    .flatMap((one) => [one, JSON.stringify(one).slice(1, -1), Buffer.from(one).toString('base64')])
    .sort((a, b) => b.length - a.length);
  return passwords
    .reduce((clean, password) => clean.replaceAll(password, '[secret]'), message)
    .replace(/(?<=:\/\/[^\s:/@]*:)[^\s/]+(?=@)/g, '[secret]');
}

import assert from 'node:assert/strict';
import { type LoadedSettings, loadSettings } from '../../../src/shared/config/load-settings.ts';
import type { ControllerSettings } from '../../../src/shared/config/settings.ts';
import { CONFIG_ENVIRONMENT } from './config-text.ts';

type Files = Readonly<Record<string, string>>;

/** Loads a configuration. Only the files in `files` exist. */
export function load(
  text: string,
  environment: Readonly<Record<string, string | undefined>> = CONFIG_ENVIRONMENT,
  files: Files = {},
): LoadedSettings {
  return loadSettings(text, environment, (path) => {
    const content = files[path];
    if (content !== undefined) return content;
    throw Object.assign(new Error(`ENOENT: ${path}`), { code: 'ENOENT' });
  });
}

/** The settings of a valid configuration. */
export function settingsOf(...args: Parameters<typeof load>): ControllerSettings {
  const loaded = load(...args);
  if (!loaded.ok) assert.fail(problemsOf(...args).join('\n'));
  return loaded.settings;
}

/** The text of the token in it. */
export function tokenIn({ vault }: ControllerSettings): string {
  assert.equal(vault.ownToken.kind, 'token');
  return vault.ownToken.token.reveal();
}

/** The problems of an invalid configuration, as `line:column key: what is wrong; what to write`. */
export function problemsOf(...args: Parameters<typeof load>): string[] {
  const loaded = load(...args);
  if (loaded.ok) return [];
  return loaded.problems.map(
    ({ at, key, message, remedy }) => `${at.line}:${at.column} ${key}: ${message}; ${remedy}`,
  );
}

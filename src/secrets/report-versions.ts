import { count, fields, time } from '../base/json.ts';
import type { Settings } from '../init/settings.ts';
import {
  type KvPath,
  NO_VERSION,
  type SecretVersion,
  SHORTEST_LIFE_SECONDS,
  UNFOLLOWED_REASONS,
  type Unfollowed,
  type VersionReport,
} from '../wire/versions.ts';
import { kvVersionOf } from './answer.ts';
import { type Engine, pathsToRead } from './engine.ts';
import { isGenerated } from './lifetime.ts';
import type { Output, OutputSource } from './outputs.ts';
import type { SecretReader } from './reader.ts';

type Engines = Pick<SecretReader, 'engineOf'>;

/** Says which versions the files and variables were made of, and which of their secrets no rollout can follow. */
export function reportVersions(
  outputs: readonly Output[],
  engines: Engines,
  { pins }: Pick<Settings, 'pins'>,
): VersionReport {
  const held = new Map<string, SecretVersion>();
  const unfollowed: [Unfollowed['reason'], string][] = [];
  let shortestMs = Infinity;
  for (const source of outputs.flatMap(({ sources }) => sources)) {
    const found = howToFollow(source, engines);
    if (typeof found === 'number') shortestMs = Math.min(shortestMs, found);
    else if (typeof found === 'string') unfollowed.push([found, source.request.path]);
    else if (found !== undefined) {
      const path = found.mount + found.name;
      // Two spellings of one path are two requests, and a write between them must not be missed.
      const other = held.get(path) ?? found;
      const older = other.version < found.version ? other : found;
      held.set(path, { ...older, isOptional: found.isOptional && other.isOptional });
    }
  }
  return {
    vaultNamespace: pins && (pins.namespace ?? ''),
    replaceAfterSeconds:
      shortestMs === Infinity ? undefined : Math.round((shortestMs * 2) / 3 / 1_000),
    unfollowed: UNFOLLOWED_REASONS.flatMap((reason) => {
      const paths = new Set(unfollowed.filter(([why]) => why === reason).map(([, path]) => path));
      return paths.size === 0 ? [] : { reason, paths: [...paths] };
    }),
    versions: [...held.values()],
  };
}

/** By its version, by its lifetime in milliseconds, or not at all for a reason. Undefined if it never changes. */
function howToFollow(
  { request, answer, optional }: OutputSource,
  engines: Engines,
): SecretVersion | number | Unfollowed['reason'] | undefined {
  // For Vault, version 0 is the latest.
  if (Number(new URLSearchParams(request.query).get('version')) > 0) return undefined;
  if (answer === undefined) {
    const engine = engines.engineOf(request.path);
    const path = engine?.kvVersion === 2 && kvPathOf(pathsToRead(request.path, engine)[0], engine);
    return path ? { ...path, ...NO_VERSION, isOptional: true } : 'unversioned';
  }
  const { kind, ms } = answer.lifetime;
  if (kind === 'leased') return 'lease';
  if (kind === 'rotated') return 'static-role';
  if (kind === 'expiring') return ms < SHORTEST_LIFE_SECONDS * 1_000 ? 'short-lived' : ms;
  if (isGenerated(answer)) return undefined;
  const path = kvVersionOf(answer) === 2 && kvPathOf(answer.request.path, answer.engine);
  const metadata = fields(fields(answer.json['data'])['metadata']);
  const [version, createdAt] = [count(metadata['version']), time(metadata['created_time'])];
  if (!path || version === undefined || createdAt === undefined) return 'unversioned';
  return { ...path, version, createdAt, isOptional: optional };
}

/** If Vault has not named the mount, it is taken to end before the first `data/`. */
function kvPathOf(dataPath: string, engine: Engine | undefined): KvPath | undefined {
  const mount = engine?.mount ?? dataPath.slice(0, dataPath.indexOf('/data/') + 1);
  const start = `${mount}data/`;
  return dataPath.startsWith(start) ? { mount, name: dataPath.slice(start.length) } : undefined;
}

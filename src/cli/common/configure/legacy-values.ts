/** A values.yaml in the directory is either a copy that an earlier version wrote, or the user's. */
import type { Fields } from '../../../shared/base/json.ts';
import { linesOf } from './change.ts';
import { Refusal } from './refusal.ts';
import { type ValuesFiles, valueAt } from './values-files.ts';

const HEADER =
  /^# setup rewrites this file for the cluster \S+ until you edit it\. Checksum: (\d+)$/;

/** The oldest copies have no checksum, so they must have no line that the generated values lack. */
export function isUneditedCopy(text: string, generated: string): boolean {
  const lines = linesOf(text).filter((line) => line !== '---');
  if (lines.length === 0) return true;
  const [, checksum] = HEADER.exec(lines[0] ?? '') ?? [];
  if (checksum !== undefined) return Number(checksum) === cksum(`${lines.slice(1).join('\n')}\n`);
  const known = new Set(linesOf(generated));
  return text.includes('loginMount:') && lines.every((line) => known.has(line));
}

/** The CRC of POSIX's cksum, which differs from that of zlib. */
function cksum(text: string): number {
  const bytes = [...Buffer.from(text)];
  for (let size = bytes.length; size > 0; size >>>= 8) bytes.push(size & 0xff);
  let crc = 0;
  for (const byte of bytes) {
    crc ^= byte << 24;
    for (let bit = 0; bit < 8; bit += 1) crc = crc < 0 ? (crc << 1) ^ 0x04c11db7 : crc << 1;
  }
  return ~crc >>> 0;
}

/** What the generated values enable or open. */
const LIMITS = [
  'watchNamespace',
  'namespaceRoles.enabled',
  'namespaceRoles.namespaces',
  'injection.enabled',
  'injection.fromVault',
  'rollouts.enabled',
  'healing.enabled',
  'tokens.keepAlive',
];

/** The generated values have these keys only if the run was given them. */
const OPTIONAL = [
  'vault.ca.pem',
  'vault.tlsServerName',
  'config.vault.namespace',
  'global.imageRegistry',
];

/**
 * values.setup.yaml overrides an edited values.yaml. If that lifts a limit, the first run stops, and later ones warn.
 * @returns the warnings
 */
export function reviewEditedValues(files: ValuesFiles, generated: Fields): string[] {
  const isFirstRun = !files.own && files.generated?.values['watchNamespace'] === undefined;
  // Without a watchNamespace, the chart watches only its own namespace.
  const edited = { ...(isFirstRun && { watchNamespace: '' }), ...files.legacy?.values };
  const isOwn = (key: string) => valueAt(files.own?.values, key) !== undefined;
  const lifted = LIMITS.filter((key) => {
    const allowed = [valueAt(edited, key)].flat();
    if (valueAt(edited, key) === undefined || allowed.includes('*') || isOwn(key)) return false;
    return [valueAt(generated, key)].flat().some((one) => one !== false && !allowed.includes(one));
  }).join(' ');
  const keep = 'Put those that you want to keep into values.own.yaml.';
  if (lifted && isFirstRun) {
    throw new Refusal(
      `values.setup.yaml would widen these settings of your values.yaml: ${lifted}`,
      `${keep} To keep none, run:`,
      '  touch values.own.yaml',
    );
  }
  const leftovers = OPTIONAL.filter(
    (key) => valueAt(edited, key) && valueAt(generated, key) === undefined && !isOwn(key),
  ).join(' ');
  return [
    'values.yaml was not changed, because it has your edits. values.setup.yaml overrides it. Move your own lines to values.own.yaml, and delete values.yaml.',
    ...(lifted
      ? [`Warning: values.setup.yaml widens these settings of your values.yaml: ${lifted}`, keep]
      : []),
    ...(leftovers
      ? [
          `Warning: this run was not given these settings, but your values.yaml keeps them in force: ${leftovers}`,
        ]
      : []),
  ];
}

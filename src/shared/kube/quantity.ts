/** The suffixes from nano to exa, each 1,000 times the one before. The space stands for no suffix. */
const DECIMAL_SUFFIXES = 'num kMGTPE';

/**
 * Parses a Kubernetes quantity such as `500m` or `1.5Gi`. Equal amounts give the same number, however they are written.
 */
export function quantity(text: string): number {
  const [, digits, suffix = ' ', binaryMarker] = /^(.*?[\d.])([numkKMGTPE])?(i)?$/.exec(text) ?? [];
  const power = DECIMAL_SUFFIXES.indexOf(suffix.replace('K', 'k')) - DECIMAL_SUFFIXES.indexOf(' ');
  const amount = binaryMarker
    ? Number(digits) * 1_024 ** power
    : Number(power === 0 ? digits : `${digits}e${3 * power}`);
  if (Number.isNaN(amount)) throw new Error(`${JSON.stringify(text)} is not a quantity`);
  return amount;
}

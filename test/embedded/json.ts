/** A string, number or boolean as text; empty for anything else. */
export function plainText(value: unknown): string {
  return ['string', 'number', 'boolean'].includes(typeof value) ? `${value as string}` : '';
}

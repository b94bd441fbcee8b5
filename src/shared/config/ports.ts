/** These are apart from the configuration's schema, which the command line would otherwise load for each command. */
export const DEFAULT_STATUS_PORT = 9_180;

export function parsePort(text: string): number | undefined {
  const number = Number(text);
  return Number.isInteger(number) && number > 0 && number < 65_536 ? number : undefined;
}

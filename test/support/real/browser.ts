import { type Browser, chromium } from 'playwright-core';
import { pathOfInstalled } from '../../../tools/servers/cache.ts';

/** The machine's own Chromium, without a window. It resolves no names, so it stays on loopback. */
export function startBrowser(): Promise<Browser> {
  const installed = ['chromium', 'google-chrome'].map((name) => pathOfInstalled(name, process.env));
  const executablePath = process.env['CHROMIUM'] ?? installed.find(Boolean);
  if (executablePath === undefined) {
    throw new Error(
      'there is no browser: run `apt-get install chromium`, or set CHROMIUM to its path',
    );
  }
  const args = [
    '--disable-gpu',
    '--disable-quic',
    '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
  ];
  return chromium.launch({ executablePath, args });
}

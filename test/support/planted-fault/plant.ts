import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { afterEach } from 'node:test';
import { inspect } from 'node:util';
import type { PlantedFault } from './planted-fault.ts';

/** Loaded before a test. Plants the fault of the environment in the code that is loaded later. */
const { file, from, to }: PlantedFault = JSON.parse(process.env['PLANTED_FAULT'] ?? '');

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context);
    if (!url.endsWith(`/${file}`)) return loaded;
    const source = readFileSync(new URL(url), 'utf8');
    return { ...loaded, source: source.replace(from, () => to) };
  },
});

/** The first failed assertion shows the fault, so the other tests need not run. */
afterEach((context) => {
  const error = 'error' in context ? inspect(context.error) : '';
  if (!error.includes('ERR_ASSERTION')) return;
  console.log(error);
  process.exit(1);
});

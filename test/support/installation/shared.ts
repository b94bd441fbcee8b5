import { after } from 'node:test';

/** A server for all tests of a file, which ends after the last one. */
export async function shared<T extends AsyncDisposable>(starting: Promise<T>): Promise<T> {
  const started = await starting;
  after(() => started[Symbol.asyncDispose]());
  return started;
}

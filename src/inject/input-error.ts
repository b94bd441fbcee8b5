/** A mistake in what `inject` was given. The message says what to do. */
export class InputError extends Error {
  override readonly name = 'InputError';
}

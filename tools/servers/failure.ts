/** An error that a person has to fix first. The message says in one line what to do. */
export class Failure extends Error {
  override readonly name = 'Failure';
}

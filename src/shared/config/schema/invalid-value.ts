interface Details {
  /** The refused text, if the message may begin with it. */
  readonly text?: string;
  /** Whether `textLine` is only a part of the value. */
  readonly isPart?: boolean;
  /** A valid value. By default, the example in the reference. */
  readonly example?: string;
  /** The corrected value, where it is clear. */
  readonly meant?: string | undefined;
  /** What to do, if no other value would help. It replaces the example. */
  readonly remedy?: string;
}

/** What is wrong with a value. */
export class InvalidValue {
  readonly message: string;
  readonly details: Details;

  constructor(message: string, details: Details = {}) {
    this.message = message;
    this.details = details;
  }
}

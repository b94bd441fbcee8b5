/** The part of a socket that is needed here. */
interface Spender {
  destroy(error: Error): unknown;
}

/** A limit for the unprocessed bytes of all streams together. */
export interface ByteBudget<One extends Spender> {
  spend(one: One, bytes: number): void;
  /** The bytes of this stream are processed or dropped. */
  release(one: One): void;
}

/**
 * A message can only be checked when it is complete, so strangers could fill the memory. If all streams together
 * exceed `most` bytes, the largest one is closed.
 */
export function byteBudget<One extends Spender>(
  most: number,
  refusal: () => Error,
): ByteBudget<One> {
  const spent = new Map<One, number>();
  let total = 0;
  const release = (one: One) => {
    total -= spent.get(one) ?? 0;
    spent.delete(one);
  };
  return {
    release,
    spend(one, bytes) {
      spent.set(one, (spent.get(one) ?? 0) + bytes);
      total += bytes;
      if (total <= most) return;
      const [greediest] = [...spent].reduce((a, b) => (b[1] > a[1] ? b : a));
      release(greediest);
      greediest.destroy(refusal());
    },
  };
}

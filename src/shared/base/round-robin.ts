/**
 * Picks up to `limit` items, one from each group in turn, so that a large group, such as a tenant's namespace, cannot delay
 * the others. The items of one group keep their order.
 */
export function roundRobin<Item>(
  items: readonly Item[],
  groupOf: (item: Item) => string,
  limit = Infinity,
): Item[] {
  const counts = new Map<string, number>();
  const rounds: Item[][] = [];
  for (const item of items) {
    if (rounds[0]?.length === limit) break;
    const round = counts.get(groupOf(item)) ?? 0;
    counts.set(groupOf(item), round + 1);
    rounds[round] ??= [];
    rounds[round].push(item);
  }
  return rounds.flat().slice(0, limit);
}

import { list } from '../cluster/api.ts';

type Event = { readonly reason: string; readonly message: string; readonly count?: number };

/** A namespace's Events as `REASON MESSAGE`, each as often as it has been reported. */
export async function eventsIn(namespace: string, fieldSelector = ''): Promise<string[]> {
  const events = await list<Event>(`/api/v1/namespaces/${namespace}/events`, { fieldSelector });
  return events.flatMap(({ reason, message, count = 1 }) =>
    Array(count).fill(`${reason} ${message}`),
  );
}

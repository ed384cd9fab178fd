/** The states of a file or host. Each has its own shape on the page. */
export type Mark = 'ok' | 'wait' | 'bad' | 'hand' | 'held' | 'gone';

export const WORDS: Readonly<Record<Mark, string>> = {
  ok: 'in sync',
  wait: 'waiting',
  bad: 'failed',
  hand: 'edited by hand',
  held: 'held',
  gone: 'silent',
};

/** The most urgent one first. */
export const BY_URGENCY: readonly Mark[] = ['bad', 'gone', 'hand', 'held', 'wait', 'ok'];

export function worst(marks: Iterable<Mark>): Mark {
  const all = new Set(marks);
  return BY_URGENCY.find((mark) => all.has(mark)) ?? 'ok';
}

const BY_HAND = /^(?:it was )?edited by hand/;

export function markOf({ state, reason }: { readonly state: string; readonly reason: string }): Mark {
  if (state === 'held') return BY_HAND.test(reason) ? 'hand' : 'held';
  return state === 'failed' || reason !== '' ? 'bad' : 'ok';
}

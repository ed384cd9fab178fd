// Checked changes of one service take turns, so that each is examined with the keys that the previous one has stored.
// A change may concern many services, and `queue/` would admit it to each separately, with three writes each time. Here,
// one entry names them all, and the change waits for every earlier entry that names one of them.

import { createHash } from 'node:crypto';
import { defer } from '../../lib/index.ts';
import { type Clock, sleep } from '../../lib/io/index.ts';
import type { RenderTurnRequest, RenderTurnResponse } from '../../proto/generated/render.ts';
import { isUnreachable } from '../api.ts';
import type { TurnList, Turns } from './lists.ts';

/** How long one request waits. Each request renews the turn, so a client that has died loses its place. */
const MAX_WAIT_MS = 2_000;
const NAME_LENGTH = 8;
const NO_TURN: RenderTurnResponse = { isHeld: false, isWaiting: false };

const hashOf = (data: string | Uint8Array): Buffer => createHash('sha256').update(data).digest();

/** Answers the call `Turn`. The ID of a turn is derived from its secret, so that only its own client can end it. */
export async function serveTurn(
  { secret, keys, ends }: RenderTurnRequest,
  findServices: () => Promise<readonly string[]>,
  { list, clock }: { readonly list: TurnList; readonly clock: Clock },
  signal: AbortSignal,
): Promise<RenderTurnResponse> {
  const id = (hashOf(secret).readBigUInt64BE() >> 1n) | 1n;
  if (ends) return await list.end(id).then(() => NO_TURN);
  if (keys.length === 0) return { ...NO_TURN, isHeld: await list.renew(id) };
  // A name may be a command, which not every reader of the store may see.
  const names = new Set(
    (await findServices()).map((one) => hashOf(one).toString('base64url').slice(0, NAME_LENGTH)),
  );
  if (names.size === 0 || signal.aborted) return NO_TURN;
  const isFirst = (turns: Turns): boolean =>
    turns.find(({ services }) => services.split(' ').some((one) => names.has(one)))?.id === id;
  try {
    if (isFirst(await list.join(id, [...names].join(' ')))) return { ...NO_TURN, isHeld: true };
  } catch (error) {
    if (isUnreachable(error)) throw error;
    // The store may be full, or this host may not write to it. A lease without a key just expires.
    return NO_TURN;
  }
  const admitted = new AbortController();
  using _ = defer(() => admitted.abort());
  list.follow((turns) => isFirst(turns) && admitted.abort(), admitted.signal);
  await sleep(clock, MAX_WAIT_MS, AbortSignal.any([signal, admitted.signal]));
  return { isHeld: admitted.signal.aborted, isWaiting: !admitted.signal.aborted };
}

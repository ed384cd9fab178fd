import type { FleetRequest, Replies } from '../../../fleet/index.ts';
import { abbreviateList } from '../../progress.ts';

/**
 * Says for which addresses it proves nothing that the hosts have found no connections. One sentence for each cause.
 * `removedEarlier` are the addresses of keys that were already gone before the change.
 */
export function whyUnverified(
  { answered }: Pick<Replies<'drain'>, 'answered'>,
  { addresses, change }: Pick<FleetRequest<'drain'>, 'addresses' | 'change'>,
  removedEarlier: readonly string[] = [],
): readonly string[] {
  const drained = answered.filter(({ answer }) => answer.state === 'drained');
  const sentences: string[] = [];

  const guessing = drained.filter(({ answer }) => (answer.unconfirmed ?? []).length > 0);
  const names = [...new Set(guessing.flatMap(({ answer }) => answer.unconfirmed ?? []))];
  if (names.length > 0)
    sentences.push(
      `the drain of ${abbreviateList(names)} is unverified, because a load balancer on ${abbreviateList(guessing.map(({ name }) => name))} can't say which addresses it has had for that name: name the server by its IP address`,
    );

  // Without a change, the server may have left the files long ago.
  const unlisted = addresses.filter(
    (one) => !removedEarlier.includes(one) && drained.every(({ answer }) => answer.unlisted?.includes(one)),
  );
  if (change !== undefined && drained.length > 0 && unlisted.length > 0)
    sentences.push(
      `the drain of ${abbreviateList(unlisted)} is unverified, because no load balancer had such a server before or after the change: check the address`,
    );
  return sentences;
}

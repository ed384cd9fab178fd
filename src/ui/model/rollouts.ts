import { type Rollout, rolloutState } from '../../fleet/index.ts';
import { formatList } from './text.ts';

/** Whether a rollout is displayed: it is paused or halted, or hosts are in its queue. */
export function isActiveRollout({ record, changing, waiting }: Rollout): boolean {
  const state = rolloutState(record);
  return state === 'paused' || state === 'halted' || changing.length + waiting.length > 0;
}

/** Says which hosts are changing, and how many wait; '' if there are none. */
export function describeQueue({ changing, waiting }: Rollout): string {
  const now = changing.length === 0 ? [] : [`now ${formatList(changing)}`];
  const later =
    waiting.length === 0 ? [] : [`${waiting.length} ${waiting.length === 1 ? 'host' : 'hosts'} waiting`];
  return [...now, ...later].join(', ');
}

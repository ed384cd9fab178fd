import { expect, test, vi } from 'vitest';
import { ZookeeperLink } from '../../../../src/source/remote/zookeeper-link.js';
import { VirtualClock } from '../../../sim/clock.js';

test('an aborted dial leaves no timer running', async () => {
  const clock = new VirtualClock();
  const cancel = vi.fn();
  vi.spyOn(clock, 'schedule').mockReturnValue({ cancel });
  const stop = new AbortController();
  const opening = ZookeeperLink.open('127.0.0.1:1', clock, stop.signal);
  await new Promise((resolve) => setImmediate(resolve));
  stop.abort(new Error('stopped'));
  await expect(opening).rejects.toThrow('stopped');
  expect(cancel).toHaveBeenCalled();
});

import { expect, test } from 'vitest';
import { parseInitialCluster } from '../../../../../src/store/cluster/initial-cluster.ts';
import { VirtualClock } from '../../../../sim/clock.ts';
import { SimHost } from '../../../../sim/host.ts';
import { started } from '../single-member.ts';

const NO_LISTENER = { peerListener: 'none' } as const;
const LEARNER = { peerURLs: ['http://10.0.0.2:2380'], isLearner: true };

test('a single-member cluster without a peer listener restarts, and rejects `member add`', async () => {
  const { clock, host } = await started(1, NO_LISTENER);
  host.crashProcess();
  const member = await clock.until(host.start(NO_LISTENER));
  await expect(clock.until(member.membership.add(LEARNER))).rejects.toThrow('set --listen-peer-urls');
});

test('the first start of a cluster needs a peer listener, and leaves no member behind', async () => {
  const clock = new VirtualClock();
  const host = new SimHost(clock, 1);
  const cluster = parseInitialCluster({
    initialCluster: 'a=http://10.0.0.1:2380,b=http://10.0.0.2:2380',
    token: '',
    name: 'a',
    advertisePeerUrls: ['http://10.0.0.1:2380'],
  });
  await expect(clock.until(host.start({ ...NO_LISTENER, cluster }))).rejects.toThrow(
    '--listen-peer-urls is empty',
  );
  expect(await clock.until(host.disk.exists('/data/member'))).toBe(false);
});

test('a member with peers needs a listener, also if only its log knows of them', async () => {
  const { clock, host, member } = await started();
  await clock.until(member.membership.add(LEARNER));
  host.crashProcess();
  await expect(clock.until(host.start(NO_LISTENER))).rejects.toThrow('this member belongs to a larger one');
  await clock.until(host.start({ ...NO_LISTENER, forceNewCluster: true }));
});

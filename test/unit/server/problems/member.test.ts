import { expect, test } from 'vitest';
import { DAY_MS } from '../../../../src/lib/net/index.ts';
import { AlarmType, Member } from '../../../../src/proto/generated/etcd_rpc.ts';
import { type CertificateLook, certificateProblems } from '../../../../src/server/problems/certificates.ts';
import { watchMemberProblems } from '../../../../src/server/problems/member.ts';
import { publicProblems } from '../../../../src/server/problems/reasons.ts';
import type { MemberService } from '../../../../src/store/index.ts';
import { VirtualClock } from '../../../sim/clock.ts';

interface Facts extends Partial<Pick<MemberService, 'stallCause' | 'fullDisk' | 'claimedBy'>> {
  /** Each letter is a member. Capitals are connected, `l` is a learner, and `x` has never started. */
  readonly names?: string;
  readonly alarm?: AlarmType;
  readonly usedBytes?: number;
  readonly backups?: { readonly failure: string; readonly isOverdue: boolean };
  readonly certificate?: Omit<CertificateLook, 'flag'>;
}

function setup({ names = 'A', alarm, usedBytes = 800, backups, certificate, ...fields }: Facts) {
  const clock = new VirtualClock();
  const members = names.split('').map((name, index) =>
    Member.fromPartial({
      ID: BigInt(index),
      name: name.replace('x', ''),
      isLearner: /l/i.test(name),
      peerURLs: [`http://${name}`],
    }),
  );
  let notify = (): void => {};
  const member = {
    ...fields,
    identity: { name: 'A', memberId: 0n },
    leader: 1n,
    onHealthChange: (listener: () => void) => (notify = listener),
    isConnectedTo: (id: bigint) => names.charAt(Number(id)) < 'a',
    memberList: async () => ({ members }),
    alarm: async () => ({ alarms: alarm === undefined ? [] : [{ alarm }] }),
    status: () => ({ dbSizeInUse: usedBytes, dbSizeQuota: 1_000 }),
  };
  const look = watchMemberProblems({
    member: member as unknown as MemberService,
    clock,
    electionTimeoutMs: 1_000,
    backups,
    certificates: async () => certificateProblems([{ flag: '--cert-file', ...certificate }], 0),
  });
  const setLeader = (id: bigint): void => {
    member.leader = id;
    notify();
  };
  return { clock, look, setLeader };
}

test.each([
  ['ABC', []],
  ['ABc', ['member c is down, or cut off from A: one more failure stops the store']],
  ['ABCDe', ['member e is down, or cut off from A']],
  ['Al', ['member l is down, or cut off from A']],
  ['AbL', ["the cluster has no majority: A can't reach b, so no key can be changed"]],
  ['ABx', ['the member at http://x was added, but has never started']],
])('the members %s', async (names, expected) => {
  expect((await setup({ names }).look()).map(({ reason }) => reason?.message)).toEqual(expected);
});

test.each<[Facts, string]>([
  [{ fullDisk: 'full' }, 'MemberDiskFull critical member error'],
  [{ fullDisk: 'full', stallCause: 'full' }, 'MemberStalled critical member error'],
  [{ usedBytes: 801 }, 'StoreNearlyFull critical cluster error'],
  [{ usedBytes: 999, alarm: AlarmType.Nospace }, 'StoreFull critical cluster error'],
  [{ alarm: AlarmType.Corrupt }, 'StoreCorrupt critical cluster error'],
  [{ claimedBy: '10.0.0.1' }, 'SecondCluster warning cluster error'],
  [{ backups: { failure: 'EIO', isOverdue: true } }, 'BackupFailed warning member error'],
  [{ backups: { failure: '', isOverdue: true } }, 'BackupOverdue warning member'],
  [{ certificate: { expiresMs: 31 * DAY_MS } }, ''],
  [{ certificate: { expiresMs: 20 * DAY_MS } }, 'TlsCertificateExpires warning member'],
  [{ certificate: { expiresMs: -1 } }, 'TlsCertificateExpired warning member error'],
  [{ certificate: { failure: 'EACCES' } }, 'TlsFilesUnusable warning member'],
])('%j is "%s"', async (facts, expected) => {
  const entries = (await setup(facts).look()).map(
    ({ reason, scope }) => `${reason?.code} ${reason?.severity} ${scope}${reason?.isError ? ' error' : ''}`,
  );
  expect(entries.join()).toBe(expected);
});

test('an election is a problem only while it lasts too long', async () => {
  const { clock, look, setLeader } = setup({ names: 'ABC' });
  for (const leader of [0n, 2n, 0n]) {
    setLeader(leader);
    await clock.advance(4_000);
    expect(await look()).toEqual([]);
  }
  await clock.advance(1_000);
  expect(await look()).toMatchObject([{ reason: { code: 'NoLeader' } }]);
  setLeader(2n);
  expect(await look()).toEqual([]);
});

test('the public problems have no path or address', async () => {
  const certificate = { expiresMs: -1, failure: '/secret' };
  const backups = { failure: '/secret', isOverdue: false };
  const { look } = setup({ names: 'ABCdx', fullDisk: '/secret', claimedBy: 'secret', backups, certificate });
  const codes = publicProblems(await look()).map(({ reason }) => reason?.code);
  expect(codes).toEqual(['TlsCertificateExpired', 'MemberDown']);
});

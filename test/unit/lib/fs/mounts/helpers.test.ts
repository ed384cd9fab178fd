import { expect, test } from 'vitest';
import { ConfetdError } from '../../../../../src/lib/errors.ts';
import { MountHelpers, TIMEOUT_MS } from '../../../../../src/lib/fs/mounts/helpers.ts';
import type { HelperMessage } from '../../../../../src/lib/fs/mounts/protocol.ts';
import { silentLog } from '../../../../../src/lib/io/log.ts';
import { VirtualClock } from '../../../../sim/clock.ts';

const A = { id: 1, point: '/mnt/a', type: 'nfs4' };
const B = { id: 2, point: '/mnt/b', type: 'cifs' };
const DONE = { type: 'result', value: 'done' } as const;
const TIMED_OUT = {
  code: 'ETIMEDOUT',
  message: expect.stringContaining("the nfs4 mount at /mnt/a doesn't respond"),
};

interface FakeProcess {
  readonly requests: string[];
  isKilled: boolean;
  emit(message: HelperMessage): void;
  end(reason: string): void;
}

function setUp({ startsUp = true } = {}) {
  const clock = new VirtualClock();
  const processes: FakeProcess[] = [];
  const helpers = new MountHelpers(clock, (emit, end) => {
    const process: FakeProcess = { requests: [], isKilled: false, emit, end };
    processes.push(process);
    if (startsUp) clock.schedule(0, () => emit({ type: 'result', value: undefined }));
    return {
      send: ({ name }) => void process.requests.push(name),
      kill: () => void Object.assign(process, { isKilled: true }),
    };
  });
  /** The results or errors of the calls that have ended, by name. */
  const outcomes: Record<string, unknown> = {};
  const call = (name: string, mount = A): Promise<void> => {
    const record = (outcome: unknown) => void Object.assign(outcomes, { [name]: outcome });
    helpers.call(mount, { name, args: [] }, silentLog).then(record, record);
    return clock.advance(0);
  };
  const emit = (message: HelperMessage, index = 0): Promise<void> => {
    processes[index]?.emit(message);
    return clock.advance(0);
  };
  return { clock, helpers, processes, outcomes, call, emit };
}

test("calls run one at a time, and waiting for earlier ones doesn't count against the deadline", async () => {
  const { clock, processes, outcomes, call, emit } = setUp();
  await call('first');
  await call('second');
  await clock.advance(TIMEOUT_MS - 1);
  expect(processes).toMatchObject([{ requests: ['first'] }]);
  await emit(DONE);
  await clock.advance(TIMEOUT_MS - 1);
  await emit(DONE);
  expect(outcomes).toEqual({ first: 'done', second: 'done' });
});

test('while a call hangs, no other one reaches its mount, and other mounts work', async () => {
  const { clock, processes, outcomes, call, emit } = setUp();
  await call('hanging');
  await call('queued');
  await clock.advance(TIMEOUT_MS);
  await emit({ type: 'idle' });
  await call('later');
  await call('other', B);
  await emit(DONE, 1);
  expect(outcomes).toMatchObject({ hanging: TIMED_OUT, queued: TIMED_OUT, later: TIMED_OUT, other: 'done' });

  await emit({ type: 'result', value: 'late' });
  await call('recovered');
  await emit(DONE);
  expect(outcomes.recovered).toBe('done');
  expect(processes[0]).toMatchObject({ requests: ['hanging', 'recovered'], isKilled: false });
});

test('a large file gets more time', async () => {
  const { clock, outcomes, call, emit } = setUp();
  await call('large');
  await emit({ type: 'size', bytes: 60_000_000 });
  await clock.advance(TIMEOUT_MS + 59_000);
  expect(outcomes).toEqual({});
  await clock.advance(1_000);
  expect(outcomes).toMatchObject({ large: TIMED_OUT });
});

test('a response counts if it is read right after the deadline, as when the thread was busy', async () => {
  const { clock, processes, outcomes, call } = setUp();
  await call('read');
  clock.schedule(TIMEOUT_MS, () => processes[0]?.emit(DONE));
  await clock.advance(TIMEOUT_MS);
  expect(outcomes).toEqual({ read: 'done' });
});

test('errors keep their class and their fields', async () => {
  const { outcomes, call, emit } = setUp();
  await call('missing');
  await emit({ type: 'systemError', message: 'no', fields: { code: 'ENOENT', path: '/mnt/a/b' } });
  await call('unsafe');
  await emit({ type: 'confetdError', message: 'no', code: 'config' });
  expect(outcomes).toMatchObject({
    missing: { code: 'ENOENT', path: '/mnt/a/b' },
    unsafe: { code: 'config' },
  });
  expect(outcomes.unsafe).toBeInstanceOf(ConfetdError);
});

test.each([0, TIMEOUT_MS])(
  'a helper that hangs is replaced if its mount is, after %d ms',
  async (afterMs) => {
    const { clock, helpers, processes, call } = setUp();
    await call('hanging');
    await clock.advance(afterMs);
    helpers.abandonUnmounted([A, B]);
    expect(processes[0]?.isKilled).toBe(false);
    const replacement = { ...A, id: 3 };
    helpers.abandonUnmounted([replacement]);
    await clock.advance(TIMEOUT_MS - afterMs);
    await call('next', replacement);
    expect(processes).toMatchObject([{ isKilled: true }, { requests: ['next'] }]);
  },
);

test("an idle helper is ended, and its exit doesn't affect the next one", async () => {
  const { processes, outcomes, call, emit } = setUp();
  await call('first');
  await emit(DONE);
  await emit({ type: 'idle' });
  await call('second');
  processes[0]?.end('SIGKILL');
  await emit(DONE, 1);
  expect(processes).toMatchObject([{ isKilled: true }, { isKilled: false }]);
  expect(outcomes.second).toBe('done');
});

test('if a helper dies, its call may have taken effect, and the next call starts another', async () => {
  const { processes, outcomes, call } = setUp();
  await call('lost');
  processes[0]?.end('SIGKILL');
  await call('next');
  expect(outcomes).toMatchObject({
    lost: { code: 'ETIMEDOUT', message: expect.stringContaining('SIGKILL') },
  });
  expect(processes[1]?.requests).toEqual(['next']);
});

test("a helper that doesn't start fails the call", async () => {
  const { clock, processes, outcomes, call } = setUp({ startsUp: false });
  await call('first');
  await clock.advance(30_000);
  expect(outcomes).toMatchObject({ first: { code: 'EIO' } });
  expect(processes).toMatchObject([{ requests: [], isKilled: true }]);
});

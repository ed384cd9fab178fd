import { beforeEach, expect, test } from 'vitest';
import { ConfetdError } from '../../../src/base/errors.js';
import {
  type HostRequest,
  HostRequests,
  RequestServer,
  type RequestStore,
} from '../../../src/fleet/requests.js';
import { Sealer } from '../../../src/fleet/sealed.js';
import { ProcessLeases } from '../../../src/register/process-leases.js';
import { VirtualClock } from '../../sim/clock.js';
import { SimulatedStore } from '../register/store.js';

const REQUEST: HostRequest = { call: 'retry', arguments: ['/etc/web'], isByUser: true };

/** Watchers are told at once, unless they are cut off. */
class WatchedStore extends SimulatedStore implements RequestStore {
  readonly #watchers = new Set<(key: string, value: string) => void>();
  isByMember = async () => true;

  override set(key: string, value: string, lease?: bigint): void {
    super.set(key, value, lease);
    for (const tell of this.#watchers) tell(key, value);
  }

  watch(prefix: string, changed: (key: string, value: string) => void) {
    const tell = (key: string, value: string) => {
      if (key.startsWith(prefix)) changed(key, value);
    };
    this.#watchers.add(tell);
    return { close: () => this.#watchers.delete(tell) };
  }
}

let clock: VirtualClock;
let store: WatchedStore;
let sealer: Sealer;
let done: HostRequest[];
let requests: HostRequests;
beforeEach(() => {
  clock = new VirtualClock();
  store = new WatchedStore(clock);
  sealer = new Sealer();
  store.set('/_confetd/alive/web1', sealer.publicKey);
  done = [];
  const process = { pid: 1, host: 1, isRunning: () => true };
  requests = new HostRequests({ store, leases: new ProcessLeases(process, 0), clock });
});

const perform = async (request: HostRequest) => {
  done.push(request);
  return ['/etc/web'];
};

test('a host executes a request once, and its answer leaves nothing in the store', async () => {
  const servers = [1, 2].map(() => new RequestServer('web1', { store, sealer, perform }));
  expect(await clock.until(requests.ask('web1', REQUEST))).toEqual(['/etc/web']);
  expect(done).toEqual([REQUEST]);
  await clock.advance(1_000);
  const { revision } = store;
  await clock.advance(60_000);
  expect(store.revision).toBe(revision);
  for (const server of servers) server.close();
});

test('of two hosts of one name, each executes only the requests to the name under which it reports', async () => {
  const second = new Sealer();
  store.set('/_confetd/alive/web1~2', second.publicKey);
  new RequestServer('web1', { store, sealer: second, perform: async () => 'second' });
  new RequestServer('web1', { store, sealer, perform: async () => 'first' });
  expect(await clock.until(requests.ask('web1', REQUEST))).toBe('first');
  expect(await clock.until(requests.ask('web1~2', REQUEST))).toBe('second');
});

test('only the member that has asked can read the answer', async () => {
  const values: string[] = [];
  store.watch('/_confetd/requests/', (_key, value) => values.push(value));
  new RequestServer('web1', { store, sealer, perform: async () => ({ diff: '+password' }) });
  expect(await clock.until(requests.ask('web1', REQUEST))).toEqual({ diff: '+password' });
  expect(values).toHaveLength(3);
  expect(values.join()).not.toContain('password');
});

test('an answer that somebody else has written is ignored', async () => {
  const server = new RequestServer('web1', { store, sealer, perform });
  const forger = new Sealer();
  let earlier = '';
  store.watch('/_confetd/requests/', (key, value) => {
    const message = JSON.parse(value) as { state: string; publicKey: string; sealed: string };
    if (message.state === 'done') earlier ||= message.sealed;
    if (message.state !== 'asked' || earlier === '') return;
    const forged = forger.seal('{"answer":"forged"}', message.publicKey, key);
    for (const sealed of [forged, earlier, 'nonsense'])
      store.set(key, JSON.stringify({ state: 'done', sealed }));
  });
  await clock.until(requests.ask('web1', REQUEST));
  server.close();
  await expect(clock.until(requests.ask('web1', REQUEST))).rejects.toThrow('has not answered within 8 s');
});

test('a failure has its code and message', async () => {
  new RequestServer('web1', {
    store,
    sealer,
    perform: () => Promise.reject(new ConfetdError('not_found', 'no resource has dest /etc/web')),
  });
  await expect(clock.until(requests.ask('web1', REQUEST))).rejects.toMatchObject({
    code: 'not_found',
    message: 'no resource has dest /etc/web',
  });
});

test('a host that comes back too late executes nothing', async () => {
  const late: [string, string][] = [];
  store.watch('/_confetd/requests/web1/', (key, value) => late.push([key, value]));
  await expect(clock.until(requests.ask('web1', REQUEST))).rejects.toThrow(
    'web1 has not answered within 8 s',
  );
  await clock.advance(20_000);
  // Its watch continues where it was, and so delivers the old request.
  let deliver: (key: string, value: string) => void = () => {};
  store.watch = (_prefix, changed) => {
    deliver = changed;
    return { close: () => true };
  };
  new RequestServer('web1', { store, sealer, perform });
  expect(late.length).toBe(1);
  for (const [key, value] of late) deliver(key, value);
  await clock.advance(20_000);
  expect(done).toEqual([]);
});

test('clients of the store can’t make requests themselves', async () => {
  store.isByMember = async () => false;
  new RequestServer('web1', { store, sealer, perform });
  store.set('/_confetd/requests/web1/1', JSON.stringify({ state: 'asked', request: REQUEST }));
  store.set('/_confetd/requests/web1/2', 'nonsense');
  await clock.advance(20_000);
  expect(done).toEqual([]);
});

test('a host that doesn’t run is named', async () => {
  await expect(clock.until(requests.ask('web2', REQUEST))).rejects.toThrow(
    'no host web2 reports to this cluster now',
  );
});

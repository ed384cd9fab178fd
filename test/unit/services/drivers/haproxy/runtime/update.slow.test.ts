import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { BackendChange } from '../../../../../../src/services/drivers/haproxy/configuration/changes.ts';
import { CommandSocket } from '../../../../../../src/services/drivers/haproxy/runtime/command-socket.ts';
import { DrainingServers } from '../../../../../../src/services/drivers/haproxy/runtime/draining-servers.ts';
import { ServerUpdate } from '../../../../../../src/services/drivers/haproxy/runtime/update.ts';
import type { StepResult } from '../../../../../../src/services/report/steps.ts';
import { VirtualClock } from '../../../../../sim/clock.ts';
import { SERVERS_UPDATED, UPDATE_FAILED } from '../../../../../support/messages.ts';
import { FakeHaproxy, type FakeServer } from '../fake-haproxy.ts';
import { changesBetween } from '../sources.ts';

type State = Readonly<Record<string, Omit<FakeServer, 'connections'>>>;

interface Line {
  readonly port: number;
  readonly weight: number | undefined;
  readonly disabled: boolean;
  readonly options: string;
}
type Lines = Readonly<Record<string, Line>>;

const signal = new AbortController().signal;

function configFile(lines: Lines): string {
  const servers = Object.entries(lines).map(([name, { port, weight, disabled, options }]) =>
    [
      'server',
      name,
      `10.0.0.1:${port}`,
      options,
      weight !== undefined && `weight ${weight}`,
      disabled && 'disabled',
    ]
      .filter(Boolean)
      .join(' '),
  );
  return `${['defaults', 'mode http', 'backend web', 'balance leastconn', ...servers].join('\n  ')}\n`;
}

/** What HAProxy has after it was started with a file. */
function expectedState(lines: Lines): State {
  return Object.fromEntries(
    Object.entries(lines).map(([name, { port, weight, disabled, options }]) => [
      name,
      { address: `10.0.0.1:${port}`, weight: weight ?? 1, maintenance: disabled, options },
    ]),
  );
}

/** A running HAProxy with a file, and the same parts as in the real proof. */
class Rig {
  readonly haproxy = new FakeHaproxy();
  readonly clock = new VirtualClock();
  readonly draining = new DrainingServers(this.clock);
  readonly socket = new CommandSocket('/run/haproxy.sock', 'master', this.haproxy, this.clock);
  #lines: Lines;

  constructor(lines: Lines) {
    this.#lines = lines;
    this.#start(lines);
  }

  /** Replaces the file. Resolves with undefined if that needs a reload, and reloads if the update isn't complete. */
  async change(lines: Lines): Promise<StepResult | undefined> {
    const changes = this.#plan(lines);
    this.#lines = lines;
    await this.draining.pause();
    const update =
      changes && (await new ServerUpdate(this.socket, this.draining, this.clock, signal).run(changes));
    if (update?.ok !== true) {
      this.draining.clear();
      this.#start(lines);
    }
    this.draining.deleteInBackground(this.socket);
    return update;
  }

  /** The servers that are not about to be deleted. */
  state(): State {
    const servers = [...this.haproxy.servers].filter(([name]) => !this.draining.has(`web/${name}`));
    return Object.fromEntries(
      servers.map(([name, { address, weight, maintenance, options }]) => [
        name,
        { address, weight, maintenance, options },
      ]),
    );
  }

  #plan(lines: Lines): readonly BackendChange[] | undefined {
    try {
      return changesBetween(configFile(this.#lines), configFile(lines), { version: this.haproxy.version });
    } catch {
      return undefined;
    }
  }

  #start(lines: Lines): void {
    this.haproxy.servers.clear();
    for (const [name, server] of Object.entries(expectedState(lines)))
      this.haproxy.servers.set(name, { ...server, connections: 0 });
  }
}

const a: Line = { port: 1, weight: undefined, disabled: false, options: 'check inter 1s' };

test('random changes of servers lead to the state of the new file', async () => {
  const line = fc.record({
    port: fc.integer({ min: 1, max: 3 }),
    weight: fc.option(fc.integer({ min: 1, max: 256 }), { nil: undefined }),
    disabled: fc.nat(9).map((value) => value === 0),
    options: fc.oneof(
      { weight: 19, arbitrary: fc.constant('check inter 1s') },
      { weight: 1, arbitrary: fc.constant('backup') },
    ),
  });
  const lines = fc.dictionary(fc.constantFrom('a', 'b', 'c', 'd'), line);
  const busy = fc.subarray(['a', 'b', 'c', 'd']);
  let updates = 0;
  let reloads = 0;
  await fc.assert(
    fc.property(lines, fc.array(fc.tuple(lines, busy), { maxLength: 6 }), async (first, next) => {
      const rig = new Rig(first);
      for (const [file, connected] of next) {
        for (const [name, server] of rig.haproxy.servers)
          server.connections = connected.includes(name) ? 1 : 0;
        const update = await rig.change(file);
        if (update?.ok) updates++;
        else reloads++;
        expect(rig.state()).toEqual(expectedState(file));
      }
    }),
    // Most changes need no reload. In a small sample, their share can fall below half by chance.
    { numRuns: 1_000 },
  );
  expect(updates).toBeGreaterThan(reloads);
  expect(reloads).toBeGreaterThan(0);
});

test('an idle server is deleted at once, and a busy one when it has drained', async () => {
  const rig = new Rig({ a, b: a, c: a });
  const busy = rig.haproxy.servers.get('b');
  if (busy !== undefined) busy.connections = 1;
  expect(await rig.change({ a })).toEqual({
    ok: true,
    text: `${SERVERS_UPDATED}: 2 removed; 1 still draining`,
  });
  expect([...rig.haproxy.servers.keys()]).toEqual(['a', 'b']);
  expect(busy?.maintenance).toBe(true);
  await rig.clock.advance(60_000);
  expect([...rig.haproxy.servers.keys()]).toEqual(['a', 'b']);
  if (busy !== undefined) busy.connections = 0;
  await rig.clock.advance(20_000);
  expect([...rig.haproxy.servers.keys()]).toEqual(['a']);
});

test('a server that returns while it still has connections is used again', async () => {
  const rig = new Rig({ a, b: a });
  for (const server of rig.haproxy.servers.values()) server.connections = 1;
  await rig.change({ a });
  expect(await rig.change({ a, b: { ...a, port: 7 } })).toMatchObject({ ok: true });
  expect(rig.haproxy.servers.get('b')).toMatchObject({ address: '10.0.0.1:7', maintenance: false });
  await rig.clock.advance(60_000);
  expect(rig.haproxy.servers.size).toBe(2);
});

test('a backup server that returns behind another one while it has connections takes a reload', async () => {
  const backup = { ...a, options: 'backup' };
  const rig = new Rig({ a: backup, b: backup });
  for (const server of rig.haproxy.servers.values()) server.connections = 1;
  expect(await rig.change({ b: backup })).toMatchObject({ ok: true });
  expect((await rig.change({ b: backup, a: backup }))?.text).toContain('another order');
});

test('a removed server with maxconn keeps its address, which its queued requests need', async () => {
  const rig = new Rig({ a });
  for (const server of rig.haproxy.servers.values())
    Object.assign(server, { connections: 1, maintenance: true });
  rig.draining.add('web/a', { ...a, name: 'a', address: '10.0.0.1', weight: 1, options: [['maxconn', '1']] });
  await rig.draining.delete(rig.socket, signal);
  expect(rig.haproxy.commands).toEqual(['del server web/a']);
});

test('servers are added before others are removed', async () => {
  const rig = new Rig({ a });
  await rig.change({ b: a });
  const added = rig.haproxy.commands.indexOf('set server web/b state ready');
  expect(added).toBeGreaterThan(0);
  expect(rig.haproxy.commands.indexOf('set server web/a state maint')).toBeGreaterThan(added);
});

test("an operator's settings for other servers are preserved", async () => {
  const rig = new Rig({ a, b: a });
  Object.assign(rig.haproxy.servers.get('a') ?? {}, { maintenance: true, weight: 9 });
  expect(await rig.change({ a, b: a, c: a })).toMatchObject({ ok: true });
  expect(rig.haproxy.servers.get('a')).toMatchObject({ maintenance: true, weight: 9 });
});

test('a changed line resets what an operator has set for that server', async () => {
  const rig = new Rig({ a });
  Object.assign(rig.haproxy.servers.get('a') ?? {}, { isDrained: true, weight: 9 });
  expect(await rig.change({ a: { ...a, port: 2 } })).toMatchObject({ ok: true });
  expect(rig.haproxy.servers.get('a')).toMatchObject({ isDrained: false, weight: 1 });
});

test("a server that was disabled by hand isn't enabled without weight", async () => {
  const rig = new Rig({ a });
  Object.assign(rig.haproxy.servers.get('a') ?? {}, { maintenance: true });
  expect((await rig.change({ a: { ...a, weight: 0 } }))?.text).toContain('web/a was disabled by hand');
});

test('in 2.6, a server that returns with another address while it has connections takes a reload', async () => {
  const rig = new Rig({ a, b: a });
  rig.haproxy.version = '2.6.12';
  for (const server of rig.haproxy.servers.values()) server.connections = 1;
  await rig.change({ a });
  expect((await rig.change({ a, b: { ...a, port: 7 } }))?.text).toContain('would reuse connections');
});

test('a server is enabled before another is disabled', async () => {
  const off = { ...a, disabled: true };
  const rig = new Rig({ a, b: off });
  await rig.change({ a: off, b: a });
  expect(rig.haproxy.commands.filter((command) => command.startsWith('set'))).toEqual([
    'set server web/b state ready',
    'set server web/a state maint',
  ]);
});

test.each([/^enable health/, /state ready$/, /state maint$/, /^set .* weight/, /^set .* addr/])(
  'a command that is lost without a response is noticed: %s',
  async (command) => {
    const rig = new Rig({ a, b: a });
    rig.haproxy.injectedError = { command, response: '' };
    expect(await rig.change({ b: { ...a, port: 2, weight: 2 }, c: a })).toMatchObject({ ok: false });
  },
);

test('a process with other servers than the old file is reloaded without touching it', async () => {
  const rig = new Rig({ a });
  rig.haproxy.servers.set('x', { ...expectedState({ x: a }).x, connections: 0 } as FakeServer);
  expect(await rig.change({ a, b: a })).toEqual({
    ok: false,
    text: `${UPDATE_FAILED}: it has a server web/x, which isn't in the file`,
  });
  expect(rig.haproxy.commands).toEqual(['show servers state web']);
});

test.each([
  [/^add server/, 'Backend must use a dynamic load balancing to support dynamic servers.'],
  [/^set server web\/a state/, 'Unknown command'],
  [/^set server web\/b addr/, "can't change <port> to port map"],
])('the update stops at a rejected command: %s', async (command, response) => {
  const rig = new Rig({ a, b: a });
  rig.haproxy.injectedError = { command, response };
  const update = await rig.change({ b: { ...a, port: 2 }, c: a });
  expect(update?.ok).toBe(false);
  expect(update?.text).toMatch(new RegExp(`^${UPDATE_FAILED}: `));
});

test('a name from the file never becomes a command of its own', async () => {
  const { haproxy, socket } = new Rig({});
  await expect(socket.servers('web;help', signal)).rejects.toThrow("can't be sent to HAProxy");
  expect(haproxy.commands).toEqual([]);
});

import { describe, expect, test } from 'vitest';
import { StopRequests } from '../../../../../../src/cli/confetctl/commands/service/register.ts';
import { VirtualClock } from '../../../../../sim/clock.ts';
import { confetctl } from '../../../../../support/confetctl.ts';

test.each([
  [['register', '/a'], 'register needs a key and a value'],
  [['register', '/a', 'b', 'c'], 'register needs a key and a value'],
  [['register', '', 'b'], 'register needs a key and a value'],
  [['register', '/a', 'b', '--ttl', '10ms'], '--ttl must be at least 1s'],
  [['register', '/a', 'b', '--probe-http', 'localhost:80'], '--probe-http is "localhost:80": expected a URL'],
  [['register', '/a', 'b', '--probe-tcp', 'localhost'], '--probe-tcp is "localhost": expected HOST:PORT'],
  [['register', '/a', 'b', '--probe-timeout', '0'], '--probe-timeout must be positive'],
  [['register', '/a', 'b', '--probe-interval', '0'], '--probe-interval must be at least 100ms'],
  [['register', '/a', 'b', '--stop-delay=-1s'], '--stop-delay must not be negative'],
])('%j is rejected', async (argv, message) => {
  const { exitCode, stderr } = await confetctl(argv);
  expect([exitCode, stderr]).toEqual([128, expect.stringContaining(message)]);
});

test("a command that can't be run is an error, and nothing is registered", async () => {
  const { exitCode, stderr } = await confetctl(['register', '/a', 'b', '--', '/no/such/server']);
  expect([exitCode, stderr]).toEqual([127, expect.stringContaining("can't run /no/such/server")]);
});

describe('stop requests', () => {
  function requests(isTerminal: boolean) {
    const clock = new VirtualClock();
    const seen: string[] = [];
    let signalled = (_signal: NodeJS.Signals): void => {};
    const deps = { clock, isTerminal };
    const onSignal = (listener: typeof signalled): void => {
      signalled = listener;
    };
    const stops = new StopRequests(deps, { onSignal }, (signal) => seen.push(`forwarded ${signal}`));
    void stops.first.then((signal) => seen.push(`first ${signal}`));
    void stops.second.then((signal) => seen.push(`second ${signal}`));
    const send = async (signal: NodeJS.Signals, afterMs = 0): Promise<void> => {
      await clock.advance(afterMs);
      signalled(signal);
      await clock.advance(0);
    };
    return { seen, send, stops };
  }

  test('are intercepted twice and then forwarded; a repetition by npx counts once', async () => {
    const { seen, send } = requests(true);
    await send('SIGUSR1');
    await send('SIGINT');
    await send('SIGINT', 50);
    await send('SIGINT', 1_000);
    await send('SIGTERM', 10);
    expect(seen).toEqual(['forwarded SIGUSR1', 'first SIGINT', 'second SIGINT', 'forwarded SIGTERM']);
  });

  test('reach the service immediately after forwardAll()', async () => {
    const { seen, send, stops } = requests(true);
    await send('SIGINT');
    stops.forwardAll();
    await send('SIGINT', 1_000);
    expect(seen).toEqual(['first SIGINT', 'forwarded SIGINT']);
  });

  test('include SIGHUP if the terminal was closed; otherwise the service gets it', async () => {
    const [terminal, service] = [requests(true), requests(false)];
    await terminal.send('SIGHUP');
    await service.send('SIGHUP');
    expect([terminal.seen, service.seen]).toEqual([['first SIGHUP'], ['forwarded SIGHUP']]);
  });
});

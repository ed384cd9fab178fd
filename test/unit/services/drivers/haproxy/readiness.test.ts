import { expect, test } from 'vitest';
import { parseCommandLine } from '../../../../../src/services/drivers/haproxy/configuration/command-line.ts';
import { ServerReadiness } from '../../../../../src/services/drivers/haproxy/readiness.ts';
import { CommandSocket } from '../../../../../src/services/drivers/haproxy/runtime/command-socket.ts';
import { SimulatedHost } from '../../simulated-host.ts';

const A = 'server a 10.0.0.1:80 check';
const PASSED = 'web,a,UP,L7OK,';
const FAILED = 'web,a,DOWN,L7STS,';

/** A HAProxy whose file has changed at revision 1. The rows are those of `show stat`. */
function changed(before: string, after: string, isReload = false) {
  const host = new SimulatedHost();
  const textOf = (lines: string) => `listen web\n${lines}\n`;
  host.texts.set('/haproxy.cfg', textOf(after));
  let response = '';
  // Given a name, `show stat` may select a frontend, which has no servers.
  const request = async (_path: string, command: string): Promise<string> => {
    if (command.startsWith('show servers state')) return '1\n# be_id srv_name\n7 a';
    return command.startsWith('show stat 7 ') ? response : '# pxname,';
  };
  const socket = new CommandSocket('', 'worker', { request }, host.clock);
  const readiness = new ServerReadiness(host, {
    connectToWorker: async () => ({ socket, master: undefined, recipient: undefined }),
  });
  const invocation = {
    ...parseCommandLine('haproxy -f /haproxy.cfg'),
    isRunning: true,
    root: '',
    directory: '/',
  };
  const file = { dest: '/haproxy.cfg', role: 'main', before: Buffer.from(textOf(before)), after: undefined };
  const service = { main: host.start('haproxy'), changedAtMs: host.clock.monotonicMs() };
  const stateWith = async (rows: string, revision = 1, name = '/key', addresses: string[] = []) => {
    response = `# last_chk,pxname,svname,status,check_status,tracked,\n${rows.replace(/.+/g, '"a, b",$&,')}`;
    const versions = { before: [file], after: [], isReload };
    const query = {
      ...service,
      since: revision,
      revision,
      versions: revision === 1 ? versions : undefined,
      origin: name === '/weight' ? { revision: 1, versions } : undefined,
      keys: [{ name, digest: '', valueRevision: 1, addresses }],
    };
    return (await host.finish(readiness.observe(query, invocation, new AbortController().signal))).state;
  };
  return { clock: host.clock, stateWith };
}

test.each([
  ['', A, 'pending'],
  ['', 'default-server check\nserver a 10.0.0.1:80', 'pending'],
  [`${A} weight 0`, A, 'pending'],
  [`${A} disabled`, A, 'pending'],
  [`${A} backup`, A, 'pending'],
  ['server a 10.0.0.2:80 check', A, 'pending'],
  [`backend green\n${A}`, `default_backend green\nbackend green\n${A}`, 'pending'],
  ['', 'server a 10.0.0.1:80', 'ready'],
  [A, `${A} weight 5`, 'ready'],
  [A, `${A} weight 0`, 'ready'],
  ['server b 10.0.0.1:80 check', A, 'ready'],
])('with a server that is down, the change from %j to %j is %s', async (before, after, state) => {
  expect(await changed(before, after).stateWith(FAILED)).toBe(state);
});

test.each([
  [A, 'web,a,UP 1/3,INI,', 'pending'],
  [A, 'web,a,UP 1/3,L7OK,', 'pending'],
  [A, 'web,a,DOWN 1/2,L7OK,', 'pending'],
  [A, PASSED, 'ready'],
  [`${A} fall 1`, PASSED, 'pending'],
  [`load-server-state-from-file global\n${A}`, PASSED, 'pending'],
  [`${A}\nlisten replicas\n${A}`, `${FAILED}\nreplicas,a,UP,L7OK,`, 'ready'],
])('just after %j is added, %j means %s', async (lines, rows, state) => {
  expect(await changed('', lines).stateWith(rows)).toBe(state);
});

test('a result that may be from before the change counts only once another check must have ended', async () => {
  const { clock, stateWith } = changed(`${A} weight 0`, `${A} inter 5s`);
  await clock.advance(4_000);
  expect(await stateWith(PASSED)).toBe('pending');
  await clock.advance(2_000);
  expect([await stateWith('web,a,UP,* L7OK,'), await stateWith(PASSED)]).toEqual(['pending', 'ready']);
  expect(await changed(`${A} weight 0`, A, true).stateWith(PASSED)).toBe('ready');
});

test("a server that tracks another one is judged by that one's checks", async () => {
  const { stateWith } = changed(A, `${A}\nserver t 10.0.0.1:81 track a`);
  expect(await stateWith(`${FAILED}\nweb,t,DOWN,,web/a`)).toBe('pending');
  expect(await stateWith(`${PASSED}\nweb,t,UP,,web/a`)).toBe('ready');
});

test("a server that is missing from the statistics isn't taken for one that a condition has left out", async () => {
  const { stateWith } = changed('', `.if defined(A)\n${A}\n.endif`);
  await expect(stateWith('')).rejects.toThrow('incomplete');
  expect(await stateWith('web,b,UP,L7OK,')).toBe('ready');
});

test('a command that changes no file judges the servers of its last wait, or those in its values', async () => {
  const { stateWith } = changed('', A);
  for (const revision of [1, 2, 3]) expect(await stateWith(FAILED, revision)).toBe('pending');
  expect(await stateWith(FAILED, 4, '/other')).toBe('ready');
  expect(await stateWith(FAILED, 5, '/web/a', ['10.0.0.1:80'])).toBe('pending');
});

test('a command that repeats one without a strict wait judges the servers of that change', async () => {
  expect(await changed(`${A} weight 0`, A).stateWith(FAILED, 2, '/weight')).toBe('pending');
});

test('a server with a new name is judged if the change has written its address', async () => {
  const stateAfter = (before: string) => changed(before, A).stateWith(FAILED, 1, '/web/a', ['10.0.0.1:80']);
  expect(await stateAfter('server b 10.0.0.1:80 check')).toBe('pending');
  expect(await stateAfter(`${A} weight 5`)).toBe('ready');
});

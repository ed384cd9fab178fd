// What confetctl prints for the answers of hosts, and its exit code. The hosts are responders with fixed answers.

import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { packageVersion } from '../../../src/cli/version.ts';
import { Client } from '../../../src/client/client.ts';
import { clientApi } from '../../../src/fleet/api.ts';
import { NO_DETAILS } from '../../../src/fleet/hosts/details.ts';
import type { ReportedProblem } from '../../../src/fleet/index.ts';
import { ProcessLeases } from '../../../src/fleet/leases/process-leases.ts';
import type { FleetAnswer } from '../../../src/fleet/requests/records.ts';
import { Responder } from '../../../src/fleet/requests/responder.ts';
import { silentLog } from '../../../src/lib/io/log.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { Prng } from '../../../src/store/raft/prng.ts';
import { RunningCommand } from '../../support/confetctl.ts';
import { Daemon, eventually, runConfetctl } from '../../support/daemon.ts';
import { type FakeHost, fakeKeys } from '../../support/fleet-records.ts';
import { STORE_AT_REVISION } from '../../support/messages.ts';

type Answer = FleetAnswer<'wait'>;

const DONE: Answer = { state: 'up_to_date' };
const [clock, random] = [new NodeClock(), new Prng(1)];
let daemon: Daemon;
let client: Client;
let hostCount = 0;
const stops: (() => Promise<unknown>)[] = [];

beforeAll(async () => {
  daemon = await Daemon.start({ args: ['--no-render'] });
  client = new Client({ endpoints: [daemon.endpoint], clock, random });
});
afterEach(() => Promise.all(stops.splice(0).map((stop) => stop())));
afterAll(() => {
  client?.close();
  return daemon?.stop();
});

/** A host with undefined never answers. */
async function startHosts(
  answers: Readonly<Record<string, Answer | undefined>>,
  drains: Readonly<Record<string, FleetAnswer<'drain'>>> = {},
): Promise<void> {
  for (const [name, answer] of Object.entries(answers)) {
    const leases = new ProcessLeases({ pid: 1, host: ++hostCount, isRunning: () => false }, new Prng(1));
    const lease = leases.next();
    await client.leaseGrant({ ID: lease, TTL: 600 });
    await client.put({ key: Buffer.from(`/_confetd/alive/${name}`), lease });
    const deps = { api: clientApi(client), leases, name: () => name, clock, random, log: silentLog };
    const responder = new Responder(
      {
        wait: async () => answer,
        files: async () => undefined,
        control: async () => undefined,
        drain: async () => drains[name],
      },
      deps,
    );
    stops.push(() => {
      responder.close();
      return client.leaseRevoke(lease);
    });
  }
}

/** Stores the records of hosts whose confetd doesn't run. */
async function addAbsentHosts(hosts: readonly FakeHost[]): Promise<void> {
  const { ID: lease } = await client.leaseGrant({ TTL: 600 });
  stops.push(() => client.leaseRevoke(lease));
  for (const [key, value] of hosts.flatMap((host) => [...fakeKeys({ files: ['/lb'], ...host })]))
    if (value !== undefined) await client.put({ key: Buffer.from(key), value: Buffer.from(value), lease });
}

function found(
  state: ReportedProblem['state'],
  dest: string,
  message: string,
  more: Partial<ReportedProblem['reason']> = {},
): ReportedProblem {
  return { dest, state, reason: { code: '', message, ...more } };
}

const put = (...flags: readonly string[]) => daemon.confetctl('put', '--wait', '/a', '1', ...flags);

test.each<[string, Answer, number, number]>([
  ['has applied it', DONE, 0, 0],
  ['is blocked', { state: 'blocked', findings: ['failed'] }, 1, 1],
  ['is paused', { state: 'paused', findings: ['failed'] }, 1, 1],
  ['skips the value', { ...DONE, findings: ['skipped'] }, 1, 1],
  ['has a stopped service', { ...DONE, findings: ['unconfirmed'] }, 0, 1],
  ['has a new warning of a service', { ...DONE, findings: ['warned'] }, 0, 1],
  ['has an unrelated problem', { ...DONE, warnings: [found('warning', '/b', 'exit 1')] }, 0, 0],
  ['alone does not read the key', { ...DONE, unread: true }, 0, 0],
  ['has a finding of a newer version', { ...DONE, findings: ['newer' as 'failed'] }, 1, 1],
])('the exit code, by default and with --strict, if one host %s', async (_name, b, byDefault, ifStrict) => {
  await startHosts({ a: DONE, b });
  expect([(await put()).code, (await put('--strict')).code]).toEqual([byDefault, ifStrict]);
});

test('a host on which nothing reads the change is unaffected', async () => {
  await startHosts({ a: DONE, b: { ...DONE, unread: true } });
  expect((await put()).stdout).toBe('OK\na  up to date\nb  unaffected: no file or hook reads the change\n');
});

test('a problem of many lines, with control characters, takes one line of the list', async () => {
  const problems = [found('failed', '', 'a.toml:1:1: \u001b[2Jbad\n1 | bad')];
  await startHosts({ m1: DONE, m2: { state: 'failed', findings: ['failed'], problems } });
  expect(await daemon.confetctl('wait')).toMatchObject({
    code: 1,
    stdout: 'm1  up to date\nm2  failed: a.toml:1:1: \ufffd[2Jbad\n',
    stderr: expect.stringMatching(/^.*m2.*\n +a.toml:1:1: \ufffd\[2Jbad\n +1 \| bad\n/),
  });
});

test('many hosts share lines and warnings, and the exception comes last', async () => {
  const warned = { ...DONE, warnings: [found('warning', '/a', 'no proof')] };
  const problems = [found('failed', '/a', 'exit 1')];
  await startHosts({
    ...Object.fromEntries(Array.from({ length: 12 }, (_, at) => [`w${at + 1}`, warned])),
    w1: { state: 'failed', findings: ['failed'], problems },
  });
  const { stdout, stderr } = await put();
  expect(stdout).toMatch(/^OK\nw2, w3, w4 and 8 more {2}up to date\nw1 +failed: \/a\n$/);
  expect(stderr).toMatch(
    /^.*\/a.* on w1\n +exit 1\n\/a has a warning on w2, w3, .*: no proof\n.*1 of 12 hosts hasn't/,
  );
});

test('a host that does not answer is named within 80 columns, also with a timeout of 0', async () => {
  await startHosts({ 'web-17.frontend.eu-west-1.example.com': undefined });
  const { code, stdout } = await daemon.confetctl('wait', '--timeout', '0s');
  expect({ code, long: stdout.split('\n').filter(({ length }) => length > 80) }).toEqual({
    code: 1,
    long: [],
  });
  expect(stdout).toMatch(/^web-17\S+\n {4}no answer/);
});

test('a host that does not answer is explained by its last report', async () => {
  await startHosts({ a: undefined });
  const { lease = 0n } = (await client.range({ key: Buffer.from('/_confetd/alive/a') })).kvs[0] ?? {};
  const records = {
    details: {
      ...NO_DETAILS,
      list: [
        { dest: '', state: 'failed', reason: { code: 'SourceLost', message: 'permission denied\nfor /web' } },
      ],
      hash: 'h',
    },
    hosts: { state: 'failed', revision: 1, version: '1', digest: 'd', details: 'h' },
  };
  for (const [kind, record] of Object.entries(records))
    await client.put({
      key: Buffer.from(`/_confetd/${kind}/a`),
      value: Buffer.from(JSON.stringify(record)),
      lease,
    });
  expect((await put('--timeout', '1ms')).stdout).toBe('OK\na  no answer; last report: permission denied\n');
});

/** Stores the summary of a running host. */
async function report(name: string, fields: object, leaseOf = (alive: bigint) => alive): Promise<void> {
  const { lease: alive = 0n } =
    (await client.range({ key: Buffer.from(`/_confetd/alive/${name}`) })).kvs[0] ?? {};
  const lease = leaseOf(alive);
  if (lease !== alive) {
    await client.leaseGrant({ ID: lease, TTL: 600 });
    stops.push(() => client.leaseRevoke(lease));
  }
  const summary = { state: 'up_to_date', revision: 0, files: 1, digest: 'd', ...fields };
  await client.put({
    key: Buffer.from(`/_confetd/hosts/${name}`),
    value: Buffer.from(JSON.stringify(summary)),
    lease,
  });
}

const OWN = `confetctl ${packageVersion()}`;
const NEWER = `on b, confetd 9.0.0 speaks protocol 3, but ${OWN} speaks protocol 2: upgrade ${OWN} to that release`;

test.each([
  ['put', '--wait', '/kept', '10.0.0.2:80'],
  ['del', '--drain', '/kept'],
  ['wait'],
  ['pause', '--hosts=*'],
])('%s names a host of another protocol, and stores nothing', async (...command) => {
  await startHosts({ a: DONE, b: undefined });
  await report('b', { version: '9.0.0', protocol: 3 });
  const { header } = await client.put({ key: Buffer.from('/kept'), value: Buffer.from('10.0.0.1:80') });
  expect(await daemon.confetctl(...command)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`${NEWER}, or ask only the other hosts with --hosts`),
  });
  expect((await client.range({ key: Buffer.from('/kept') })).header?.revision).toBe(header?.revision);
});

test('a host without a protocol is asked, unless its leases show the first protocol', async () => {
  await startHosts({ a: DONE, b: undefined });
  await report('a', { version: '0.1.0' }, () => 0x7123_4567_89ab_cdefn);
  await report('b', { version: '0.1.0' }, (alive) => alive ^ 1n);
  expect((await put()).stderr).toContain(
    `nothing was stored: on b, confetd 0.1.0 speaks protocol 1, but ${OWN} speaks protocol 2: upgrade confetd there`,
  );
  expect(await put('--hosts=a')).toMatchObject({ code: 0 });
});

test('a wait ends as soon as a host reports another protocol, even in an unreadable summary', async () => {
  await startHosts({ b: undefined });
  const waiting = put('--timeout=1h');
  const requests = { key: Buffer.from('/_confetd/requests/'), rangeEnd: Buffer.from('/_confetd/requests0') };
  await eventually(async () => expect((await client.range(requests)).kvs).toHaveLength(1));
  await report('b', { version: '9.0.0', protocol: 3, state: 'unheard of' });
  expect(await waiting).toMatchObject({ code: 1, stderr: expect.stringContaining(NEWER) });
});

test('register names a host of another protocol at its start and at its stop', async () => {
  await startHosts({ b: undefined });
  await report('b', { version: '9.0.0', protocol: 3 });
  const flags = ['--endpoints', daemon.endpoint, '--stop-delay=0s', '--drain-timeout=1h'];
  const register = new RunningCommand(['register', ...flags, '/web/a', '10.0.0.1:80']);
  await register.printedOnStderr(`won't be drained when it stops: ${NEWER}`);
  register.signal('SIGTERM');
  expect((await register.result).stderr).toContain(`not drained, so requests may fail: ${NEWER}`);
});

test('a timeout doubts the release only of a host without a report', async () => {
  await startHosts({ a: undefined, b: undefined });
  await report('b', { version: '0.1.0' });
  expect((await put('--timeout=1ms')).stdout).toMatch(
    /^a\s+no answer: its confetd may be too old.*^b\s+no answer: it is still working/ms,
  );
});

test('a revision that the store has never had is not waited for', async () => {
  await startHosts({ a: DONE });
  expect(await daemon.confetctl('wait', '1000000')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(`a can't be asked: ${STORE_AT_REVISION}`),
  });
});

test('a cause is told once, with its next step, before the hosts that it holds back', async () => {
  const steps = [{ text: 'Undo it', command: 'rollback' as const, operands: ['/a'], revision: 3 }];
  const halted: Answer = {
    state: 'blocked',
    problems: [found('blocked', '/f', 'halted', { rollout: 'web', host: 'c', steps })],
  };
  await startHosts({
    a: halted,
    b: halted,
    c: { state: 'failed', problems: [found('failed', '/f', 'status 500', { steps })] },
  });
  expect((await put()).stderr.split('\n')).toEqual([
    expect.stringMatching(/\/f.* on c$/),
    '    status 500',
    '    Undo it:',
    expect.stringMatching(`confetctl rollback .*--endpoints=${daemon.endpoint}`),
    expect.stringMatching(/As a result.* on a, b: halted$/),
    expect.stringMatching(/^Error: revision \d+ is stored, but 3 of 3 hosts haven't applied it$/),
    '',
  ]);
});

test('an offline host fails a wait, and the commands that leave it out or forget it work as printed', async () => {
  await startHosts({ a: DONE });
  const { ID: lease } = await client.leaseGrant({ TTL: 600 });
  const summary = { state: 'up_to_date', revision: 0, files: 1, version: '1', digest: 'd' };
  await client.put({
    key: Buffer.from('/_confetd/hosts/-b[1]'),
    value: Buffer.from(JSON.stringify(summary)),
    lease,
  });
  const { code, stderr } = await put('--timeout=1s');
  const commands = stderr.match(/(?<=run: confetctl ).*/g) ?? [];
  expect([code, commands.length]).toEqual([1, 2]);
  // The wait that a rollback suggests is for the revision that it has stored, not for the one that it restores.
  const { header } = await client.put({ key: Buffer.from('/a'), value: Buffer.from('2') });
  const revision = header?.revision ?? 0;
  const rollback = ['rollback', '/a', `--revision=${revision - 1}`, '--wait', '--timeout=1s'];
  const suggested = /run: confetctl .*?wait (\d+)/.exec((await daemon.confetctl(...rollback)).stderr)?.[1];
  expect(Number(suggested)).toBeGreaterThan(revision);
  for (const line of commands)
    expect(await runConfetctl(line.replaceAll("'", '').split(' ')), line).toMatchObject({ code: 0 });
  expect(await put()).toMatchObject({ code: 0 });
});

test('a failed drain groups the hosts by their cause, and its commands work as printed', async () => {
  await startHosts(
    { lb: DONE, app: DONE },
    { lb: { state: 'drained', applied: DONE }, app: { state: 'unconcerned', applied: DONE } },
  );
  await addAbsentHosts([
    ...['pod1', 'pod2', 'pod3', 'pod4'].map((name) => ({ name, presence: 'stopped' as const })),
    { name: 'm2', presence: 'stopped', summary: { member: 'abc' } },
    { name: 'vm', presence: 'offline' },
  ]);
  const drain = (...flags: string[]) => daemon.confetctl('wait', '--drain=10.0.0.1:80', ...flags);
  const { code, stdout, stderr } = await eventually(async () => {
    const run = await drain('--timeout=1s');
    expect(run.stderr).toContain('6 of 8 hosts');
    return run;
  });
  expect([code, ...stdout.split('\n')]).toEqual([
    1,
    'app  has no load balancer',
    'lb   drained',
    'm2, pod1, pod2, pod3, pod4',
    '    confetd is stopped, but the load balancer may still run',
    'vm   confetd is offline, but the load balancer may still run',
    '',
  ]);
  const error = stderr.slice(stderr.indexOf('Error:'));
  expect(error.replaceAll(` --endpoints=${daemon.endpoint}`, '').split('\n')).toEqual([
    "Error: 10.0.0.1:80 may still be in use: 6 of 8 hosts didn't drain it within 1s",
    expect.stringMatching(/stopped member\. .* run: confetctl forget m2$/),
    expect.stringMatching(/stopped hosts\. .* run: confetctl forget pod1 pod2 pod3 pod4$/),
    expect.stringContaining('--ephemeral'),
    expect.stringMatching(/offline host\. .* run: confetctl forget vm$/),
    "To wait again, run: confetctl wait --drain=10.0.0.1:80 --hosts '!app'",
    expect.stringMatching(/gets requests.* --hosts '!m2,!pod1,!pod2,!pod3,!pod4,!vm,!app'$/),
    '',
  ]);

  // Neither a member nor a host that may only be cut off is a reason for the flag.
  const narrow = (await drain('--hosts=m2,vm', '--timeout=1ms')).stderr;
  expect(narrow).toContain('forget m2');
  expect(narrow).not.toMatch(/--ephemeral|run instead/);

  // The last command works at once. Waiting again works after the hosts have been forgotten.
  const commands = [...error.matchAll(/: confetctl (.*)/g)].map(([, line = '']) => line);
  for (const line of [...commands.slice(-1), ...commands])
    expect(await runConfetctl(line.replaceAll("'", '').split(' ')), line).toMatchObject({ code: 0 });
});

test('hosts that fail a wait for the same reason share a line', async () => {
  const failed: Answer = { state: 'failed', problems: [found('failed', '/a', 'exit 1')] };
  await startHosts({ a: failed, b: DONE, c: failed, d: DONE });
  expect((await put()).stdout).toBe('OK\na, c  failed: /a\nb     up to date\nd     up to date\n');
});

import { appendFileSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { StartInspector } from '../../../../src/services/check/inspector.ts';
import { linuxFiles } from '../../../../src/services/os/linux/files.ts';
import { createProofStrategy } from '../../../../src/services/proof/select.ts';
import type { Proof, ProofQuery } from '../../../../src/services/types.ts';
import { webSpec } from '../fake-web-server.ts';
import { SimulatedHost, type SimulatedProcess } from '../simulated-host.ts';

const forever = new AbortController().signal;
let host: SimulatedHost;
let main: SimulatedProcess;
beforeEach(() => {
  host = new SimulatedHost();
  main = host.start('web');
});
const captureBaseline = (proof: Proof, before: SimulatedProcess | undefined = main) =>
  createProofStrategy({ ...webSpec, proof }, host, new StartInspector(host)).captureBaseline(before, forever);

describe('workers', () => {
  const worker = (title = 'web: worker') => {
    const child = host.start('web', { parent: main.pid, title });
    host.listen(child, 80);
    return child;
  };
  const proof: Proof = { type: 'workers', title: '^web: worker$' };

  test('prove a reload when there are new ones, and the old ones no longer listen', async () => {
    const old = [worker(), worker(), worker()];
    const poll = await captureBaseline(proof);
    expect(await poll(main, forever)).toEqual({ state: 'pending', reason: 'no new workers' });
    // One has crashed and was replaced.
    host.kill(old[0]?.pid ?? 0);
    worker();
    const reason = '1 new worker, but old ones still listen';
    expect(await poll(main, forever)).toEqual({ state: 'pending', reason });
    // One of them still has connections.
    old[1]?.sockets.clear();
    host.kill(old[2]?.pid ?? 0);
    worker('web: cache manager');
    expect(await poll(main, forever)).toEqual({ state: 'active', reason: '1 new worker' });
  });

  test('that were forked before the reload are old, even if they had no title yet', async () => {
    const late = worker('web: master');
    const poll = await captureBaseline(proof);
    late.title = 'web: worker';
    expect(await poll(main, forever)).toEqual({ state: 'pending', reason: 'no new workers' });
  });

  test('with the PID of an old one are new', async () => {
    const { pid } = worker();
    const poll = await captureBaseline(proof);
    host.kill(pid);
    host.start('web', { pid, parent: main.pid, title: 'web: worker' });
    expect(await poll(main, forever)).toMatchObject({ state: 'active' });
  });
});

describe('a log file', () => {
  const proof: Proof = { type: 'log', loaded: '^web is ready$', refused: '^error: (.*)' };
  const path = webSpec.logFile ?? '';
  const write = (line: string) => host.texts.set(path, `${host.texts.get(path) ?? ''}${line}\n`);

  test('proves a reload by a line that the service has written since', async () => {
    main.files.add(path);
    write('web is ready');
    write('error: an old one');
    const poll = await captureBaseline(proof);
    expect(await poll(main, forever)).toMatchObject({ state: 'pending' });
    write('web is ready');
    expect(await poll(main, forever)).toEqual({
      state: 'active',
      reason: 'it reports',
      quote: '"web is ready"',
    });
    write('error: line 3');
    expect(await poll(main, forever)).toEqual({
      state: 'rejected',
      reason: 'it reports',
      quote: '"line 3"',
    });
  });

  describe('that is busy', () => {
    const noise = 'a client connected\n'.repeat(200_000);
    let directory: string;
    let log: string;
    beforeEach(() => {
      directory = mkdtempSync(join(tmpdir(), 'confetd-log-'));
      log = join(directory, 'log');
      writeFileSync(log, 'web is ready\n');
      main.files.add(log);
      Object.assign(host, { files: linuxFiles });
    });
    afterEach(() => rmSync(directory, { recursive: true }));
    const startProof = () =>
      createProofStrategy(
        { ...webSpec, proof, logFile: log },
        host,
        new StartInspector(host),
      ).captureBaseline(main, forever);

    test('still shows what the service wrote first', async () => {
      let poll = await startProof();
      appendFileSync(log, `web is ready\n${noise}`);
      expect(await poll(main, forever)).toMatchObject({ state: 'active' });
      poll = await startProof();
      appendFileSync(log, `error: line 3\n${noise}web is ready\n`);
      expect(await poll(main, forever)).toMatchObject({ state: 'rejected' });
    });

    test('is read in whole lines, also after a rotation', async () => {
      const poll = await startProof();
      appendFileSync(log, `${noise}error: li`);
      expect(await poll(main, forever)).toMatchObject({ state: 'pending' });
      appendFileSync(log, 'ne 3\n');
      expect(await poll(main, forever)).toMatchObject({ reason: 'it reports', quote: '"line 3"' });
      const next = await startProof();
      writeFileSync(log, 'error: line 4\n');
      expect(await next(main, forever)).toMatchObject({ reason: 'it reports', quote: '"line 4"' });
    });

    test("proves nothing if it is a link, which the service's user may have made", async () => {
      renameSync(log, `${log}.1`);
      symlinkSync(`${log}.1`, log);
      await expect(startProof()).rejects.toThrow(`set log_file to the file itself`);
    });
  });

  test('may be written by syslog, or opened for each line', async () => {
    write('web is ready');
    const poll = await captureBaseline(proof);
    expect(await poll(main, forever)).toMatchObject({ state: 'pending' });
    write('error: line 3');
    expect(await poll(main, forever)).toMatchObject({ state: 'rejected' });
  });

  /** Sets what the journal has since `sinceMs`. */
  const setJournal = (sinceMs: number, output: string) =>
    host.commands.set(
      `journalctl --unit=web.service --since=@${(sinceMs / 1000).toFixed(3)} --lines=1000 --output=cat --no-pager --quiet`,
      () => ({ output }),
    );

  test('may be the journal of systemd', async () => {
    host.systemd = true;
    const spec = { ...webSpec, proof, logFile: undefined, unit: 'web.service' };
    setJournal(0, 'web is ready\n');
    const poll = await createProofStrategy(spec, host, new StartInspector(host)).captureBaseline(
      main,
      forever,
    );
    setJournal(host.clock.wallMs(), 'error: line 3\n');
    expect(await poll(main, forever)).toMatchObject({ state: 'rejected' });
  });

  describe('that gets only some lines of the journal', () => {
    /** Takes the baseline, and then lets the service log `journal`. */
    async function pollAfter(journal: string) {
      host.systemd = true;
      const spec = { ...webSpec, proof, unit: 'web.service' };
      const poll = await createProofStrategy(spec, host, new StartInspector(host)).captureBaseline(
        main,
        forever,
      );
      setJournal(host.clock.wallMs(), journal);
      return () => poll(main, forever);
    }

    test.each([
      ['web is ready\n', 'active'],
      ['error: line 3\nweb is ready\n', 'rejected'],
    ])("doesn't hide %j", async (journal, state) => {
      write('web is ready');
      const poll = await pollAfter(journal);
      write('a line of another program');
      expect(await poll()).toMatchObject({ state });
    });

    test('shows an error without waiting for journalctl, which can outlast the last poll', async () => {
      write('web is ready');
      const poll = await pollAfter('');
      const run = vi.spyOn(host, 'run');
      write('error: line 3');
      expect(await poll()).toMatchObject({ state: 'rejected' });
      expect(run).not.toHaveBeenCalled();
    });

    test("doesn't make an error new that it never gets", async () => {
      write('web is ready');
      setJournal(0, 'error: an old one\nweb is ready\n');
      const poll = await pollAfter('error: an old one\nweb is ready\n');
      expect(await poll()).toMatchObject({ state: 'active' });
    });

    test("doesn't make an error new that it gets later", async () => {
      write('error: an old one\nweb is ready');
      const poll = await pollAfter('error: an old one\nweb is ready\n');
      expect(await poll()).toMatchObject({ state: 'active' });
      write('error: an old one\nweb is ready');
      expect(await poll()).toMatchObject({ state: 'active' });
    });
  });

  test.each([
    ['/var/log/syslog', 'web is ready\n', 'web is ready', 'pending'],
    ['/var/log/syslog', 'web is ready\n', 'error: line 3', 'pending'],
    ['/var/log/syslog', '', 'web is ready', 'active'],
    ['/var/log/syslog', '', 'error: line 3', 'rejected'],
    [path, 'web is ready\n', 'error: line 3', 'rejected'],
  ])(
    'called %s, while the process has %j in the journal: %j is %s',
    async (logFile, journal, line, state) => {
      host.systemd = true;
      host.texts.set(logFile, 'web is ready\n');
      setJournal(0, 'web is ready\n');
      setJournal(host.clock.wallMs() - 1_000, journal);
      const spec = { ...webSpec, proof, logFile, unit: 'web.service' };
      const strategy = createProofStrategy(spec, host, new StartInspector(host));
      const poll = await strategy.captureBaseline(main, forever);
      host.texts.set(logFile, `web is ready\n${line}\n`);
      expect(await poll(main, forever)).toMatchObject({ state });
    },
  );

  test("proves nothing if the service doesn't write to it", async () => {
    await expect(captureBaseline(proof)).rejects.toThrow(`it doesn't write to ${path}: set its log_file`);
    const spec = { ...webSpec, proof, logFile: undefined };
    await expect(
      createProofStrategy(spec, host, new StartInspector(host)).captureBaseline(main, forever),
    ).rejects.toThrow('it has no log_file');
  });
});

describe('sockets', () => {
  test('prove a reload when all are new, including those of child processes', async () => {
    const child = host.start('web', { parent: main.pid });
    host.listen(main, 22);
    host.listen(child, 23);
    const poll = await captureBaseline({ type: 'sockets' });
    expect(await poll(main, forever)).toMatchObject({ state: 'pending' });
    main.sockets.clear();
    host.listen(main, 22);
    expect(await poll(main, forever)).toMatchObject({ state: 'pending' });
    child.sockets.clear();
    host.listen(child, 24);
    expect(await poll(main, forever)).toEqual({
      state: 'active',
      reason: 'reopened its listeners on ports 22, 24',
    });
  });

  test("for UDP don't count, because clients of a DNS server have them too", async () => {
    host.listen(main, 22);
    const poll = await captureBaseline({ type: 'sockets' });
    main.sockets.clear();
    host.listen(main, 40_000, { protocol: 'udp' });
    expect(await poll(main, forever)).toEqual({ state: 'pending', reason: 'it listens on no port' });
  });

  describe('with a log', () => {
    const proof: Proof = { type: 'sockets', orLog: { type: 'log', loaded: '^ready', refused: '^error' } };
    const { logFile = '' } = webSpec;
    const write = (line: string) => host.texts.set(logFile, `${host.texts.get(logFile) ?? ''}${line}\n`);

    test.each([
      ['ready', 'active'],
      ['error', 'rejected'],
    ])('that says "%s" are %s although they are old', async (line, state) => {
      host.listen(main, 22);
      write('ready');
      const poll = await captureBaseline(proof);
      expect(await poll(main, forever)).toMatchObject({ state: 'pending' });
      write(line);
      expect(await poll(main, forever)).toMatchObject({ state });
    });

    test("that the service doesn't write still prove a reload, and show nothing while they are shared", async () => {
      host.listen(main, 22);
      const poll = await captureBaseline(proof);
      expect(await poll(main, forever)).toMatchObject({ state: 'pending', isInconclusive: false });
      const worker = host.start('web', { parent: main.pid });
      for (const inode of main.sockets) worker.sockets.add(inode);
      expect(await poll(main, forever)).toMatchObject({ state: 'pending', isInconclusive: true });
      host.kill(worker.pid);
      main.sockets.clear();
      host.listen(main, 22);
      expect(await poll(main, forever)).toMatchObject({ state: 'active' });
    });
  });

  test('are missing if the service can listen nowhere', async () => {
    host.listen(main, 22);
    const poll = await captureBaseline({ type: 'sockets' });
    main.sockets.clear();
    expect(await poll(main, forever)).toEqual({ state: 'pending', reason: 'it listens on no port' });
  });
});

describe('a query', () => {
  const url = 'http://web/metrics';
  const queryProof = (query: ProofQuery): Proof => ({
    type: 'query',
    query,
    changes: '^loaded_at (.*)$',
    refused: '^failures [1-9].*',
  });

  test.each<[string, ProofQuery, (text: string) => void]>([
    ['page', { http: url }, (text) => host.pages.set(url, () => ({ text }))],
    [
      'command',
      { command: ['ask', 'web'] },
      (text) => host.commands.set('ask web', () => ({ output: text })),
    ],
    [
      'socket',
      { socket: '/run/web', send: 'status' },
      (text) => host.unixSockets.set('/run/web', (sent) => (sent === 'status\n' ? text : '?')),
    ],
  ])(
    'of a %s shows whether the service has loaded or rejected its files',
    async (_what, query, respondWith) => {
      respondWith('failures 1\nloaded_at 5\n');
      const poll = await captureBaseline(queryProof(query));
      expect(await poll(main, forever)).toEqual({
        state: 'pending',
        reason: 'it still reports',
        quote: '"5"',
      });
      respondWith('failures 2\nloaded_at 5\n');
      expect(await poll(main, forever)).toEqual({
        state: 'rejected',
        reason: 'it reports',
        quote: '"failures 2"',
      });
      respondWith('failures 0\nloaded_at 6\n');
      expect(await poll(main, forever)).toEqual({ state: 'active', reason: 'it reports', quote: '"6"' });
    },
  );

  test("that fails before the reload can't prove anything", async () => {
    await expect(captureBaseline(queryProof({ http: url }))).rejects.toThrow('ECONNREFUSED');
    host.pages.set(url, () => ({ text: 'nothing' }));
    await expect(captureBaseline(queryProof({ http: url }))).rejects.toThrow(
      'returns nothing that matches ^loaded_at (.*)$',
    );
  });

  test('may fail while the service starts', async () => {
    const poll = await createProofStrategy(
      { ...webSpec, proof: queryProof({ http: url }) },
      host,
      new StartInspector(host),
    ).captureBaseline(undefined, forever);
    expect(await poll(main, forever)).toMatchObject({
      state: 'pending',
      reason: expect.stringContaining(url),
    });
    host.pages.set(url, () => ({ text: 'loaded_at 5' }));
    expect(await poll(main, forever)).toMatchObject({ state: 'active' });
  });
});

import { beforeEach, describe, expect, test } from 'vitest';
import { redactNotInEffect } from '../../../../src/services/report/quotes.ts';
import type { Preparation } from '../../../../src/services/service.ts';
import type { FileChange, Loading, NotInEffect, ServiceResult } from '../../../../src/services/types.ts';
import { activate, type TestChange } from '../../../support/activate.ts';
import { CONFIG, webSpec } from '../fake-web-server.ts';
import { forgetServices, host, newHost, services, setSpec, spec, web } from '../service-fixture.ts';

const { signal } = new AbortController();
/** What the engine keeps on disk. */
let notInEffect: Map<string, NotInEffect>;

beforeEach(() => {
  newHost();
  notInEffect = new Map();
});

/** Writes a file, and returns its change. */
function write(dest: string, text: string | undefined, more: Partial<FileChange> = {}): FileChange {
  const [before, after] = [host.texts.get(dest), text].map((one) =>
    one === undefined ? one : Buffer.from(one),
  );
  if (text === undefined) host.texts.delete(dest);
  else host.texts.set(dest, text);
  const role = dest === CONFIG ? 'main' : 'zone';
  return {
    dest,
    role,
    before,
    after,
    isNew: before === undefined,
    notInEffect: notInEffect.get(dest),
    ...more,
  };
}

async function apply(
  files: readonly FileChange[],
  more: Partial<TestChange> = {},
  preparation?: Preparation,
): Promise<ServiceResult> {
  const result = await host.finish(
    activate(services(spec), { files, purpose: 'change', checkMs: 0, ...more }, signal, preparation),
  );
  if (result.notInEffect !== undefined) notInEffect = new Map(result.notInEffect);
  return result;
}

async function recheck(): Promise<void> {
  const files = [...notInEffect].map(([dest, one]) => ({
    dest,
    role: one.role,
    before: undefined,
    after: undefined,
    notInEffect: one,
  }));
  const remaining = await host.finish(Promise.resolve(services(spec).process?.recheck({ files }, signal)));
  notInEffect = new Map(redactNotInEffect(remaining ?? new Map(), (quote) => quote));
}

function restartByHand(): void {
  web.crash();
  web.start();
}

const types = ({ steps }: ServiceResult): string => steps.map(({ type }) => type).join(' ');
const exit = (code: number, output = '') => ({
  ok: code === 0,
  exit: { type: 'exited', code } as const,
  output,
});
const reasons = (): readonly string[] => [...notInEffect.values()].map(({ reason }) => reason);

describe('roles', () => {
  const zone: Loading = {
    reload: { command: 'load {{dest}}' },
    restartFor: [],
    listen: [],
    proof: { type: 'exit' },
    proofTimeoutMs: 1_000,
  };
  beforeEach(() => {
    setSpec({ ...webSpec, restartFor: ['^listen .*'], roles: { zone } });
    for (const dest of ['/a', '/b']) host.commands.set(`load ${dest}`, () => ({}));
  });

  test("a reload command with {{dest}} runs for each file, and the patterns of the main file don't apply", async () => {
    const result = await apply([write('/a', 'listen 1'), write('/b', 'listen 2')]);
    expect([result.status, reasons(), host.ran]).toEqual(['active', [], ['load /a', 'load /b']]);
  });

  test("each distinct reload runs, the main file's first, and the probe follows the last", async () => {
    setSpec({ ...spec, probe: { http: 'http://web/', tcp: undefined, command: undefined, timeoutMs: 500 } });
    host.pages.set('http://web/', () => ({
      status: web.loaded === 'second' && host.ran.length === 0 ? 503 : 200,
    }));
    const result = await apply([write('/a', 'x'), write(CONFIG, 'second')]);
    expect([result.status, types(result)]).toEqual(['active', 'reload proof reload proof probe']);
    expect(result.steps[0]?.text).toContain('SIGHUP');
  });

  test('a probe that the first reload has broken fails the change', async () => {
    setSpec({ ...spec, probe: { http: 'http://web/', tcp: undefined, command: undefined, timeoutMs: 500 } });
    host.pages.set('http://web/', () => ({ status: web.loaded === 'second' ? 503 : 200 }));
    expect(await apply([write('/a', 'x'), write(CONFIG, 'second')])).toMatchObject({ status: 'rejected' });
  });

  test('a reload that fails after another has succeeded still needs a rollback', async () => {
    const result = await apply([write(CONFIG, 'second'), write('/missing', 'x')]);
    expect(result).toMatchObject({ status: 'rejected', notified: true });
  });

  test('a restart covers all roles', async () => {
    const result = await apply([write('/a', 'x'), write(CONFIG, 'listen 81', { allowsRestart: true })]);
    expect([result.status, types(result), reasons()]).toEqual(['active', 'reload start proof', []]);
    expect(host.ran).toEqual([`web -c ${CONFIG}`]);
  });

  test('a service that is restarted for its main file may notice another one by itself', async () => {
    const proof = { type: 'log', loaded: '^read .*', refused: undefined } as const;
    setSpec({ ...webSpec, reload: 'restart', roles: { zone: { ...zone, reload: undefined, proof } } });
    const { main } = web;
    main?.files.add(webSpec.logFile ?? '');
    const files = [write('/a', 'x')];
    const preparation = await host.finish(services(spec).prepare(files));
    host.texts.set(webSpec.logFile ?? '', 'an old line\nread /a\n');
    expect(await apply(files, {}, preparation)).toMatchObject({
      status: 'active',
      reason: expect.stringContaining('read /a'),
    });
    expect(web.main).toBe(main);
  });

  test('a probe that a file breaks as soon as it is in place is blamed on the change', async () => {
    const probe = { http: 'http://web/', tcp: undefined, command: undefined, timeoutMs: 500 };
    const proof = { type: 'log', loaded: '^read .*', refused: undefined } as const;
    setSpec({ ...webSpec, reload: undefined, proof, probe });
    web.main?.files.add(webSpec.logFile ?? '');
    host.pages.set('http://web/', () => ({ status: host.texts.has('/a') ? 503 : 200 }));
    const preparation = await host.finish(
      services(spec).prepare([{ dest: '/a', before: undefined, after: Buffer.from('x') }]),
    );
    host.texts.set(webSpec.logFile ?? '', 'an old line\nread /a\n');
    expect(await apply([write('/a', 'x')], {}, preparation)).toMatchObject({
      status: 'rejected',
      reason: expect.stringContaining('the probe failed'),
    });
  });
});

describe('a setting that is read only at the start', () => {
  beforeEach(() => setSpec({ ...webSpec, restartFor: ['^(?:listen|user) .*'] }));

  test('is not in effect without allow_restart, while the rest of the file is loaded', async () => {
    const { main } = web;
    host.unbindablePorts.add(81);
    await apply([write(CONFIG, 'listen 81')]);
    expect(reasons()).toEqual(['the file changes a setting that it reads only when it starts: listen 81']);
    expect([web.main, web.loaded]).toEqual([main, 'listen 81']);
  });

  test('is quoted only through the redaction', async () => {
    await apply([write(CONFIG, 'user secret')], { redact: () => '[redacted]' });
    expect(JSON.stringify([...notInEffect])).not.toContain('secret');
  });

  test('stays so through other changes and a restart of confetd, until it is taken back', async () => {
    await apply([write(CONFIG, 'user a')]);
    forgetServices();
    await recheck();
    await apply([write(CONFIG, 'user a\nmore')]);
    expect(reasons()).toHaveLength(1);
    await apply([write(CONFIG, 'other')]);
    expect(reasons()).toEqual([]);
  });

  test('comes into force with a restart by hand, and is then what later changes are compared with', async () => {
    await apply([write(CONFIG, 'user a')]);
    restartByHand();
    await apply([write(CONFIG, 'user a\nmore')]);
    expect(reasons()).toEqual([]);
    await apply([write(CONFIG, 'user b')]);
    restartByHand();
    await recheck();
    expect(reasons()).toEqual([]);
  });

  test('is in effect if the reload_cmd has restarted the service', async () => {
    setSpec({ ...spec, reload: { command: 'bounce' }, proof: { type: 'exit' } });
    host.commands.set('bounce', () => {
      restartByHand();
      return {};
    });
    expect([(await apply([write(CONFIG, 'user a')])).status, reasons()]).toEqual(['active', []]);
  });

  test('stays if the service refuses the reload, but not if it exits', async () => {
    await apply([write(CONFIG, 'user broken')]);
    expect(reasons()).toHaveLength(1);
    expect(await apply([write(CONFIG, 'user deadly')])).toMatchObject({ status: 'rejected' });
  });

  test("is unverified if the previous content isn't known", async () => {
    const result = await apply([write(CONFIG, 'user a', { before: undefined })]);
    expect([result.status, reasons()]).toEqual(['unverified', []]);
  });
});

describe('compare_cmd', () => {
  const COMMAND = `compare ${CONFIG} /tmp/previous`;
  /** The server keeps each word of its file until it is restarted. */
  const kept = new Map<unknown, Set<string>>();
  const words = (path: string): readonly string[] => host.texts.get(path)?.split(' ') ?? [];

  beforeEach(() => {
    setSpec({ ...webSpec, compareCmd: 'compare {{dest}} {{previous}}' });
    kept.set(web.main, new Set(['first']));
    host.commands.set(COMMAND, () => {
      const running = new Set([...(kept.get(web.main) ?? []), ...words(CONFIG)]);
      kept.set(web.main, running);
      const left = words('/tmp/previous').find((word) => running.has(word) && !words(CONFIG).includes(word));
      return left === undefined ? exit(0) : exit(1, `${left} is still there\n`);
    });
  });

  test('is retried until the service has caught up', async () => {
    host.commands.set(COMMAND, () => exit(host.ran.length < 4 ? 1 : 0));
    const result = await apply([write(CONFIG, 'second')]);
    expect([result.status, types(result), reasons()]).toEqual(['active', 'reload proof compare', []]);
  });

  test('makes a change unverified with any other exit code', async () => {
    host.commands.set(COMMAND, () => exit(2, 'no console'));
    expect(await apply([write(CONFIG, 'second')])).toMatchObject({
      status: 'unverified',
      reason: "it can't be compared with the file: no console",
    });
  });

  test('proves a reload that has no other proof', async () => {
    setSpec({ ...spec, proof: { type: 'exit' } });
    expect(await apply([write(CONFIG, 'first second')])).toMatchObject({ status: 'active' });
  });

  test("doesn't stand in for a proof that can't be observed", async () => {
    setSpec({ ...spec, proof: { type: 'log', loaded: 'loaded', refused: undefined } });
    host.files.lines = () => Promise.reject(new Error('permission denied'));
    expect(await apply([write(CONFIG, 'first second')])).toMatchObject({ status: 'unverified' });
  });

  test('says nothing about the settings of restart_for', async () => {
    setSpec({ ...spec, restartFor: ['second'] });
    const file = write(CONFIG, 'first second', { before: undefined });
    expect(await apply([file])).toMatchObject({ status: 'unverified' });
  });

  test('finds what an earlier change has failed to remove, until that is back', async () => {
    await apply([write(CONFIG, 'second')]);
    expect(reasons()).toEqual(['first is still there']);
    await apply([write(CONFIG, 'second third')]);
    expect(reasons()).toEqual(['first is still there']);
    await apply([write(CONFIG, 'first second third')]);
    expect(reasons()).toEqual([]);
  });

  test("doesn't take a file for in effect because confetd has forgotten its earlier version", async () => {
    await apply([write(CONFIG, 'second')]);
    forgetServices();
    await recheck();
    await apply([write(CONFIG, 'second third')]);
    await recheck();
    expect(reasons()).toEqual(['first is still there']);
  });

  test('leads to a restart and another comparison with allow_restart', async () => {
    const result = await apply([write(CONFIG, 'second', { allowsRestart: true })]);
    expect([result.status, reasons()]).toEqual(['active', []]);
    expect(types(result)).toBe('reload proof compare reload start proof compare');
  });

  test("rejects a file that even a restart doesn't put into force", async () => {
    host.commands.set(COMMAND, () => exit(1, 'serial 5'));
    expect(await apply([write(CONFIG, 'second', { allowsRestart: true })])).toMatchObject({
      status: 'rejected',
      reason: 'it differs from the file even after a start: serial 5',
    });
  });

  test('is run again after a restart by hand', async () => {
    host.commands.set(COMMAND, () => exit(1, 'serial 5'));
    await apply([write(CONFIG, 'second')]);
    restartByHand();
    await recheck();
    expect(reasons()).toEqual(['even after its restart: serial 5']);
  });

  test.each([
    [false, ['bad is still there']],
    [true, []],
  ])("finds a rollback that the service doesn't take; allow_restart: %s", async (allowsRestart, expected) => {
    await apply([write(CONFIG, 'first bad')]);
    setSpec({ ...spec, probe: { http: 'http://web/', tcp: undefined, command: undefined, timeoutMs: 500 } });
    host.pages.set('http://web/', () => ({ status: kept.get(web.main)?.has('bad') ? 503 : 200 }));
    const { status } = await apply([write(CONFIG, 'first', { allowsRestart })], { purpose: 'rollback' });
    expect([status, reasons()]).toEqual([allowsRestart ? 'active' : 'unverified', expected]);
  });
});

describe('an error in the log', () => {
  const LOG = webSpec.logFile ?? '';
  const log = (text: string): void => void host.texts.set(LOG, `${host.texts.get(LOG)}${text}`);
  /** Reloads a service that logs these lines. */
  async function statusAfter(lines: string, more: Partial<TestChange> = {}): Promise<string> {
    host.commands.set('reload', () => {
      log(lines);
      return {};
    });
    return (await apply([write(CONFIG, lines)], more)).status;
  }

  beforeEach(() => {
    const proof = { type: 'log', loaded: '^loaded', refused: '^error: (.*)' } as const;
    setSpec({ ...webSpec, reload: { command: 'reload' }, proof });
    web.main?.files.add(LOG);
  });

  describe.each([
    ['before', (complaints: string) => `${complaints}loaded\n`],
    ['after', (complaints: string) => `loaded\n${complaints}`],
  ])('%s the line of the load', (_side, load) => {
    const [OLD, BOTH] = [load('error: imklog\n'), load('error: imklog\nerror: new\n')];

    test("doesn't count if the service made it at a start that confetd hasn't seen", async () => {
      log(OLD);
      expect(await statusAfter(OLD)).toBe('active');
    });

    test("doesn't count if that start is in the rotated log", async () => {
      host.texts.set(`${LOG}.1`, OLD);
      expect(await statusAfter(OLD)).toBe('active');
    });

    test('counts if it is new, also at the second attempt', async () => {
      log(OLD);
      expect(await statusAfter(BOTH)).toBe('rejected');
      expect(await statusAfter(OLD, { purpose: 'rollback' })).toBe('active');
      expect(await statusAfter(BOTH)).toBe('rejected');
    });

    test('counts if the last load may have been that of the same files', async () => {
      log(OLD + BOTH);
      expect(await statusAfter(BOTH, { isResumed: true })).toBe('rejected');
      expect(await statusAfter(OLD, { isResumed: true })).toBe('active');
    });

    test("counts if the rollback doesn't end it", async () => {
      log(OLD);
      await statusAfter(BOTH);
      expect(await statusAfter(BOTH, { purpose: 'rollback' })).toBe('rejected');
    });
  });
});

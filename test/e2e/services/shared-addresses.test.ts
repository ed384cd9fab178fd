// HAProxy accepts two proxies with one address, and splits the clients between them. confetd must refuse that.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { claimPort, Daemon, eventually, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { HAPROXY, resourceFiles } from './proxies.ts';

const site = (name: string, ...lines: readonly string[]): string =>
  [
    `frontend ${name}`,
    ...lines,
    `http-request return status 200 content-type text/plain string ${name}\n`,
  ].join('\n  ');
const at = (port: number): string => `bind 127.0.0.1:${port}`;

/** HAProxy reads a directory, in which a.cfg and b.cfg have the values of /a and /b. At first, each has one site. */
async function start(more = '') {
  const directory = scratch();
  const [one, two, free] = [await claimPort(), await claimPort(), await claimPort()];
  const service = `service = { name = "haproxy", config = "${directory}/sites", pid_file = "${directory}/haproxy.pid", unit = "" }`;
  const first = { a: site('a', at(one)), b: site('b', at(two)) + more.replaceAll('TWO', String(two)) };
  writeFiles(directory, { 'sites/0.cfg': HAPROXY.config('') });
  for (const [name, text] of Object.entries(first)) {
    const template = `{{getv "/${name}" ${JSON.stringify(text)}}}\n`;
    const settings = `${service}\ncheck_cmd = "! grep -q refused {{.src}}"`;
    writeFiles(directory, {
      [`sites/${name}.cfg`]: `${text}\n`,
      ...resourceFiles(directory, `${name}.cfg`, template, [`/${name}`], settings),
    });
    const resource = join(directory, `conf.d/${name}.cfg.toml`);
    writeFileSync(resource, readFileSync(resource, 'utf8').replace(`/${name}.cfg"`, `/sites/${name}.cfg"`));
  }
  const master = new Child(peer('haproxy') ?? '', [
    ...['-W', '-S', `unix@${directory}/master.sock`, '-p', `${directory}/haproxy.pid`],
    ...['-f', `${directory}/sites`],
  ]);
  onTestFinished(async () => {
    await master.end('SIGTERM');
  });
  const page = async (port: number) =>
    (await fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } })).text();
  await eventually(() => page(one), { what: () => master.output });
  return {
    directory,
    master,
    one,
    two,
    free,
    file: (name: string) => readFileSync(join(directory, `sites/${name}.cfg`), 'utf8'),
    /** The names of the sites that answer at a port. */
    answers: async (port: number) => [
      ...new Set(await Promise.all(Array.from({ length: 20 }, () => page(port)))),
    ],
    once: (env: Record<string, string>) =>
      runConfetd(['--onetime', '--backend', 'env', '--confdir', directory], { cwd: directory, env }),
    startDaemon: async () => {
      const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
      onTestFinished(async () => {
        await daemon.stop();
      });
      await daemon.confetctl('wait', '--local');
      return {
        confetctl: (...args: string[]) => daemon.confetctl(...args),
        put: (key: string, value: string, flag = '--strict') =>
          daemon.confetctl('put', '--wait', flag, key, value),
        /** Writes the keys in one transaction. */
        apply: (keys: Record<string, string>, flag = '--strict') => {
          writeFiles(directory, { 'keys.json': JSON.stringify(keys) });
          return daemon.confetctl('apply', '--wait', flag, join(directory, 'keys.json'));
        },
      };
    },
  };
}

function expectRefusal(
  result: { code: number | null; stdout: string; stderr: string },
  port: number,
  by = 'a',
) {
  const message = expect.stringContaining(`port ${port} is in use by frontend ${by} in `);
  expect([result.code, result.stdout + result.stderr]).toEqual([1, message]);
}

describe.skipIf(peer('haproxy') === undefined)('an address of two proxies', () => {
  test('is refused by the check and by the daemon, until the first proxy gives it up', async () => {
    const { one, free, answers, startDaemon } = await start();
    const { put, confetctl } = await startDaemon();
    expectRefusal(await put('/b', site('b', at(one)), '--check'), one);
    expectRefusal(await put('/b', site('b', at(one))), one);
    expect((await confetctl('get', '/b')).stdout).toBe('');
    expectRefusal(await put('/b', site('b', at(one)), '--check=false'), one);
    expect((await confetctl('status', '--local', '-w', 'json')).stdout).toContain('ServiceConflict');
    expect(await answers(one)).toEqual(['a']);
    await put('/a', site('a', at(free)));
    await eventually(async () => expect(await answers(one)).toEqual(['b']));
  });

  test('is refused in each spelling, and in one file', async () => {
    const { one, free, startDaemon } = await start();
    const { put } = await startDaemon();
    for (const address of [`ipv4@127.0.0.1:${one}`, `127.1:${one}`, `:${free},127.0.0.1:${one}-${one}`])
      expectRefusal(await put('/b', site('b', `bind ${address}`), '--check'), one);
    for (const [first, second] of [
      [`*:${free}`, `0.0.0.0:${free}`],
      [`:${free}`, `tcp4@0:${free}`],
      [`:::${free}`, `[0::0]:${free}`],
      [`:${free} interface lo`, `*:${free} interface lo`],
    ]) {
      const text = site('b', `bind ${first}`) + site('c', `bind ${second}`);
      expectRefusal(await put('/b', text, '--check'), free, 'b');
    }
  });

  test('is refused by a one-shot, also while HAProxy is stopped, and by a check then', async () => {
    const { one, two, master, once, file, startDaemon } = await start();
    expectRefusal(await once({ B: site('b', at(one)) }), one);
    await master.end('SIGTERM');
    expectRefusal(await once({ B: site('b', at(one)) }), one);
    expect(file('b')).toContain(at(two));
    const { put } = await startDaemon();
    expectRefusal(await put('/b', site('b', at(one)), '--check'), one);
  });

  test('is not what two files have that exchange their ports, in one change or in two', async () => {
    const { one, two, answers, once, startDaemon } = await start();
    const exchanged = { a: site('a', at(two)), b: site('b', at(one)) };
    expect(await once({ A: exchanged.a, B: exchanged.b })).toMatchObject({ code: 0 });
    expect(await answers(one)).toEqual(['b']);
    const { put, apply } = await startDaemon();
    expect(await apply(exchanged, '--check')).toMatchObject({ code: 0 });
    expect(await answers(one)).toEqual(['b']);
    expectRefusal(await put('/a', site('a', at(one)), '--check=false'), one, 'b');
    await put('/b', site('b', at(two)));
    await eventually(async () => expect([await answers(one), await answers(two)]).toEqual([['a'], ['b']]));
  });

  test('is refused if the file that would give the port up fails', async () => {
    const { one, free, answers, once } = await start();
    expectRefusal(await once({ A: site('a', at(free), '# refused'), B: site('b', at(one)) }), one);
    expect(await answers(one)).toEqual(['a']);
  });

  test('is not what the nearest legitimate configurations have', async () => {
    const { one, two, free, startDaemon } = await start();
    const { put } = await startDaemon();
    const b = site('b', at(two));
    for (const text of [
      `${b}log-forward udp\n  dgram-bind 127.0.0.1:${one}\n  log 127.0.0.1:9 local0\n`,
      b + site('c', `bind *:${one}`),
      b + site('c', `bind 127.0.0.2:${one}`),
      b + site('c', at(one), 'disabled'),
      `${b}.if defined(ABSENT)\n${site('c', at(free))}.else\n${site('d', at(free))}.endif\n`,
      site('b', at(two), at(two)),
      site('renamed', at(two)),
    ])
      expect(await put('/b', text, '--check'), text).toMatchObject({ code: 0 });
  });

  test('stays if it existed before, but gets no third proxy', async () => {
    const { two, startDaemon } = await start(site('c', 'bind 127.0.0.1:TWO'));
    const { put } = await startDaemon();
    const both = site('b', at(two), 'maxconn 50') + site('renamed', at(two));
    expect(await put('/b', both, '--check')).toMatchObject({ code: 0 });
    expectRefusal(await put('/a', site('a', at(two))), two, 'b');
  });
});

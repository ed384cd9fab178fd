import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Daemon, runConfetd, scratch, spawnConfetd, writeFiles } from '../../support/daemon.ts';

/** A daemon that can't start prints one message that names the file, line or flag, and exits with an error. */
describe('a daemon fails to start with', () => {
  let first: Daemon;
  beforeAll(async () => {
    first = await Daemon.start({ args: ['--no-render'] });
    await first.confetctl('put', 'kept', 'x');
  });
  afterAll(() => first?.stop());

  const startupError = async (daemon: Daemon, exitCode = 1): Promise<string> => {
    const { code } = await daemon.process.exited;
    expect([code, daemon.process.output]).toEqual([exitCode, expect.any(String)]);
    const message = daemon.process.stderr.split('\n').find((line) => line.startsWith('confetd: '));
    expect(message, daemon.process.output).toBeDefined();
    return message ?? '';
  };

  test('a data directory that is in use, without disturbing its owner', async () => {
    const second = await Daemon.spawn({ dataDir: first.dataDir, args: ['--no-render'] });
    const message = await startupError(second);
    expect(message).toContain(first.dataDir);
    expect(message).toContain('in use');
    expect((await first.confetctl('get', 'kept')).stdout).toBe('kept\nx\n');
  });

  test('a client port in use, and suggests a command line', async () => {
    const second = await Daemon.spawn({
      args: ['--no-render', '--listen-client-urls', first.url, '--advertise-client-urls', first.url],
    });
    const message = await startupError(second);
    expect(message).toContain(first.endpoint);
    const line = /confetd (--.*)$/m.exec(second.process.stderr)?.[1] ?? '';
    expect(line).toContain('--listen-client-urls');
    // The suggested command line must work.
    const args = line.split(/\s+/).map((word) => word.replace(/^'|'$/g, ''));
    const suggested = spawnConfetd(args);
    await suggested.printed('serving clients');
    expect((await suggested.end('SIGTERM')).code).toBe(0);
  });

  test('a peer port in use, and leaves no port open', async () => {
    const second = await Daemon.spawn({
      args: ['--no-render', '--listen-peer-urls', `http://127.0.0.1:${first.peerPort}`],
    });
    expect(await startupError(second)).toContain(`127.0.0.1:${first.peerPort}`);
    await expect(fetch(`${second.url}/health`)).rejects.toThrow();
  });

  test('a corrupt record in the middle of the WAL, and names the file and offset', async () => {
    const daemon = await Daemon.start({ args: ['--no-render'] });
    for (let n = 0; n < 20; n++) await daemon.confetctl('put', `k${n}`, `value-number-${n}`);
    await daemon.kill();
    const directory = join(daemon.dataDir, 'member/wal');
    const file = join(
      directory,
      readdirSync(directory)
        .filter((name) => name.endsWith('.wal'))
        .sort()[0] ?? '',
    );
    const bytes = readFileSync(file);
    const at = bytes.indexOf('value-number-9');
    expect(at).toBeGreaterThan(0);
    bytes[at] = (bytes[at] ?? 0) ^ 0x20;
    writeFileSync(file, bytes);
    await expect(daemon.restart()).rejects.toThrow('confetd ended');
    const message = await startupError(daemon, 78);
    expect(message).toContain(file);
    const offset = Number(/\b(?:byte|offset) (\d+)/.exec(message)?.[1]);
    expect(offset).toBeGreaterThan(0);
    expect(Math.abs(offset - at)).toBeLessThan(200);
    // After the repair nothing is missing, so the failed start wrote nothing.
    bytes[at] = (bytes[at] ?? 0) ^ 0x20;
    writeFileSync(file, bytes);
    await daemon.restart();
    expect((await daemon.confetctl('get', 'k19')).stdout).toBe('k19\nvalue-number-19\n');
    await daemon.kill();
  });

  test('--strict and an invalid conf.d, and names file, line and key; without --strict, valid resources are rendered', async () => {
    const directory = scratch();
    writeFiles(directory, {
      'templates/a.hbs': 'sound\n',
      'conf.d/broken.toml': '[template]\nsrc = "a.hbs"\ndest = "x.out"\nmode = 0644\n',
      'conf.d/sound.toml': `[template]\nsrc = "a.hbs"\ndest = "${directory}/sound.out"\n`,
    });
    const strict = await Daemon.spawn({ cwd: directory, args: ['--confdir', directory, '--strict'] });
    expect((await strict.process.exited).code).toBe(1);
    expect(strict.process.output).toMatch(/broken\.toml:4:.*mode/);
    expect(existsSync(join(directory, 'sound.out'))).toBe(false);
    const lenient = await Daemon.start({
      cwd: directory,
      dataDir: join(directory, 'other'),
      args: ['--confdir', directory],
    });
    await lenient.process.printed(/broken\.toml:4:.*mode/);
    await lenient.process.printed('sound.out has been updated');
    expect(readFileSync(join(directory, 'sound.out'), 'utf8')).toBe('sound\n');
    await lenient.stop();
  });

  test('unknown or conflicting flags, and exits with 2', async () => {
    const invalid = [
      [['--no-such-flag'], /no-such-flag/],
      [['--listen-client-urls', 'http://127.0.0.1:1'], /--advertise-client-urls is required/],
      [['env', 'file'], /unexpected argument "file"/],
      [['--onetime', '--interval', 'soon'], /interval/],
    ] as const;
    for (const [args, expected] of invalid) {
      const { code, stderr } = await runConfetd(args);
      expect([args, code, stderr]).toEqual([args, 2, expect.stringMatching(expected)]);
    }
    const { code, stdout } = await runConfetd(['--help']);
    expect([code, stdout]).toEqual([0, expect.stringContaining('--listen-client-urls')]);
  });
});

import { chmodSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Child, type Result } from '../../support/child.ts';
import { claimPort, Daemon, eventually, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { ANY, reasonPattern } from '../../support/reasons.ts';
import { expectFasterThan } from '../../support/timing.ts';
import { occupyPort } from './occupy-port.ts';
import { longestOutage } from './outage.ts';
import { crashDaemon, daemonPids, killDaemon, mainPid, signal } from './processes.ts';
import type { BadChange, ConfigParameters, RealService, Setup } from './real-service.ts';

const NOT_RUNNING = reasonPattern({ code: 'NotRunning', service: ANY, detail: ANY });

/** How soon a service must respond again after it has rejected a change. */
const MAX_OUTAGE_MS = 5_000;

/**
 * Defines the tests of a recipe: a real confetd makes good and bad changes to the file of a real daemon. Whatever
 * happens, the daemon must end up serving its last good configuration.
 */
export function describeRecipe(service: RealService): void {
  describe.skipIf(peer(service.program) === undefined)(service.recipe, () => {
    let directory: string;
    let file: string;
    let setup: Setup;
    let confetd: Daemon;
    let home: string;
    let port: number;
    /** The serial number of the most recently generated configuration. */
    let latest = 0;
    /** The serial number of the last good configuration. */
    let serial = 1;

    beforeAll(async () => {
      directory = scratch();
      // The daemon may run as another user.
      chmodSync(directory, 0o777);
      mkdirSync(join(directory, 'config'));
      file = join(directory, 'config', service.fileName ?? 'service.conf');
      port = await claimPort();
      setup = await service.prepare({ directory, file, program: peer(service.program) ?? '', port });
      home = scratch();
      writeFiles(home, {
        'templates/service.hbs': '{{{getv "/file"}}}',
        // Some recipes have much longer timeouts, which would only slow down the test of a hanging service.
        [`services/${service.recipe}.toml`]: 'proof = { timeout = "5s" }\n',
      });
      writeResource();
      confetd = await Daemon.start({ cwd: home, args: ['--confdir', home] });
      // The service isn't running yet, so confetd leaves it alone.
      expect((await put(nextConfig())).stderr).toMatch(new RegExp(`^warning: ${NOT_RUNNING.source}\n$`));
      await run();
    });
    afterAll(async () => {
      await confetd?.stop();
      killDaemon(directory);
    });

    /** Starts the daemon with the current file. */
    const run = async (): Promise<void> => {
      serial = latest;
      const [program, ...args] = setup.start;
      const daemon = new Child(program, args, { cwd: directory });
      await waitUntilServing(() => daemon.output);
    };
    const writeResource = (commands = ''): void => {
      const settings = Object.entries({ name: service.recipe, allow_restart: true, ...setup.settings });
      writeFiles(home, {
        'conf.d/service.toml': `[template]
src = "service.hbs"
dest = "${file}"
keys = ["/file"]
min_reload_interval = "0s"
reload_cmd_timeout = "${service.reloadTimeout ?? '3s'}"
service = { ${settings.map(([name, value]) => `${name} = ${JSON.stringify(value)}`).join(', ')} }
${commands}`,
      });
    };
    // confetd doesn't retry content that a service has rejected, so every configuration is unique.
    const nextConfig = (parameters: Partial<ConfigParameters> = {}): string => {
      latest++;
      return setup.config({ serial: latest, port, ...parameters });
    };
    const put = (text: string, ...flags: string[]): Promise<Result> =>
      confetd.confetctl('put', '--wait', ...flags, '--', '/file', text);
    const expectServing = async (): Promise<void> => expect(await setup.query(port)).toBe(serial);
    const waitUntilServing = (what = (): string => confetd.process.output): Promise<void> =>
      eventually(expectServing, { what });

    const expectApplied = async (text: string): Promise<void> => {
      const { code, stderr } = await put(text);
      expect([code, stderr], confetd.process.output).toEqual([0, '']);
      serial = latest;
      await waitUntilServing();
    };
    const expectRejected = async (text: string): Promise<void> => {
      const before = readFileSync(file, 'utf8');
      const { result, outageMs } = await longestOutage(expectServing, () => put(text, '--check=false'));
      expect(result.code, `${result.stderr}\n${confetd.process.output}`).toBe(1);
      expect(result.stderr).toContain(file);
      expectFasterThan(MAX_OUTAGE_MS, outageMs, confetd.process.output);
      expect(readFileSync(file, 'utf8')).toBe(before);
      await expectServing();
    };

    const badChanges: Readonly<Record<BadChange, () => Promise<string> | string>> = {
      'syntax error': () => `${nextConfig()}\n}}} {{{ no such thing\n`,
      'missing include': () => nextConfig({ include: join(directory, 'missing.conf') }),
      'port in use': async () => nextConfig({ port: await occupyPort() }),
    };
    const kinds = (Object.keys(badChanges) as BadChange[]).filter((kind) => !service.except?.includes(kind));

    test('applies a valid change', () => expectApplied(nextConfig()));

    test.skipIf(!kinds.includes('port in use'))('applies a change of port', async () => {
      port = await claimPort();
      await expectApplied(nextConfig({ port }));
    });

    test.each(kinds)('keeps serving after a bad change: %s', async (kind) => {
      const text = await badChanges[kind]();
      return service.harmless?.includes(kind) === true ? expectApplied(text) : expectRejected(text);
    });

    test('keeps serving after it hangs during a reload', async () => {
      // The port of the last bad change is free by now, so confetd may be trying that change again.
      await expectApplied(nextConfig());
      const main = mainPid(directory);
      const before = readFileSync(file, 'utf8');
      const text = nextConfig();
      signal(main, 'SIGSTOP');
      const result = put(text);
      const rolledBack = waitForFile(file, (now) => now === text).then(() =>
        waitForFile(file, (now) => now === before, { timeoutMs: 60_000 }),
      );
      await Promise.race([result, rolledBack.catch(() => {})]);
      signal(main, 'SIGCONT');
      // With some services, confetd can't detect that the reload is stuck. Those reload when they resume.
      if ((await result).code === 0) serial = latest;
      expect(readFileSync(file, 'utf8')).toBe(serial === latest ? text : before);
      const resumedMs = performance.now();
      await waitUntilServing();
      expectFasterThan(MAX_OUTAGE_MS, performance.now() - resumedMs, confetd.process.output);
    });

    test('stays stopped if it was stopped on purpose', async () => {
      // After a rejected change, a stopped service would keep its last good file.
      await expectApplied(nextConfig());
      signal(mainPid(directory), 'SIGTERM');
      await eventually(() => expect(daemonPids(directory)).toEqual([]));
      if (service.keepsPidFile) {
        expect((await put(nextConfig())).stderr).toContain('remove that file');
        expect(daemonPids(directory)).toEqual([]);
        rmSync(setup.settings.pid_file ?? '');
      }
      const text = nextConfig();
      expect((await put(text)).code, confetd.process.output).toBe(0);
      expect(readFileSync(file, 'utf8')).toBe(text);
      expect(daemonPids(directory)).toEqual([]);
      await run();
    });

    test('is restarted with the new file if it was killed', async () => {
      await crashDaemon(directory);
      if (service.keepsPidFile) expect(await confetd.confetctl('retry', file)).toMatchObject({ code: 0 });
      await expectApplied(nextConfig());
    });

    test('keeps serving if its check misses a syntax error', async () => {
      await confetd.stop();
      writeResource('check_cmd = "true {{.src}}"\nverify_cmd = "true"\n');
      await confetd.restart();
      await expectRejected(await badChanges['syntax error']());
      await expectApplied(nextConfig());
    });
  });
}

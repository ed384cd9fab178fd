import { chmodSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Child, type Result } from '../../support/child.js';
import { claimPort, Daemon, eventually, scratch, waitForFile, writeFiles } from '../../support/daemon.js';
import { peer } from '../../support/peers.js';
import { takenPort } from './occupy-port.js';
import { longestOutage } from './outage.js';
import { daemonIn, killDaemonIn, mainIn, signal } from './processes.js';
import type { BadChange, RealService, Setup, Wanted } from './real-service.js';

/** How soon a service must respond again after it has rejected a change. */
const BACK_MS = 5_000;

/**
 * Defines the tests of a recipe: a real confetd makes good and bad changes to the file of a real daemon. Whatever
 * happens, the daemon must end up serving its last good configuration.
 */
export function trial(service: RealService): void {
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
    let answer = 1;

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
      expect((await put(next())).stderr).toMatch(/^warning: .* It reads the file when it starts\n$/);
      await run();
    });
    afterAll(async () => {
      await confetd?.stop();
      killDaemonIn(directory);
    });

    /** Starts the daemon with the current file. */
    const run = async (): Promise<void> => {
      answer = latest;
      const [program, ...args] = setup.start;
      const daemon = new Child(program, args, { cwd: directory });
      await answers(() => daemon.output);
    };
    const writeResource = (commands = ''): void => {
      const settings = Object.entries({ name: service.recipe, ...setup.settings });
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
    const next = (wanted: Partial<Wanted> = {}): string => {
      latest++;
      return setup.config({ answer: latest, port, ...wanted });
    };
    const put = (text: string): Promise<Result> => confetd.confetctl('put', '--wait', '--', '/file', text);
    const isGood = async (): Promise<void> => expect(await setup.ask(port)).toBe(answer);
    const answers = (what = (): string => confetd.process.output): Promise<void> =>
      eventually(isGood, { what });

    const takes = async (text: string): Promise<void> => {
      const { code, stderr } = await put(text);
      expect([code, stderr], confetd.process.output).toEqual([0, '']);
      answer = latest;
      await answers();
    };
    const refuses = async (text: string): Promise<void> => {
      const before = readFileSync(file, 'utf8');
      const { result, outageMs } = await longestOutage(isGood, () => put(text));
      expect(result.code, `${result.stderr}\n${confetd.process.output}`).toBe(1);
      expect(result.stderr).toContain(file);
      expect(outageMs, confetd.process.output).toBeLessThan(BACK_MS);
      expect(readFileSync(file, 'utf8')).toBe(before);
      await isGood();
    };

    const bad: Readonly<Record<BadChange, () => Promise<string> | string>> = {
      'syntax error': () => `${next()}\n}}} {{{ no such thing\n`,
      'missing include': () => next({ include: join(directory, 'missing.conf') }),
      'taken port': async () => next({ port: await takenPort() }),
    };
    const kinds = (Object.keys(bad) as BadChange[]).filter((kind) => !service.except?.includes(kind));

    test('applies a valid change', () => takes(next()));

    if (service.keepsPort === true)
      test('rejects a change of port', async () => refuses(next({ port: await claimPort() })));
    else
      test.skipIf(!kinds.includes('taken port'))('applies a change of port', async () => {
        port = await claimPort();
        await takes(next({ port }));
      });

    test.each(kinds)('keeps serving after a bad change: %s', async (kind) => {
      const text = await bad[kind]();
      return service.harmless?.includes(kind) === true ? takes(text) : refuses(text);
    });

    test('keeps serving after it hangs during a reload', async () => {
      const main = mainIn(directory);
      const before = readFileSync(file, 'utf8');
      const text = next();
      signal(main, 'SIGSTOP');
      const result = put(text);
      const withdrawn = waitForFile(file, (now) => now === text).then(() =>
        waitForFile(file, (now) => now === before, { timeoutMs: 60_000 }),
      );
      await Promise.race([result, withdrawn.catch(() => {})]);
      signal(main, 'SIGCONT');
      // With some services, confetd can't detect that the reload is stuck. Those reload when they resume.
      if ((await result).code === 0) answer = latest;
      expect(readFileSync(file, 'utf8')).toBe(answer === latest ? text : before);
      await eventually(isGood, { timeoutMs: BACK_MS, what: () => confetd.process.output });
    });

    test('stays stopped if it was stopped on purpose', async () => {
      signal(mainIn(directory), 'SIGTERM');
      await eventually(() => expect(daemonIn(directory)).toEqual([]));
      // Init scripts remove the PID file for services that leave it behind, such as HAProxy.
      rmSync(setup.settings.pid_file ?? '', { force: true });
      const text = next();
      expect((await put(text)).code, confetd.process.output).toBe(0);
      expect(readFileSync(file, 'utf8')).toBe(text);
      expect(daemonIn(directory)).toEqual([]);
      await run();
    });

    test('is restarted with the new file if it was killed', () => {
      killDaemonIn(directory);
      return takes(next());
    });

    test('keeps serving if its check misses a syntax error', async () => {
      await confetd.stop();
      writeResource('check_cmd = "true"\nverify_cmd = "true"\n');
      await confetd.restart();
      await refuses(await bad['syntax error']());
      await takes(next());
    });
  });
}

import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Child } from '../../support/child.ts';
import {
  claimPort,
  eventually,
  runConfetd,
  scratch,
  spawnConfetd,
  waitForFile,
  withArguments,
  writeFiles,
} from '../../support/daemon.ts';
import { DIRECTORY_LOCKED } from '../../support/messages.ts';
import { peer } from '../../support/peers.ts';
import { CONFETD } from '../../support/programs.ts';
import { hasTerminals, onTerminal } from '../../support/terminal.ts';
import { NGINX } from './proxies.ts';

let directory: string;
let port: number;
let nginx: Child;
const children: Child[] = [];
const at = (name: string): string => join(directory, name);
const site = (): string => readFileSync(at('sites/a.conf'), 'utf8');
const page = async (): Promise<string> =>
  (await fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } })).text();
const good = (text: string): string => `return 200 "${text}";`;

/** A CONFDIR for one fragment of nginx. The verification of a change doesn't end while the file `hold` exists. */
function confdir(name: string, sites = 'sites'): void {
  const verify = `while [ -e ${at('hold')} ] && ! grep -q first ${at('sites/a.conf')}; do touch ${at('held')}; sleep 0.05; done; ${peer('nginx')} -t -q -p ${directory} -c ${at('nginx.conf')}`;
  writeFiles(at(name), {
    'templates/a.tmpl': '{{getv "/a/file"}}',
    'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${at(sites)}/a.conf"\nkeys = ["/a"]\nverify_cmd = "${verify}"\nservice = ${NGINX.service(directory)}\n`,
  });
}

const flags = (name: string): string[] => ['--backend', 'env', '--confdir', at(name)];

function start(value: string, args: readonly string[] = [], name = 'one'): Child {
  const child = spawnConfetd([...flags(name), ...args], { cwd: directory, env: { A_FILE: value } });
  children.push(child);
  return child;
}

async function once(value: string, args: readonly string[] = [], name = 'one') {
  const child = start(value, ['--onetime', ...args], name);
  return { ...(await child.exited), output: child.output };
}

/** Starts a one-shot run, and resolves once it has swapped the file and verifies it. */
async function held(value: string, args: readonly string[] = []): Promise<Child> {
  writeFileSync(at('hold'), '');
  const child = start(value, ['--onetime', ...args]);
  await eventually(() => expect(existsSync(at('held'))).toBe(true), { what: () => child.output });
  expect(site()).toBe(value);
  return child;
}

describe.skipIf(peer('nginx') === undefined)('with a running nginx', () => {
  beforeEach(async () => {
    directory = scratch();
    port = await claimPort();
    mkdirSync(at('sites'));
    symlinkSync('sites', at('link'));
    writeFiles(directory, {
      'nginx.conf': NGINX.config(`server { listen 127.0.0.1:${port}; include ${at('sites')}/*; }`),
      'sites/a.conf': good('first'),
    });
    confdir('one');
    confdir('two', 'link');
    nginx = NGINX.start(directory);
    await eventually(page);
  });
  afterEach(async () => {
    rmSync(at('hold'), { force: true });
    await Promise.all(
      children
        .splice(0)
        .filter(({ running }) => running)
        .map((child) => child.end('SIGKILL')),
    );
    await nginx.end('SIGTERM');
  });

  describe('a second confetd', () => {
    test('refuses the state directory of a daemon, and names it', async () => {
      const first = start(good('one'), ['--state-dir', at('state')]);
      await eventually(async () => expect(await page()).toBe('one'));
      symlinkSync('state', at('alias'));
      const second = start('banana;', ['--state-dir', at('alias')]);
      expect((await second.exited).code).toBe(1);
      expect(second.output).toContain(`${DIRECTORY_LOCKED} (pid ${first.pid})`);
      expect(await once('banana;', ['--state-dir', at('state'), '--timeout', '1'])).toMatchObject({
        code: 1,
        output: expect.stringContaining(`${DIRECTORY_LOCKED} (pid ${first.pid})`),
      });
      expect(site()).toBe(good('one'));
    });

    test('leaves the file of a daemon alone under any path, previews it, and takes over after kill -9', async () => {
      const first = start(good('one'), ['--state-dir', at('state')]);
      await eventually(async () => expect(await page()).toBe('one'));
      const message = `${at('link')}/a.conf is managed by another confetd (pid ${first.pid})`;
      expect(await once('banana;', ['--timeout', '1'], 'two')).toMatchObject({
        code: 1,
        output: expect.stringContaining(message),
      });
      const preview = await runConfetd(['render', '--diff', ...flags('two'), '--state-dir', at('state')], {
        env: { A_FILE: good('two') },
      });
      expect(preview.stdout).toContain(`+${good('two')}`);
      await start(good('two'), [], 'two').printed(message);
      expect(site()).toBe(good('one'));
      await first.end('SIGKILL');
      await eventually(async () => expect(await page()).toBe('two'));
    });

    test('waits for a one-shot run to roll back, and frees the file before its command', async () => {
      const first = await held('banana;');
      const command = withArguments(CONFETD, [...flags('two'), '--onetime', '--timeout', '1']).flat();
      const second = start(
        good('two'),
        ['--onetime', '--timeout', '60', '--', 'sh', '-c', '"$@" && echo nested', 'sh', ...command],
        'two',
      );
      await second.printed('for another confetd to end');
      rmSync(at('hold'));
      expect([(await first.exited).code, (await second.exited).code], second.output).toEqual([1, 0]);
      expect(second.stdout).toContain('nested');
      await eventually(async () => expect(await page()).toBe('two'));
    });
  });

  describe.each([
    ['without a state directory', (): string[] => ['--state-dir', 'none']],
    ['with a state directory', (): string[] => ['--state-dir', at('state')]],
  ])('a one-shot run %s that is interrupted during the verification', (_name, state) => {
    const expectFirstFile = (): void => {
      expect([site(), readdirSync(at('sites'))]).toEqual([good('first'), ['a.conf']]);
      expect(spawnSync(peer('nginx') ?? '', ['-t', '-p', directory, '-c', at('nginx.conf')]).status).toBe(0);
    };
    /** A run that is stopping can't rule out that nginx has read the new file, so it may mark a reload as due. */
    const expectRestored = async (): Promise<void> => {
      const names = readdirSync(at('sites')).filter((name) => !name.endsWith('00000000~'));
      expect([site(), names]).toEqual([good('first'), ['a.conf']]);
      rmSync(at('hold'));
      expect(await once(good('first'), state())).toMatchObject({ code: 0 });
      expectFirstFile();
    };

    test.each(['SIGHUP', 'SIGINT', 'SIGTERM'] as const)('restores the file on %s', async (signal) => {
      const child = await held('banana;', state());
      expect(await child.end(signal)).toEqual({ code: 1, signal: null });
      await expectRestored();
    });

    test.skipIf(!hasTerminals)('restores the file when its terminal is closed', async () => {
      writeFileSync(at('hold'), '');
      const words = withArguments(CONFETD, [...flags('one'), '--onetime', ...state()]).flat();
      // The shell outlives the terminal, and passes the signal on as a login shell does.
      const line = `exec 3<&0; ${words.join(' ')} <&3 & p=$!; trap 'kill -HUP $p' HUP; wait $p; wait $p; echo $? >${at('code')}`;
      const terminal = onTerminal(line, { env: { A_FILE: 'banana;' }, open: true });
      await eventually(() => expect(existsSync(at('held'))).toBe(true), { what: () => terminal.output });
      await terminal.end('SIGKILL');
      await waitForFile(at('code'), (text) => text.endsWith('\n'));
      expect(readFileSync(at('code'), 'utf8')).toBe('1\n');
      await expectRestored();
    });

    test('by SIGKILL has its broken file rolled back by the next one', async () => {
      await (await held('banana;', state())).end('SIGKILL');
      rmSync(at('hold'));
      expect(await once('banana;', state())).toMatchObject({
        code: 1,
        output: expect.stringContaining('banana'),
      });
      expectFirstFile();
    });

    test('by SIGKILL has its good file loaded by the next one', async () => {
      await (await held(good('second'), state())).end('SIGKILL');
      rmSync(at('hold'));
      expect(await once(good('second'), state())).toMatchObject({ code: 0 });
      await eventually(async () => expect(await page()).toBe('second'));
      expect(readdirSync(at('sites'))).toEqual(['a.conf']);
    });
  });

  test('a broken file that is already in place is not called up to date', async () => {
    writeFileSync(at('sites/a.conf'), 'banana;');
    expect(await once('banana;')).toMatchObject({ code: 1, output: expect.stringContaining('banana') });
  });
});

import { constants, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { confetctl } from '../../support/confetctl.ts';
import { claimPort, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { CONFETD, inShell } from '../../support/programs.ts';
import { hasTerminals, onTerminal, pidOf } from '../../support/terminal.ts';

const [CTRL_S, CTRL_Q] = ['\u0013', '\u0011'];

test.skipIf(!hasTerminals).each(['--log-level=debug', '--log-format=json --log-level=debug'])(
  'a daemon with %s works and exits while its terminal is suspended',
  async (flags) => {
    const cwd = scratch();
    writeFiles(cwd, {
      'templates/a.tmpl': '{{getv "/a" "first"}}\n',
      'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${cwd}/a.out"\nmode = "0644"\n`,
    });
    const [client, peer] = [`http://127.0.0.1:${await claimPort()}`, `http://127.0.0.1:${await claimPort()}`];
    const urls = `--listen-client-urls ${client} --advertise-client-urls ${client} --listen-peer-urls ${peer}`;
    const line = `exec ${inShell(CONFETD)} --confdir . --data-dir data ${urls} ${flags}`;
    const terminal = onTerminal(line, { cwd, open: true });
    const pid = await pidOf(terminal);
    await terminal.printed(/a\.out.*created/);
    let count = 0;
    /** Nothing confirms a Ctrl-S, so this changes the file until a change isn't shown. Returns that value. */
    const suspend = (): Promise<string> => {
      terminal.write(CTRL_S);
      return eventually(async () => {
        const value = `value-${count++}.`;
        for (const one of [value, 'next'])
          expect((await confetctl(['--endpoints', client, 'put', '/a', one, '--wait'])).exitCode).toBe(0);
        expect(terminal.stdout).not.toContain(value);
        return value;
      });
    };

    const hidden = await suspend();
    for (const fd of [0, 1, 2]) {
      const mode = /flags:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/fdinfo/${fd}`, 'utf8'))?.[1];
      expect(Number(BigInt(`0o${mode}`)) & constants.O_NONBLOCK).toBe(0);
    }
    terminal.write(CTRL_Q);
    await terminal.printed(hidden);

    await suspend();
    process.kill(pid, 'SIGTERM');
    expect((await terminal.exited).code).toBe(0);
  },
);

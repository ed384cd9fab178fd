/** Generates the terminal recording in README.md: `npm run demo`. */

import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { claimPort, scratch, writeFiles } from '../../support/daemon.ts';
import { maskDurations } from '../../support/durations.ts';
import { peer } from '../../support/peers.ts';
import { CONFETCTL, CONFETD, inShell } from '../../support/programs.ts';
import { hasTerminals, onTerminal, pidOf, remainingLines } from '../../support/terminal.ts';
import { PROMPT, type Step, terminalSvg } from '../../support/terminal-svg.ts';

const ROOT = resolve(import.meta.dirname, '../../..');
const IMAGE = join(ROOT, 'docs/images/put.svg');
const TITLES = ['npm start', 'a second terminal'];
const LABEL =
  'Terminal recording: confetctl puts a key, and confetd adds the server to nginx.conf. confetctl refuses a wrong port, and nginx a mistake in the template.';

test.skipIf(!hasTerminals || peer('nginx') === undefined)(
  "the recording in README.md matches confetd's current output",
  async () => {
    const directory = scratch();
    for (const name of ['conf.d/nginx.toml', 'templates/nginx.conf.hbs'])
      cpSync(join(ROOT, name), join(directory, name));
    const template = 'templates/nginx.conf.hbs';
    writeFiles(directory, {
      [template]: readFileSync(join(ROOT, template), 'utf8').replace(':8080', `:${await claimPort()}`),
    });
    const endpoint = `127.0.0.1:${await claimPort()}`;
    const daemon = onTerminal(
      `exec ${inShell(CONFETD)} --demo --confdir . --listen-client-urls http://${endpoint} \
       --advertise-client-urls http://${endpoint} --listen-peer-urls http://127.0.0.1:${await claimPort()}`,
      { cwd: directory },
    );
    const npx = `npx() { shift; ${inShell(CONFETCTL)} "$@"; }`;
    const steps: Step[] = [];

    /** Runs a command in the second terminal, until the first one has shown the line that contains `last`, if any. */
    const type = async (command: string, last?: string): Promise<void> => {
      const shownBefore = daemon.stdout.length;
      const terminal = onTerminal(`${npx}; ${command}`, {
        cwd: directory,
        env: { ETCDCTL_ENDPOINTS: endpoint, ETCDCTL_DIAL_TIMEOUT: '30s', ETCDCTL_COMMAND_TIMEOUT: '30s' },
      });
      await terminal.exited;
      steps.push({ pane: 1, lines: [PROMPT + command], isTyped: true });
      if (last !== undefined) {
        const endOfOutput = (): number =>
          daemon.stdout.indexOf('\r', daemon.stdout.indexOf(last, shownBefore));
        await daemon.until(() => endOfOutput() > shownBefore, `${last} after ${terminal.output}`, 100_000);
        steps.push({ pane: 0, lines: remainingLines(daemon.stdout.slice(shownBefore, endOfOutput())) });
      }
      steps.push({ pane: 1, lines: remainingLines(terminal.stdout).slice(1, -1) });
    };

    await daemon.printed('Now type', 200_000);
    expect((await run(peer('nginx') ?? '', ['-p', 'out', '-c', 'nginx.conf'], { cwd: directory })).code).toBe(
      0,
    );
    try {
      await type('npx confetctl put --wait /services/web/a 127.0.0.1:8001', ' return 404');
      // The recording starts with one server already registered.
      steps.length = 0;
      await type('npx confetctl put --wait /services/web/b 127.0.0.1:8002', ' server {');
      await type('npx confetctl put --wait /services/web/c 127.0.0.1:80003');
      const checked = readFileSync(join(directory, 'out/nginx.conf'), 'utf8');
      await type(`echo 'gzip on;' >> ${template}`, '| gzip on;');
      expect(readFileSync(join(directory, 'out/nginx.conf'), 'utf8')).toBe(checked);
    } finally {
      await run(peer('nginx') ?? '', ['-p', 'out', '-c', 'nginx.conf', '-s', 'stop'], { cwd: directory });
      // Killing only the terminal would leave the daemon writing its state while the directory is removed.
      process.kill(await pidOf(daemon), 'SIGTERM');
      await daemon.exited;
    }

    const recorded = terminalSvg(LABEL, TITLES, steps);
    const committed = existsSync(IMAGE) ? readFileSync(IMAGE, 'utf8') : '';
    const withoutTimes = (svg: string): string => maskDurations(svg).replace(/textLength="[\d.]+"/g, '');
    if (withoutTimes(recorded) === withoutTimes(committed)) return;
    if (process.env.TEST_WRITE_PICTURES === '1') writeFileSync(IMAGE, recorded);
    else expect(withoutTimes(recorded), 'run `npm run demo`').toBe(withoutTimes(committed));
  },
  400_000,
);

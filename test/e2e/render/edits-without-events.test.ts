// Edits that cause no event in the directories that a daemon watches.
import { join } from 'node:path';
import { onTestFinished, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { canRunContainers, inContainer } from '../../support/container.ts';
import { claimPort, directoryWith, waitForFile, withArguments, writeFiles } from '../../support/daemon.ts';
import { CONFETD } from '../../support/programs.ts';

const resource = (src: string): string => `[template]\nsrc = "${src}"\ndest = "out"\n`;

test.skipIf(!canRunContainers()).each([
  ['file', 100, 'keys.yaml', 'a: '],
  ['file', 0, 'keys.yaml', 'a: '],
  ['directory', 100, 'a', ''],
  ['directory', 0, 'a', ''],
])(
  'mounted files are followed, with the backend %s and %i inotify watches',
  { timeout: 60_000 },
  async (backend, maxWatches, keys, prefix) => {
    const mounted = {
      'conf.d/a.toml': resource('a.tmpl'),
      'templates/a.tmpl': 'first {{getv "/a"}}',
      [`keys/${keys}`]: `${prefix}1`,
    };
    const cwd = directoryWith({ ...mounted, 'templates/b.tmpl': 'third {{getv "/a"}}' });
    const outside = directoryWith(mounted);
    const setup = [
      // Each user namespace has a limit of its own.
      `echo ${maxWatches} > /proc/sys/user/max_inotify_watches`,
      ...Object.keys(mounted).map((name) => `mount --bind ${join(outside, name)} ${name}`),
    ].join('\n');
    const url = `http://127.0.0.1:${await claimPort()}`;
    const args = ['--backend', `${backend}=keys`, '--watch', '--confdir', cwd, '--listen-client-urls', url];
    const daemon = new Child(...withArguments(inContainer(CONFETD, setup), args), { cwd });
    onTestFinished(async () => {
      await daemon.end('SIGKILL');
    });
    const shows = (text: string) => waitForFile(join(cwd, 'out'), (found) => found === text);
    await shows('first 1');
    writeFiles(outside, { 'templates/a.tmpl': 'second {{getv "/a"}}' });
    await shows('second 1');
    writeFiles(outside, { [`keys/${keys}`]: `${prefix}2` });
    await shows('second 2');
    writeFiles(outside, { 'conf.d/a.toml': resource('b.tmpl') });
    await shows('third 2');
  },
);

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { runConfetd, scratch, spawnConfetd, waitForFile, writeFiles } from './daemon.ts';

/** Creates a typical confd configuration directory, with one resource that renders the keys under /app. */
export function confdir(resource = '', extra: Readonly<Record<string, string>> = {}): string {
  const directory = scratch();
  writeFiles(directory, {
    'templates/app.tmpl': '{{range gets "/app/*"}}{{base .Key}}={{.Value}} {{end}}\n',
    'conf.d/app.toml': `[template]\nsrc = "app.tmpl"\ndest = "${directory}/app.out"\nkeys = ["/app"]\n${resource}`,
    ...extra,
  });
  return directory;
}

export const rendered = (directory: string): string => readFileSync(join(directory, 'app.out'), 'utf8');
export const confetd = (
  directory: string,
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
) => runConfetd([...args, '-confdir', directory], { cwd: directory, env });

/** Starts a daemon for a {@link confdir}, with a state directory. It is killed when the test ends. */
export function daemonIn(
  directory: string,
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
) {
  const child = spawnConfetd([...args, '-confdir', directory, '-state-dir', 'state'], {
    cwd: directory,
    env,
  });
  onTestFinished(async () => {
    if (child.running) await child.end('SIGKILL');
  });
  const renders = (text: string) =>
    waitForFile(join(directory, 'app.out'), (now) => now === text, { what: () => child.output });
  return Object.assign(child, { renders });
}

/** The log message for a file that is blocked because its source may have lost the keys. */
export const KEYS_LOST = /weren't seen being deleted.*app\.out is kept .*(accept|--accept-source)/;

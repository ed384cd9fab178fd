// `confetd init KIND` copies KIND/ and common/ of src/assets/starters/, and prints KIND.txt.

import { existsSync, lstatSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import {
  ConfetdError,
  isExecutable,
  listPackageFiles,
  PACKAGE_ROOT,
  readPackageFile,
} from '../../../lib/index.ts';
import { didYouMean, shellOperand } from '../../../lib/text/index.ts';
import { CONFD_DIRECTORY, CONFETD_DIRECTORY } from '../../../render/confdir/index.ts';
import { SCHEMA_FILE, schemaText } from '../schema.ts';
import { simpleCommand } from '../simple-command.ts';
import { executableCommand, ownCommand, serviceCommand } from './programs.ts';

/** For each kind, the guide in docs/how-to/ that leads to a real installation. */
const GUIDES: Readonly<Record<string, string>> = {
  nginx: 'nginx.md',
  haproxy: 'haproxy.md',
  env: 'containers.md',
  hook: 'hooks.md',
};
const KINDS = Object.keys(GUIDES);

const USAGE = `confetd init writes a small working configuration, and says what to type next.

Usage:
  confetd init nginx [DIRECTORY]    a load balancer with nginx, whose servers are keys
  confetd init haproxy [DIRECTORY]  the same with HAProxy
  confetd init env [DIRECTORY]      a file from environment variables, as in a container
  confetd init hook [DIRECTORY]     a script that runs when keys change

DIRECTORY defaults to the current directory. init never overwrites a file, so you can run it again to add another kind of configuration.
The configuration needs no root, and writes only to DIRECTORY/out.
`;

/** Contents by relative path. */
type Files = ReadonlyMap<string, string>;

export const initSubcommand = simpleCommand({
  name: 'init',
  usage: USAGE,
  flags: {},
  suggestions: KINDS,
  async run(_flags, [kind, directory = '.', extra], env) {
    if (kind === undefined || !KINDS.includes(kind)) {
      const given = kind === undefined ? '' : `, not ${JSON.stringify(kind)}${didYouMean(kind, KINDS)}`;
      throw new ConfetdError('usage', `expected one of ${KINDS.join(', ')}${given}`);
    }
    if (extra !== undefined) throw new ConfetdError('usage', `unexpected argument ${JSON.stringify(extra)}`);
    rejectSystemDirectory(kind, directory);
    const own = readStarter(kind);
    rejectConflicts(directory, own);
    const schema = await schemaText(directory);
    const files = new Map([...own, ...readStarter('common'), [SCHEMA_FILE, schema]]);
    return `${writeMissing(directory, files)}\n${nextSteps(kind, directory, env.PATH)}`;
  },
});

/** The system's daemon would load the starter at once, and resolve its relative paths from the root directory. */
function rejectSystemDirectory(kind: string, directory: string): void {
  const path = resolve(directory);
  if (path !== CONFETD_DIRECTORY && path !== CONFD_DIRECTORY) return;
  throw new ConfetdError(
    'config',
    [
      `init writes a demo with relative paths, which doesn't work in ${path}, so nothing was written`,
      `To try the demo, run: confetd init ${kind} ~/confetd-demo`,
      `To set up this host with your own files, follow docs/how-to/${GUIDES[kind]}`,
    ].join('\n'),
  );
}

function readStarter(kind: string): Files {
  const names = listPackageFiles(`src/assets/starters/${kind}`);
  return new Map(
    names.map((name) => [name, readPackageFile(`src/assets/starters/${kind}/${name}`).toString()]),
  );
}

/** Also true for a symbolic link that leads nowhere. */
function isTaken(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}

/** A resource and its template belong together, so none of them is written if one exists with other contents. */
function rejectConflicts(directory: string, files: Files): void {
  if (existsSync(directory) && !statSync(directory).isDirectory())
    throw new ConfetdError('config', `${directory} is not a directory: name another one`);
  for (const [name, text] of files) {
    const path = join(directory, name);
    if (!isTaken(path)) continue;
    if (statSync(path, { throwIfNoEntry: false })?.isFile() && readFileSync(path, 'utf8') === text) continue;
    throw new ConfetdError(
      'config',
      `${path} exists, so nothing was written: move it away, or name another directory after the kind`,
    );
  }
}

/** Returns a line for each file. */
function writeMissing(directory: string, files: Files): string {
  let report = '';
  for (const [name, text] of files) {
    const path = join(directory, name);
    const isNew = !isTaken(path);
    if (isNew) {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, text, { flag: 'wx' });
    }
    report += `${isNew ? 'created' : 'kept   '} ${path}\n`;
  }
  return report;
}

/** In the text, `{{cd}}` stands for the command that enters the directory, and any other `{{name}}` for a program. */
function nextSteps(kind: string, directory: string, path: string | undefined): string {
  const isHere = resolve(directory) === process.cwd();
  const missing = new Set<string>();
  const steps = readPackageFile(`src/assets/starters/${kind}.txt`)
    .toString()
    .replace(/^ *\{\{cd\}\}\n/gm, (line) => (isHere ? '' : line))
    .replace(/\{\{(\w+)\}\}/g, (_placeholder, name: string) => {
      if (name === 'cd') return `cd ${shellOperand(directory)}`;
      if (name === 'confetd' || name === 'confetctl')
        return isExecutable()
          ? executableCommand(name, process.execPath, path)
          : ownCommand(name, PACKAGE_ROOT, directory, path);
      const command = serviceCommand(name, path);
      if (command === undefined) missing.add(name);
      return command ?? name;
    });
  return [...[...missing].map((name) => `${name} wasn't found: install it first.\n`), steps].join('\n');
}

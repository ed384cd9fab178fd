// How a user has to name a program in a shell, whose PATH is given.

import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { searchPath } from '../../../lib/subprocess/index.ts';
import { shellQuote } from '../../../lib/text/index.ts';

const NPM_BIN = 'node_modules/.bin';

/** The command that runs a program of the package at `root`, for a user who is in `directory`. */
export function ownCommand(name: string, root: string, directory: string, path = ''): string {
  const program = join(root, 'bin', `${name}.cjs`);
  const isProgram = (file: string | undefined): boolean =>
    file !== undefined && existsSync(file) && realpathSync(file) === realpathSync(program);
  if (isProgram(findProgram(name, path))) return name;
  // Outside of a project that has the program, npx would download whichever package has its name.
  const project = npmProject(realpathSync(directory));
  const files = [`bin/${name}.cjs`, `${NPM_BIN}/${name}`];
  if (project !== undefined && files.some((file) => isProgram(join(project, file)))) return `npx ${name}`;
  return `node ${shellQuote(program)}`;
}

/** The command that runs the single executable at `file` as one of its programs. */
export function executableCommand(name: 'confetd' | 'confetctl', file: string, path = ''): string {
  const isInPath = (link: string): boolean => {
    const found = findProgram(link, path);
    return found !== undefined && realpathSync(found) === file;
  };
  if (isInPath(name)) return name;
  const confetd = isInPath('confetd') ? 'confetd' : shellQuote(file);
  return name === 'confetd' ? confetd : `${confetd} ctl`;
}

/** The command that runs a daemon, which may not be in the PATH of an ordinary user; undefined if it isn't installed. */
export function serviceCommand(name: string, path = ''): string | undefined {
  if (findProgram(name, path) !== undefined) return name;
  const file = findProgram(name, searchPath(path));
  return file && shellQuote(file);
}

/** Skips the directories that npm adds to PATH while it runs a program, because the user's shell lacks them. */
function findProgram(name: string, path: string): string | undefined {
  return path
    .split(':')
    .filter((directory) => directory !== '' && !directory.endsWith(NPM_BIN))
    .map((directory) => join(directory, name))
    .find((file) => existsSync(file));
}

/** The directory that npm takes for the root of the project. */
function npmProject(directory: string): string | undefined {
  if (['package.json', 'node_modules'].some((name) => existsSync(join(directory, name)))) return directory;
  return dirname(directory) === directory ? undefined : npmProject(dirname(directory));
}

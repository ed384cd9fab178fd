// The licences of other people's code that confetd's bundle and its executable contain.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

const manifestOf = (directory) => JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));

/** The directories of the packages of which the result of rolldown's `build` contains code. */
export function bundledPackages({ output }) {
  const modules = output.flatMap((file) => file.moduleIds ?? []);
  return modules.flatMap((id) => /^\/.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id)?.[0] ?? []);
}

/** The licences of a package, and of the code in its directories `dependencies` and `vendor`, which is compiled into it. */
function licences(directory) {
  const nested = ['dependencies', 'vendor']
    .filter((name) => existsSync(join(directory, name)))
    .flatMap((name) =>
      readdirSync(join(directory, name), { recursive: true }).map((file) => join(name, file)),
    );
  const found = [...readdirSync(directory), ...nested]
    .filter((file) => /^(?:licen[cs]e|copying|notice)/i.test(basename(file)))
    .sort((a, b) => (a < b ? -1 : 1));
  if (found.length > 0) return found.map((file) => readFileSync(join(directory, file), 'utf8').trim());
  const { license, author } = manifestOf(directory);
  return [`${license}, as its package.json says${author ? `. Author: ${author.name ?? author}` : ''}`];
}

/** Each licence of the packages in these directories once, verbatim, after the packages that use it. */
export function notices(directories) {
  const users = new Map();
  for (const directory of new Set(directories.toSorted())) {
    const { name, version } = manifestOf(directory);
    const origin = `${name} ${version} <https://www.npmjs.com/package/${name}>`;
    for (const text of licences(directory)) users.set(text, [...(users.get(text) ?? []), origin]);
  }
  return [...users].map(([text, names]) => `${'-'.repeat(80)}\n${names.join('\n')}\n\n${text}\n\n`).join('');
}

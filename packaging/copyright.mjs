import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

/** Debian has this text on every system, and wants packages to refer to it. */
const APACHE = /^[ \t]*Apache License\s+Version 2\.0, January 2004[\s\S]*?END OF TERMS AND CONDITIONS/gm;
const APACHE_FILE = 'Apache License, Version 2.0: see /usr/share/common-licenses/Apache-2.0';

const manifestOf = (path) => JSON.parse(readFileSync(join(path, 'package.json'), 'utf8'));

/** The licences of a package, and of the code in its directory `dependencies`, which is compiled into it. */
function licences(path) {
  const compiled = join(path, 'dependencies');
  const nested = existsSync(compiled) ? readdirSync(compiled, { recursive: true }) : [];
  const files = [...readdirSync(path), ...nested.map((file) => join('dependencies', file))];
  const found = files
    .filter((file) => /^(?:licen[cs]e|copying|notice)/i.test(basename(file)))
    .sort((a, b) => (a < b ? -1 : 1));
  if (found.length > 0) return found.map((file) => readFileSync(join(path, file), 'utf8').trim());
  const { license, author } = manifestOf(path);
  return [`${license}, as its package.json says${author ? `. Author: ${author.name ?? author}` : ''}`];
}

/** Debian's file `copyright`: where the packages and Node.js come from, and their licences verbatim. */
export function copyright(packages, runtime) {
  /** Maps each licence text to the packages that use it. */
  const owners = new Map();
  for (const path of packages) {
    const { name, version } = manifestOf(path);
    for (const text of licences(path)) {
      const origin = `${name} ${version} <https://www.npmjs.com/package/${name}>`;
      owners.set(text, [...(owners.get(text) ?? []), origin]);
    }
  }
  owners.set(readFileSync(join(runtime, 'LICENSE'), 'utf8').trim(), [
    `Node.js ${manifestOf(runtime).version} <https://nodejs.org>`,
  ]);
  const parts = [...owners].map(([text, names]) => `${names.join('\n')}\n\n${text}`);
  const own = `confetd has this licence:\n${APACHE_FILE}\n\nThis package contains other software, too:`;
  return `${[own, ...parts].join(`\n\n${'-'.repeat(80)}\n\n`).replace(APACHE, APACHE_FILE)}\n`;
}

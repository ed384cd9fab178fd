// Names what keeps the programs from starting. Node.js itself would print a stack trace.
const { existsSync } = require('node:fs');
const paths = require('node:path');

function fail(message) {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}

const required = require('../package.json').engines.node.replace('>=', '');
const [major, minor] = required.split('.').map(Number);
const [ownMajor, ownMinor] = process.versions.node.split('.').map(Number);
if (ownMajor < major || (ownMajor === major && ownMinor < minor)) {
  const found = `${process.execPath} is version ${process.versions.node}`;
  fail(
    `confetd needs Node.js ${required} or newer, but ${found}: install a newer one, or confetd's Debian package, which has its own`,
  );
}

const root = paths.dirname(__dirname);
if (!existsSync(`${root}/dist/main`))
  fail(`confetd isn't built yet: run "npm ci && npm run build" in ${root}`);

// Lets a clone run on a Node.js that is too old for confetd, such as Debian 13's. The script `prepare` runs this file,
// which links the executable's Node.js into node_modules/.bin, where npm's scripts and npx look first.
import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { isSupported } from '../../bin/node-version.cjs';
import { platformPackage } from '../executable/platform-package.mjs';

if (!isSupported && process.platform === 'linux' && ['x64', 'arm64'].includes(process.arch)) {
  const node = join(platformPackage(import.meta.dirname, `node-linux-${process.arch}`), 'bin/node');
  const link = join(import.meta.dirname, '../../node_modules/.bin/node');
  rmSync(link, { force: true });
  symlinkSync(node, link);
  process.stdout.write(
    `Node.js ${process.versions.node} is too old, so npm and npx use ${node} in this clone\n`,
  );
}

// node packaging/tree.mjs DIR: assembles the files of the Debian package in DIR, except those that debhelper adds. Run
// `npm ci`, `npm ci --prefix packaging/runtime` and `npm run prepack` first.
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { build } from 'rolldown';
import { copyright } from './copyright.mjs';

const tree = resolve(process.argv[2] ?? '');
process.chdir(resolve(import.meta.dirname, '..'));

const home = 'usr/lib/confetd';

/** Writes a file below the tree. All have the same mode, whatever it is in the checkout. */
function write(path, text, mode = 0o644) {
  const target = join(tree, path);
  mkdirSync(dirname(target), { recursive: true });
  writeFileSync(target, text);
  chmodSync(target, mode);
}

const copy = (from, to, mode) => write(to, readFileSync(from), mode);
const run = (program, args) => execFileSync(program, args, { encoding: 'utf8' });

// The files of the npm package. Its programs run with the Node.js that comes with them, whatever is in PATH.
const [{ files }] = JSON.parse(run('npm', ['pack', '--dry-run', '--json', '--ignore-scripts']));
for (const { path } of files) copy(path, join(home, path));
const { bin } = JSON.parse(readFileSync('package.json', 'utf8'));
for (const [name, path] of Object.entries(bin)) {
  const program = readFileSync(path, 'utf8');
  if (!program.startsWith('#!'))
    throw new Error(`${path} must start with a #! line, which the package replaces`);
  write(join(home, path), program.replace(/^#!.*/, `#!/${home}/bin/node`), 0o755);
  mkdirSync(join(tree, 'usr/bin'), { recursive: true });
  symlinkSync(`../lib/confetd/${path}`, join(tree, 'usr/bin', name));
}

const platform = `node-linux-${process.arch}`;
const runtime = `packaging/runtime/node_modules/${platform}`;
if (!existsSync(runtime)) throw new Error(`${runtime} is missing: run npm ci --prefix packaging/runtime`);
copy(`${runtime}/bin/node`, join(home, 'bin/node'), 0o755);

// The runtime dependencies, without their development files and their binaries for other platforms.
const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8'));
const installed = Object.keys(packages).filter(
  // The lock file doesn't mark TypeScript as a development tool, because valibot names it as an optional peer.
  (path) => path !== '' && packages[path].dev !== true && !/\/@?typescript/.test(path) && existsSync(path),
);
const isIdle =
  /^(?:tests?|docs?|examples?|bench(?:marks?)?|bin|scripts|node_modules)\/|(?:^|\/)(?:\.|eslint)/;
/** Packages that build.mjs includes in the bundle. */
const isBundled =
  /^node_modules\/(?:@grpc\/grpc-js|@js-sdsl\/ordered-map|@opentelemetry\/api|prom-client|tdigest|bintrees|p-limit|yocto-queue|valibot)$/;
const isUsed = /\.(?:[cm]?js|json)$|(?<!musl.*|\.abi\d+\..*)\.node$/;
for (const path of installed) {
  if (isBundled.test(path) || path.includes('/@types/')) continue;
  for (const file of readdirSync(path, { recursive: true })) {
    const from = join(path, file);
    if (!isIdle.test(file) && isUsed.test(file) && statSync(from).isFile()) copy(from, join(home, from));
  }
}

const inPage = ['preact', '@preact/signals', '@preact/signals-core'].map((name) => `node_modules/${name}`);
write('usr/share/doc/confetd/copyright', copyright([...installed, ...inPage], runtime));

// Man pages and completions.
await build({
  input: 'packaging/man-pages.ts',
  external: /^[^./]/,
  platform: 'node',
  // See build.mjs.
  checks: { ineffectiveDynamicImport: false },
  // As deep as src/*/: see build.mjs.
  output: { dir: 'dist/.man' },
});
for (const section of [1, 8]) mkdirSync(join(tree, `usr/share/man/man${section}`), { recursive: true });
run('node', ['dist/.man/man-pages.js', join(tree, 'usr/share/man')]);
for (const [name, program] of Object.entries(bin)) {
  const completions = {
    bash: `usr/share/bash-completion/completions/${name}`,
    zsh: `usr/share/zsh/vendor-completions/_${name}`,
    fish: `usr/share/fish/vendor_completions.d/${name}.fish`,
  };
  for (const [shell, path] of Object.entries(completions)) {
    write(path, run('node', [program, 'completion', shell]));
  }
}

// Builds the executable for this machine's architecture: out/confetd, with the licences of what it contains in
// out/confetd.notices, and its SBOM in out/confetd.cdx.json. Needs `strip` from binutils. Run by `npm run executable`.
// `--arch amd64` or `--arch arm64` builds out/confetd-ARCH instead. For another architecture, that needs its binutils.
// `--quick FILE` is for tests: it uses dist/ as it is, which other tests are using, and doesn't strip.
import { execFileSync, spawnSync } from 'node:child_process';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { minifySync } from 'rolldown/utils';
import { components, nodeComponents, notices, sbom } from '../third-party.ts';
import { NODE_FLAGS } from './node-flags.ts';
import { platformPackage } from './platform-package.ts';
import { train } from './train.ts';

interface Architecture {
  /** The name in Node.js. */
  readonly cpu: string;
  /** The prefix of binutils. */
  readonly triplet: string;
}

/** By Debian's name. */
const ARCHITECTURES: Readonly<Record<string, Architecture>> = {
  amd64: { cpu: 'x64', triplet: 'x86_64-linux-gnu' },
  arm64: { cpu: 'arm64', triplet: 'aarch64-linux-gnu' },
};

const { quick, arch } = parseArgs({
  options: { quick: { type: 'string' }, arch: { type: 'string' } },
}).values;
const native = Object.values(ARCHITECTURES).find(({ cpu }) => cpu === process.arch);
if (process.platform !== 'linux' || native === undefined)
  throw new Error('the executable can be built only on Linux, on amd64 or arm64');
const target = arch === undefined ? native : ARCHITECTURES[arch];
if (target === undefined) throw new Error(`--arch is ${arch}: expected amd64 or arm64`);
const root = resolve(import.meta.dirname, '../..');
const output = resolve(quick ?? join(root, arch === undefined ? 'out/confetd' : `out/confetd-${arch}`));
const run = (program: string, args: readonly string[], cwd = root) =>
  execFileSync(program, args, { cwd, stdio: ['ignore', 'ignore', 'inherit'] });

/** The directory of the pinned Node.js. */
const runtimeFor = ({ cpu }: Architecture) =>
  platformPackage(join(root, 'packaging/runtime'), `node-linux-${cpu}`);

/** A file of the bundle as the loader expects it. Without indentation and comments, it takes less memory. */
function asFunction(name: string, code: string): string {
  const wrapped = `(function (exports, require, module, __filename, __dirname) {${code}\n})`;
  const options = { compress: false, mangle: false, codegen: { removeWhitespace: true, asciiOnly: true } };
  const { code: text, errors } = minifySync(name, wrapped, options);
  if (errors.length > 0 || Buffer.byteLength(text) !== text.length)
    throw new Error(`${name} can't be made ASCII: ${errors[0]?.message ?? 'look for a tagged template'}`);
  return text;
}

function filesBelow(directory: string): string[] {
  const names = readdirSync(join(root, directory), { recursive: true, encoding: 'utf8' }).map((name) =>
    join(directory, name),
  );
  return names.filter((name) => statSync(join(root, name)).isFile()).sort();
}

const { cpu, triplet } = target;
const runtime = runtimeFor(target);
const targetNode = join(runtime, 'bin/node');
const node = join(runtimeFor(native), 'bin/node');
/** V8 doesn't promise that its compiled code suits another architecture. */
const isNative = target === native;
const strip = isNative ? 'strip' : `${triplet}-strip`;
if (quick === undefined && spawnSync(strip, ['--version']).error !== undefined)
  throw new Error(
    `${strip} is missing: apt install ${isNative ? 'binutils' : `binutils-${triplet.replace('_', '-')}`}`,
  );
if (quick === undefined) run('npm', ['run', '--silent', 'prepack']);
mkdirSync(dirname(output), { recursive: true });
const stage = mkdtempSync(`${output}.build-`);
try {
  const koffiAddon = platformPackage(root, `@koromix/koffi-linux-${cpu}`);
  const loader = join(import.meta.dirname, 'loader.cjs');
  /** The file that each asset is made from. */
  const assets: Record<string, string> = {
    'loader.cjs': loader,
    koffi: join(koffiAddon, `linux_${cpu}/koffi.node`),
  };
  for (const path of ['package.json', ...['dist/ui', 'src/assets'].flatMap(filesBelow)])
    assets[path] = join(root, path);

  const names = readdirSync(join(root, 'dist/main')).filter((name) => name.endsWith('.cjs'));
  for (const name of names) {
    const code = readFileSync(join(root, 'dist/main', name), 'utf8');
    writeFileSync(join(stage, name), asFunction(name, code));
    // The training fills it if it loads the script. V8 ignores an empty cache.
    writeFileSync(join(stage, `${name}.cache`), '');
    for (const file of [name, `${name}.cache`]) assets[`dist/main/${file}`] = join(stage, file);
  }

  // Afterwards, `strip` would damage the assets.
  if (quick === undefined) run(strip, ['-o', 'node', targetNode], stage);
  copyFileSync(loader, join(stage, 'loader'));
  const config = {
    main: 'loader',
    executable: quick === undefined ? 'node' : targetNode,
    output: 'confetd',
    assets,
    // Otherwise Node.js takes the loader's compiled code from the directory in NODE_COMPILE_CACHE.
    useCodeCache: isNative,
    execArgv: NODE_FLAGS,
    execArgvExtension: 'none',
    disableExperimentalSEAWarning: true,
  };
  writeFileSync(join(stage, 'sea.json'), JSON.stringify(config));
  if (isNative) await train(node, stage);
  run(node, ['--build-sea', 'sea.json'], stage);
  // An older build may be running.
  renameSync(join(stage, 'confetd'), output);

  // The licence of koffi covers its addon.
  const koffi = join(root, 'node_modules/koffi');
  const ofBundle = (name: string) => readFileSync(join(root, 'dist', name), 'utf8');
  writeFileSync(`${output}.notices`, `${notices([runtime, koffi])}${ofBundle('THIRD-PARTY-NOTICES')}`);
  const parts = [
    ...nodeComponents(
      JSON.parse(execFileSync(node, ['-p', 'JSON.stringify(process.versions)'], { encoding: 'utf8' })),
    ),
    ...components([koffi, koffiAddon]),
    ...JSON.parse(ofBundle('sbom.cdx.json')).components,
  ];
  writeFileSync(`${output}.cdx.json`, sbom(parts));
  process.stdout.write(`${output}: ${Math.round(statSync(output).size / 1e6)} MB\n`);
} finally {
  rmSync(stage, { recursive: true, force: true });
}

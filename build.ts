// Bundles src/ and the packages that it uses into dist/main/, and the web page into dist/ui/: see
// docs/decisions/0007-bundled-programs.md. Run by `npm run build`, and by the script `prepare`, which is the only one that npm
// runs for a dependency from git. `prepare` skips `npm ci`, because the command after it builds anyway.
import { execFileSync } from 'node:child_process';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build, type Plugin } from 'rolldown';
import { bundledPackages, components, notices, sbom } from './packaging/third-party.ts';

/**
 * Loads Node's larger modules on first use. Many files import one for a single function that most runs don't call, and
 * each takes up to 4 ms. The first use replaces the proxy with the module, so later ones cost nothing extra.
 */
function lazyBuiltins(): Plugin {
  const IMPORT =
    /^let (\w+) = (require\("node:(?:child_process|crypto|dgram|dns|dns\/promises|fs\/promises|net|os|timers\/promises|tls|tty|v8|vm|zlib)"\));$/gm;
  const lazy = (name: string, load: string): string =>
    `let ${name} = new Proxy({}, { get: (_, key) => (${name} = ${load})[key] });`;
  let hasMatched = false;
  return {
    name: 'lazy-builtins',
    // grpc-js needs these two only for compression and for the names of hosts.
    transform: {
      filter: { id: /@grpc\/grpc-js/ },
      handler: (code) => ({
        code: code.replace(/^const (zlib|dns_1) = (require\("\w+"\));$/m, (_line, name, load) =>
          lazy(name, load),
        ),
        map: null,
      }),
    },
    renderChunk(original) {
      const code = original.replace(IMPORT, (line, name: string, load: string) => {
        // The proxy can only stand in for reading a property, not for the module as a whole.
        const wholeUses = [...original.matchAll(new RegExp(`\\b${name}(?![.\\w$])`, 'g'))].length - 1;
        return wholeUses > 0 ? line : lazy(name, load);
      });
      hasMatched ||= code !== original;
      return { code, map: null };
    },
    generateBundle() {
      if (!hasMatched)
        this.error('no import was replaced: adapt lazyBuiltins in build.ts to this version of rolldown');
    },
  };
}

/**
 * Hides the environment from bundled packages. Their variables are meant for other programs that use them, and some
 * change TLS (GRPC_SSL_CIPHER_SUITES) or print secrets (GRPC_TRACE, and LOG_TOKENS in yaml). Only PATH remains.
 */
function withoutPackageVariables(): Plugin {
  const READ = /\b(?:node_)?process\.env\.(?!PATH\b)\w+\b(?! =[^=])/g;
  return {
    name: 'without-package-variables',
    transform: {
      filter: { id: /node_modules/, code: 'process.env.' },
      handler: (code) => ({ code: code.replace(READ, 'undefined'), map: null }),
    },
  };
}

// Importing a module of src/ has no effect outside of it. So an import from an index.ts loads the modules that have the
// imported names, and not all that the index lists.
const treeshake = { moduleSideEffects: [{ test: /^(?!.*\/node_modules\/).*\.ts$/, sideEffects: false }] };

/** The packages that `loadPackage` in src/lib/package.ts finds by their file names. */
const LAZY_PACKAGES = [
  'crc-32/crc32c.js',
  'diff',
  'handlebars/dist/handlebars.js',
  're2js',
  'sorted-btree',
  'string-width',
  'toml-eslint-parser',
  'yaml',
];

/** Small modules that most programs and threads need. As files of their own, they would take longer to find than to load. */
const BASE_MODULES = [
  /lib\/[\w-]+\.ts/,
  /lib\/(text|flags)\//,
  /lib\/io\/(blocking-writes|clock|disk|log|srv)\.ts/,
  /lib\/node\/(clock|random)\.ts/,
  /lib\/log\/(journal|stdio)\.ts/,
  /lib\/net\/(dns|lazy|server-name)\.ts/,
  /lib\/fs\/(fs-promises|read-to-end)\.ts/,
  /lib\/linux\/(exec|lazy|libc)\.ts/,
  /lib\/subprocess\/(context|environment|exit|process-group|substitute)\.ts/,
  /cli\/(exit-error|progress|version|width)\.ts/,
  /main\/own-environment\.ts/,
];

const programs = await build({
  cwd: import.meta.dirname,
  plugins: [withoutPackageVariables(), lazyBuiltins()],
  input: {
    confetd: 'src/main/confetd.ts',
    confetctl: 'src/main/confetctl.ts',
    library: 'src/main/library/library.ts',
    // Worker threads: src/ starts them by these names.
    'renderer-thread': 'src/main/threads/renderer/thread.ts',
    'snapshot-thread': 'src/main/threads/snapshot/thread.ts',
    'state-thread': 'src/main/threads/state/thread.ts',
    'bcrypt-thread': 'src/main/threads/bcrypt/thread.ts',
    // Child processes, likewise.
    'account-helper': 'src/main/account-helper.ts',
    'mount-helper': 'src/main/mount-helper.ts',
    'sandbox-helper': 'src/main/sandbox-helper.ts',
    ...Object.fromEntries(LAZY_PACKAGES.map((name) => [`package-${name.split('/')[0]}`, name])),
  },
  // The addons are installed for each platform. grpc-js needs proto-loader only for services of its server.
  external: ['koffi', '@grpc/proto-loader'],
  platform: 'node',
  treeshake,
  checks: {
    // These two take each line of an index.ts for an import. test/e2e/render/onetime-imports.test.ts sees what is loaded.
    ineffectiveDynamicImport: false,
    ineffectiveChunkOptimization: false,
    // @iarna/toml hides a `require` from bundlers with `eval`.
    eval: false,
  },
  output: {
    // Node.js loads CommonJS faster.
    format: 'cjs',
    dynamicImportInCjs: false,
    // As in ES modules, which the unit tests run.
    strict: true,
    // Node.js defines this global with a getter, which V8 would call for each use.
    intro: 'const { Buffer } = globalThis;',
    // As deep as src/*/, since files of the package, such as package.json, are found by a relative path.
    dir: 'dist/main',
    sourcemap: true,
    // V8 keeps the text of each file in memory, and needs two bytes for each character unless all are Latin-1.
    charset: 'ascii',
    comments: false,
    // The same names after each build, also of exports, and no file is deleted: a running daemon may load one later.
    entryFileNames: '[name].cjs',
    chunkFileNames: '[name].cjs',
    // Otherwise, a command of confetctl would consist of 35 files. Each file also has what its modules import, unless that is
    // in a file before it. Threads load only `base`.
    codeSplitting: {
      groups: [
        {
          name: 'base',
          test: new RegExp(BASE_MODULES.map(({ source }) => `src/(${source})`).join('|')),
          priority: 3,
        },
        {
          name: 'commands',
          test: /src\/cli\/confetctl\/(run|invocation\/(command|arguments))\.ts$/,
          priority: 2,
        },
        { name: 'host-flags', test: /src\/cli\/confetctl\/hosts\/(endpoint|flags)\.ts$/, priority: 1 },
        // The renderer needs this too, and must not load the client for it.
        { name: 'pem', test: /src\/lib\/net\/pem\.ts$/, priority: 2 },
        // Daemons need these without the client.
        { name: 'tls-options', test: /src\/(client\/tls-options|lib\/net\/host-cas)\.ts$/, priority: 2 },
        { name: 'protocol', test: /src\/proto\/(generated\/etcd_rpc|alarms)\.ts$/, priority: 2 },
        { name: 'client', test: /src\/(client\/client|cli\/output\/simple)\.ts$/, priority: 1 },
      ],
    },
  },
});

const inPackage = (path: string) => join(import.meta.dirname, path);
copyFileSync(inPackage('src/main/library/api.d.ts'), inPackage('dist/main/library.d.cts'));
writeFileSync(
  inPackage('dist/conf.d.schema.json'),
  execFileSync(process.execPath, [inPackage('bin/confetd.cjs'), 'schema']),
);

const page = await build({
  cwd: import.meta.dirname,
  input: { page: 'src/ui/index.ts' },
  platform: 'browser',
  tsconfig: 'src/ui/tsconfig.json',
  // The modules that the page shares with the daemon also have functions for Node.js, which the page doesn't use.
  external: /^(?!@?preact|diff$|valibot|p-limit|yocto-queue)[^./]/,
  treeshake: { moduleSideEffects: false },
  output: { dir: 'dist/ui', entryFileNames: '[name].js', minify: true },
});
const [missing] = page.output[0].imports;
if (missing !== undefined)
  throw new Error(`the web page uses code that needs ${missing}, which a browser can't import`);
const [source, target] = [inPackage('src/ui'), inPackage('dist/ui')];
copyFileSync(join(source, 'index.html'), join(target, 'index.html'));
// The order matters: later rules win.
const styles = ['base', 'layout', 'hosts', 'keys', 'changes', 'file', 'records', 'narrow'].map((name) =>
  join(source, 'styles', `${name}.css`),
);
const css = styles.map((path) => readFileSync(path, 'utf8')).join('');
// Browsers need neither the comments nor the indentation.
writeFileSync(join(target, 'page.css'), css.replace(/\/\*.*?\*\/|^ +/gms, ''));

const packages = [programs, page].flatMap(bundledPackages);
writeFileSync(inPackage('dist/THIRD-PARTY-NOTICES'), notices(packages));
writeFileSync(inPackage('dist/sbom.cdx.json'), sbom(components(packages)));

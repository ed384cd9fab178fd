// The other readers are in test/nightly/peers/syntax.
import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { describe } from 'vitest';
import { pythonWith } from '../../support/peers.ts';
import { type Reader, testReader } from './property.ts';
import { directoryOf, OUTPUT, pythonReader } from './readers.ts';

const readJson: Reader = (files) =>
  files.map((file) => {
    try {
      return JSON.parse(file);
    } catch {
      return 'rejected';
    }
  });

testReader('json', readJson, [
  { template: '{"a": "@V", "b": 1}', encoders: ['js'] },
  { template: '{"a\\"": "@V@W", "x@W": ["@V"]}' },
  { template: '{"a": @V, "b": 1}', encoders: ['toJson'], isData: true, limit: /^\s+$/ },
]);

const python = pythonWith('yaml');
const QUOTERS = ['quote', 'squote', 'shquote', 'toJson'];
const ANY = /^/;
const CONTROL = /[^\P{Cc}\t\n]|[\u2028\uffff]/u;
const NOT_ONE_LINE = new RegExp(`\n|${CONTROL.source}`, 'u');

describe.skipIf(python === undefined)('Python', () => {
  // This loader leaves all scalars as texts: confetd doesn't check YAML's types.
  const readYaml = pythonReader(
    python,
    'import yaml\ndef read(text): return yaml.load(text, yaml.CBaseLoader)',
  );
  const list = /^\[.*\]\s*$|^\{\}\s*$/;
  const emptyOrList = new RegExp(`^\\s*$|${list.source}`);
  const notFirst = new RegExp(`^\\s|${CONTROL.source}`, 'u');
  testReader('yaml', readYaml, [
    { template: 'a: @V\nb: 1\n', encoders: [...QUOTERS, 'toYaml'], limit: list },
    { template: 'a:\n  - @V # c\n  - b: @W\n', encoders: ['toJson'], limit: list },
    { template: 'a:\n  @V: 1\n  b: 2\n', encoders: ['quote'], limit: emptyOrList },
    { template: 'a: [b, @V, {c: @W, d: e}]\n', encoders: ['toJson', 'toYaml'], limit: emptyOrList },
    { template: '- host:@V\n- b\n', cannotHold: ANY },
    { template: '- -@V\n- b\n', cannotHold: ANY },
    { template: '- @V:@W\n- b\n', cannotHold: ANY },
    { template: 'a: @V@W\nb: [x@W, y]\n', cannotHold: ANY, never: list },
    { template: 'a: x\n  @V y\nb: 1\n', cannotHold: ANY, never: /^\s*$/ },
    { template: 'a: "@V@W"\nb: 1\n', encoders: ['js'] },
    { template: "a: '@V@W'\nb: 1\n", cannotHold: NOT_ONE_LINE },
    { template: 'a: |\n  @V\n  x\nb: 1\n', cannotHold: notFirst },
    { template: 'a: |\n  @V@W\n  x\nb: 1\n', cannotHold: new RegExp(`^$|${notFirst.source}`, 'u') },
    { template: '- a: |-\n    x\n    @V "@W\n    y\n  b: 1\n', cannotHold: CONTROL },
    {
      template: 'a: >\n  x\n  @V y\n  z\nb: 1\n',
      cannotHold: /^\s|^$|[\p{Cc}\u2028\uffff]/u,
      limit: /^\s*$/,
    },
    { template: 'a: 1 # @V\nb: 1\n', cannotHold: NOT_ONE_LINE },
  ]);

  testReader('toml', pythonReader(python, 'from tomllib import loads as read'), [
    { template: 'a = @V\nb = 1\n', encoders: QUOTERS, isData: true, limit: /^\s+$/ },
    { template: 'a = [{b = @V, c = 1}, 2]\n', encoders: ['toJson'], isData: true, limit: /^\s*$/ },
    { template: 'a = "@V@W"\nb = 1\n', encoders: ['js'] },
    { template: "a = '@V@W'\nb = 1\n", cannotHold: new RegExp(`'|${NOT_ONE_LINE.source}`, 'u') },
    { template: 'a = """@V@W"""\nb = 1\n' },
    { template: "a = '''@V@W'''\nb = 1\n", cannotHold: new RegExp(`'|^\n|${CONTROL.source}`, 'u') },
    { template: '[a.@V]\n@W = 1\n', encoders: ['quote'], limit: /^\s*$/ },
    { template: 'a = 1 # @V\nb = 1\n', cannotHold: NOT_ONE_LINE },
  ]);
});

/** Sources each file in a subshell that finds no programs. */
const readShell: Reader = (files) => {
  const cwd = directoryOf(files);
  const script = `show() { printf '<%s>' "$@"; }
lines() { while IFS= read -r line; do printf '%s\\n' "$line"; done; }
at=0; while [ $at -lt ${files.length} ]; do (. ./$at) 2>&1 || echo rejected; printf '\\0'; at=$((at + 1)); done`;
  return spawnSync('/bin/sh', ['-c', script], { ...OUTPUT, cwd, env: { PATH: cwd, HOME: cwd } }).stdout.split(
    '\0',
  );
};

const NUL = /\0/;
// dash garbles a character of several bytes that follows the first letters of the document's last line.
const DOCUMENT = { cannotHold: /\0|^(?:D|EN|END)$/m, never: /[\x80-\uffff]|\// };
testReader(
  'shell',
  readShell,
  [
    { template: 'A=@V\nshow "$A"\n', encoders: QUOTERS },
    { template: 'export A=x@V@W; show "$A"\n' },
    { template: 'show --a=b @V \\\n  @W c\n', encoders: ['shquote'], limit: /\s|^$/ },
    { template: 'show "@V@W" \'@W@V\'\n' },
    { template: 'f() {\n  case $1 in\n    a) show "$(show "@V" x@W)" ;; # it\'s\n  esac\n}\nf a\n' },
    { template: `show "\${A:-@V }"\n`, cannotHold: ANY },
    { template: 'lines <<END\n@V@W\n$(show a) @V $(show b)\nEND\nshow "@W"\n', ...DOCUMENT },
    { template: "lines <<'END'\n@V\n$a '@W\nEND\nshow a\n", ...DOCUMENT },
    { template: 'lines <<-END\n\t@V\n\tEND\nshow a\n', ...DOCUMENT, cannotHold: /\0|^\t|^END$/m },
    { template: 'show a # @V\nshow b\n', cannotHold: NOT_ONE_LINE },
    // Even a value that is misread must not redirect to a file outside of the directory.
  ].map((one) => ({ cannotHold: NUL, never: />.*\/|\/.*>|^\//s, ...one })),
);

/** One process reads all files, so each file's variables get its index. No value has an `A` or a `B`. */
const readWithNode: Reader = (files) => {
  const cwd = directoryOf(files.map((file, at) => file.replace(/[AB]/g, (name) => name + at)));
  const args = [...files.map((_, at) => `--env-file=${at}`), '-p', 'JSON.stringify(process.env)'];
  const env = JSON.parse(spawnSync(process.execPath, args, { ...OUTPUT, cwd, env: {} }).stdout);
  return files.map((_, at) => [env[`A${at}`], env[`B${at}`]]);
};

const require = createRequire(import.meta.url);
const dotenvPython = pythonWith('dotenv');
const ENV_READERS: Readonly<Record<string, Reader | undefined>> = {
  sh: (files) => readShell(files.map((file) => `${file}show "$A" "$B"\n`)),
  'node --env-file': readWithNode,
  'dotenv for Node.js': (files) => files.map((file) => require('dotenv').parse(file)),
  'dotenv for Python':
    dotenvPython === undefined
      ? undefined
      : pythonReader(
          dotenvPython,
          'import dotenv, io\ndef read(text): return dotenv.dotenv_values(stream=io.StringIO(text))',
        ),
};
for (const [name, reader] of Object.entries(ENV_READERS))
  describe.skipIf(reader === undefined)(`.env in ${name}`, () => {
    const cannotHold = new RegExp(
      String.raw`'.*["$\x60\\]|["$\x60\\].*'|\\\\|\\$|\$\{|${CONTROL.source}`,
      'su',
    );
    testReader(
      { name: 'shell', reason: 'the test says so', isEnvFile: true },
      reader as Reader,
      [
        { template: "A=@V\nB='b'\n", encoders: QUOTERS, cannotHold },
        // Node.js doesn't set a variable for `export A=`.
        { template: 'export A=@V\nB=@W\n', cannotHold, limit: /^\s*$/ },
        { template: 'A=x:@V@W\nB=1\n', cannotHold: ANY },
        { template: 'A="@V@W"\nB="b"\n', cannotHold: ANY },
        { template: "A='@V@W' # c\nB='b'\n", cannotHold: ANY },
      ].map((one) => ({ never: />.*\/|\/.*>|^\//s, ...one })),
    );
  });

// test/e2e/security/node-variables.test.ts covers TLS and secrets.
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { platformPackage } from '../../../packaging/executable/platform-package.ts';
import { BUILD_TIMEOUT_MS, testedExecutable } from '../../support/builds.ts';
import { run } from '../../support/child.ts';
import { scratch, withArguments, writeFiles } from '../../support/daemon.ts';
import { type CommandLine, NPM_CONFETD } from '../../support/programs.ts';

let executable: string;
/** The variables in the manual of the executable's Node.js, so that those of a new version are tried too. */
let documented: readonly string[];
beforeAll(async () => {
  executable = await testedExecutable();
  const runtime = platformPackage(resolve('packaging/runtime'), `node-linux-${process.arch}`);
  const manual = readFileSync(join(runtime, 'share/man/man1/node.1'), 'utf8');
  documented = manual.match(/(?<=^\.It Ev )NODE_\w+/gm) ?? [];
}, BUILD_TIMEOUT_MS);

const MODES = [[['--onetime']], [[]]];

/**
 * Renders a file and runs a command. Expects that both have got the variables, and that Node.js has neither complained
 * nor written to the directory `app`.
 */
async function expectIgnored(
  program: CommandLine,
  mode: readonly string[],
  variablesFor: (app: string) => Record<string, string>,
): Promise<void> {
  const [cwd, app] = [scratch(), scratch()];
  const env = { ...variablesFor(app), NODE_NAME: 'worker-1' };
  const names = Object.keys(env);
  const keyOf = (name: string) => `/${name.toLowerCase().replaceAll('_', '/')}`;
  writeFiles(cwd, {
    'helpers/nodeName.js': 'module.exports = () => process.env.NODE_NAME;',
    'templates/a.tmpl': `{{nodeName}}${names.map((name) => ` {{getenv "${name}"}} {{getv "${keyOf(name)}"}}`).join('')}`,
    'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${cwd}/\${NODE_NAME}"\nkeys = ["/"]\n`,
  });
  const args = ['env', ...mode, '--log-level', 'error', '--confdir', '.', '--', 'printenv', ...names];
  const values = Object.values(env);
  expect(await run(...withArguments(program, args), { cwd, env })).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(values.join('\n')),
    stderr: expect.stringMatching(/^.*(created|the supervised command has exited).*\n$/),
  });
  expect(readFileSync(join(cwd, 'worker-1'), 'utf8')).toBe(
    `worker-1${values.map((value) => ` ${value} ${value}`).join('')}`,
  );
  const written = readdirSync(app, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  expect(written.map(({ name }) => name)).toEqual([]);
}

test.each(MODES)("the executable ignores Node's variables, and passes them on: %j", async (mode) => {
  expect(documented).toContain('NODE_COMPILE_CACHE');
  // The manual of confetd names these.
  const exceptions = /^NODE_(EXTRA_CA_CERTS|DISABLE_COMPILE_CACHE|NO_WARNINGS|REPL_EXTERNAL_MODULE)$/;
  const names = documented.filter((name) => !exceptions.test(name));
  // Each is either a switch or a path.
  await expectIgnored([executable], mode, (app) => ({
    ...Object.fromEntries(names.map((name) => [name, join(app, name)])),
    NODE_USE_ENV_PROXY: '1',
    HTTP_PROXY: 'proxy.test:3128',
  }));
  await expectIgnored([executable], mode, (app) => ({
    ...Object.fromEntries(names.map((name) => [name, '1'])),
    NODE_V8_COVERAGE: app,
  }));
});

// On its own, because the restart for other variables would hide what the first start does.
test('the executable keeps no code in NODE_COMPILE_CACHE', () =>
  expectIgnored([executable], [], (app) => ({ NODE_COMPILE_CACHE: app })));

test.each(MODES)('the npm package keeps no code in NODE_COMPILE_CACHE: %j', (mode) =>
  expectIgnored(NPM_CONFETD, mode, (app) => ({ NODE_COMPILE_CACHE: app })),
);

test("the executable finds no helper's package through NODE_PATH", async () => {
  const cwd = scratch();
  writeFiles(cwd, {
    'app/planted.js': 'module.exports = () => "planted";',
    'helpers/a.js': 'module.exports = require("planted");',
    'a.tmpl': '{{a}}',
  });
  mkdirSync(join(cwd, 'conf.d'));
  const args = ['render', 'env', '--confdir', '.', '--template', 'a.tmpl'];
  const { stderr } = await run(executable, args, { cwd, env: { NODE_PATH: join(cwd, 'app') } });
  expect(stderr).toContain("Cannot find module 'planted'");
});

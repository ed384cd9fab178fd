// Runs the recipes' commands on valid files with text that a shell or its tools might interpret.
import { spawnSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { substituteDest, substitutePrevious } from '../../../src/lib/subprocess/index.ts';
import { type FilledRecipe, fillRecipe } from '../../../src/render/confdir/recipes/fill.ts';
import { shippedRecipes } from '../../../src/render/confdir/recipes/recipes.ts';
import { planVerification } from '../../../src/render/reconcile/commands/check-plan.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { resource } from '../../unit/render/scenarios/support/rig.ts';
import { issueKeyPair } from '../services/tls.ts';

const PAIR = await issueKeyPair();
/** It is of another type than the certificate. */
const WRONG_KEY = generateKeyPairSync('rsa', { modulusLength: 2048 })
  .privateKey.export({ type: 'pkcs8', format: 'pem' })
  .toString();

function recipeFor(name: string, config: string): FilledRecipe {
  const recipe = shippedRecipes.read(name);
  if ('error' in recipe) throw new Error(recipe.error);
  return fillRecipe(recipe, new Map([['config', config]]));
}

/** Runs a command in a locale in which some bytes aren't text. */
function run(command: string | readonly string[], input = '') {
  const env = { PATH: `${process.env.PATH}:/usr/sbin`, LC_ALL: 'C.UTF-8' };
  const { status, stdout, stderr } = spawnSync('/bin/sh', ['-c', String(command)], {
    env,
    input,
    encoding: 'utf8',
  });
  return { status, output: stdout + stderr };
}

const apacheFile = (directory: string, comment: string, path: string) => `# ${comment}
ServerName test
ErrorLog ${directory}/error.log
LoadModule mpm_event_module /usr/lib/apache2/modules/mod_mpm_event.so
LoadModule ssl_module /usr/lib/apache2/modules/mod_ssl.so
SSLCertificateFile "${path}.crt"
SSLCertificateKeyFile "${path}.key"
`;

describe.skipIf(peer('apache2') === undefined)("apache2 gets only the certificate's own key", () => {
  test.each([
    ['a backslash in the configuration', String.raw`issued by CORP\certsrv`, 'site'],
    ['Latin-1 in the configuration', 'caf\xe9 ; listen', 'site'],
    ['a number sign in a string', 'a # b', 'site'],
    ['a backslash in its path', '', String.raw`CORP\certsrv`],
    ['a space in its path', '', 'my site'],
    ['an apostrophe in its path', '', "o'neil"],
    ['a glob in its path', '', '*.example'],
  ])('with %s', (_, comment, file) => {
    const directory = scratch();
    const [config, path] = [join(directory, 'main.conf'), join(directory, file)];
    writeFileSync(config, apacheFile(directory, comment, path), 'latin1');
    const { verifyCmd = '' } =
      recipeFor('apache2', config).roles.find((role) => role.name === 'certificate') ?? {};
    const verify = (key: string) => {
      writeFiles(directory, { [`${file}.crt`]: PAIR.crt, [`${file}.key`]: key, 'a.example.key': PAIR.key });
      return run(verifyCmd, `${directory}/a.example.key\n${path}.key\n`);
    };
    expect(verify(WRONG_KEY)).toEqual({
      status: 1,
      output: expect.stringContaining("don't belong together"),
    });
    expect(verify(PAIR.key)).toMatchObject({ status: 0 });
  });
});

test("one run of Apache's verification serves all certificates of a change", () => {
  const { verifyCmd = '' } =
    recipeFor('apache2', '/a.conf').roles.find(({ name }) => name === 'certificate') ?? {};
  const swapped = ['/a.crt', '/b.crt'].map((dest) => ({
    file: { resource: resource('a', { dest, verifyCmd }) },
    revision: 1,
    isChecked: true,
  }));
  expect(planVerification(swapped)).toHaveLength(1);
});

test("Squid's recipe notices that a user with a name in Latin-1 was removed", () => {
  const directory = scratch();
  const [dest, previous] = [join(directory, 'passwd'), join(directory, 'previous')];
  writeFileSync(dest, 'a:1\n');
  writeFileSync(previous, 'a:1\nren\xe9:2\n', 'latin1');
  const { compareCmd = '' } = recipeFor('squid', '').spec.roles?.passwords ?? {};
  expect(run(substitutePrevious(substituteDest(compareCmd, dest), previous)).status).toBe(2);
});

// One daemon with every kind of secret, through every kind of failure, and no setting that protects anything.
import { chmodSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../support/child.ts';
import {
  Daemon,
  directoryWith,
  eventually,
  scratch,
  spawnConfetd,
  writeFiles,
} from '../../support/daemon.ts';
import { CAN_ISOLATE } from '../../support/isolated-host.ts';
import { type Exchange, replayServer } from '../../unit/backends/replay-server.ts';
import { asUser } from '../recipes/as-user.ts';

/** Every secret begins with this. */
const MARKER = 'hunter2';
const CREDENTIAL = `${MARKER}-credential`;
/** Indented, so that the guard for certificates doesn't try to parse it. */
const privateKey = (version: string): string =>
  `  -----BEGIN EC PRIVATE KEY-----\n${MARKER}-key-${version}\n-----END EC PRIVATE KEY-----\n`;

/** These are recognized like a password, so only that goes through every failure. */
const OTHER_KINDS = [
  { name: 'named', key: '/named/API_KEY', value: (version: string) => `${MARKER}-api-${version}` },
  {
    name: 'url',
    key: '/url/main',
    value: (version: string) => `postgres://shop:${MARKER}-url-${version}@db/shop`,
  },
  {
    name: 'field',
    key: '/field/main',
    value: (version: string) => `{"db_pass": "${MARKER}-field-${version}"}`,
  },
];

const VAULT: readonly Exchange[] = [
  {
    request: 'GET /v1/sys/internal/ui/mounts/kv/db',
    body: { data: { type: 'kv', path: 'kv/', options: { version: '1' } } },
  },
  { request: 'GET /v1/auth/token/lookup-self', body: { data: { ttl: 0, renewable: false } } },
  { request: 'GET /v1/sys/internal/ui/mounts', body: { data: { secret: { 'kv/': { type: 'kv' } } } } },
  { request: 'GET /v1/kv/db', body: { data: { dsn: `${MARKER}-vault` } } },
  { request: 'GET /v1/kv/db/?list=true', status: 404, body: { errors: [] } },
];

/** Lists the files that the account can read, and that have a private key or the value from Vault. */
const SEARCH = [...asUser('65534'), 'grep', '-rlsE', `${MARKER}-(key|vault)`, '.'] as const;

/**
 * Runs as each check, reload, verification and hook, while the staged files and the copies for a rollback exist. It
 * prints the credential, the file and the hook's value, and fails if they have `bad-` and the name of the step.
 */
const STEP = `
  echo "$1" >> steps
  '${SEARCH.join("' '")}' >> readable
  echo "$VAULT_TOKEN$CONFETD_PASSWORD" | tee -a variables
  text=$(cat "$2"; echo "$CONFETD_VALUE")
  echo "$text"
  case $text in *bad-$1*) exit 1; esac`;

function confdirWith(templates: Readonly<Record<string, string>>): string {
  const cwd = scratch();
  chmodSync(cwd, 0o755);
  writeFiles(cwd, { step: STEP, readable: '' });
  for (const [name, template] of Object.entries(templates))
    writeFiles(cwd, {
      [`templates/${name}.tmpl`]: template,
      [`conf.d/${name}.toml`]: `
        [template]
        src = "${name}.tmpl"
        dest = "${cwd}/${name}"
        keys = ["/${name}"${name === 'app' ? ', "/kv/db"' : ''}]
        backup = 2
        check_cmd = "sh step check {{.src}}"
        verify_cmd = "sh step verify ${name}"
        reload_cmd = "sh step reload ${name}"`,
      [`conf.d/${name}-hook.toml`]: `
        [[hook]]
        keys = ["/${name}"]
        command = "sh step hook /dev/null"`,
    });
  return cwd;
}

async function asNobody(...command: readonly string[]): Promise<string> {
  const [setpriv, ...flags] = asUser('65534');
  return (await run(setpriv, [...flags, ...command])).stdout;
}

// Vault makes every file sensitive, which would hide a fault in the rules for the other secrets.
test.skipIf(!CAN_ISOLATE).each(['with', 'without'])(
  'no secret is shown, or readable for another account, %s Vault',
  async (layer) => {
    const hasVault = layer === 'with';
    const secrets = [
      { name: 'tls', key: '/tls/pem', value: privateKey },
      { name: 'db', key: '/db/password', value: (version: string) => `${MARKER}-password-${version}` },
      ...(hasVault ? [] : OTHER_KINDS),
      ...(hasVault ? [{ name: 'app', key: '/app/version', value: (version: string) => version }] : []),
    ];
    const cwd = confdirWith({
      tls: '{{getv "/tls/pem"}}\n',
      db: 'password = {{getv "/db/password"}}\n',
      ...(!hasVault && Object.fromEntries(OTHER_KINDS.map(({ name, key }) => [name, `{{getv "${key}"}}\n`]))),
      ...(hasVault && { app: '{{getv "/kv/db/dsn"}} {{getv "/app/version"}}\n' }),
    });
    const vault = await replayServer(VAULT, 404);
    const layers = ['--backend', 'embedded', '--backend', `vault=http://${vault.node}`];
    const daemon = await Daemon.start({
      cwd,
      args: ['--confdir', cwd, ...(hasVault ? layers : [])],
      env: hasVault ? { VAULT_TOKEN: CREDENTIAL } : { CONFETD_PASSWORD: CREDENTIAL },
    });
    // A member that is the only host stores no reports.
    const otherHost = spawnConfetd(
      ['--backend=etcdv3', '--node', daemon.url, '--name=other', '--confdir=.'],
      {
        cwd: directoryWith({ 'conf.d/a.toml': '[[hook]]\nkeys = ["/other"]\ncommand = "true"' }),
      },
    );
    onTestFinished(async () => {
      await Promise.all([daemon.stop(), otherHost.end('SIGKILL')]);
    });
    const read = (name: string): string => readFileSync(join(cwd, name), 'utf8');
    const expectNoSecret = (text: string, place: string): void => {
      expect.soft(text, place).not.toContain(MARKER);
    };
    const ctl = async (...words: readonly string[]) => {
      const { code, stdout, stderr } = await daemon.confetctl('--command-timeout', '60s', ...words);
      expectNoSecret(stdout + stderr, words.join(' '));
      return `${stdout}${stderr}exit code ${code}`;
    };
    /** Reads all that the daemon says about a file and its hook. */
    const inspect = async (name: string): Promise<void> => {
      for (const line of ['status', 'status -w json', `why ${cwd}/${name}`, `why ${name}-hook#1`])
        expect(await ctl(...line.split(' ')), line).toContain(name);
      for (const path of ['/metrics', '/health', '/readyz/render'])
        expectNoSecret(await (await fetch(daemon.url + path)).text(), path);
      const status = await fetch(`${daemon.url}/v3/render/status`, { method: 'POST', body: '{}' });
      expectNoSecret(await status.text(), "the page's status");
    };
    const reported = (text: string): Promise<void> =>
      eventually(async () => expect(await ctl('get', '--prefix', '/_confetd/')).toContain(text));
    await reported('other');
    for (const { key } of secrets) await ctl('put', key, 'plain');
    expect(await ctl('wait')).toMatch(/exit code 0$/);

    for (const { name, key, value } of secrets) {
      const put = (version: string, ...flags: readonly string[]) =>
        ctl('put', ...flags, '--', key, value(version));
      /** `put --wait` would reveal an error to this account, so the output of a plain `wait` is what others get. */
      const fail = async (step: string): Promise<void> => {
        await put(`bad-${step}`);
        expect(await ctl('wait'), `${name}: ${step}`).toMatch(/exit code 1$/);
        await reported(`why --reveal ${cwd}/${name}`);
        await inspect(name);
      };
      expect(await put('one', '--wait')).toMatch(/exit code 0$/);
      expect(await put('two', '--check', '--wait')).toMatch(/exit code 0$/);
      await inspect(name);
      const good = read(name);
      expect(good).toContain(MARKER);
      // The run without Vault takes the other files through the failures.
      if (hasVault && name !== 'app') continue;
      if (OTHER_KINDS.some((kind) => kind.name === name)) {
        expect(await put('bad-check', '--check')).toMatch(/exit code 1$/);
        expect(await ctl('history', key)).toContain('created');
        continue;
      }
      const { header } = JSON.parse((await daemon.confetctl('get', '-w', 'json', key)).stdout);

      expect(await put('bad-check', '--check')).toMatch(/exit code 1$/);
      await fail('check');
      expect((await daemon.confetctl('why', '--reveal', join(cwd, name))).stdout).toContain(MARKER);
      await fail('verify');
      // Each retry puts the rejected file in place for a moment.
      await eventually(() => expect(read(name)).toBe(good));
      await fail('reload');
      const rollback = await ctl('rollback', `/${name}`, '--revision', `${header.revision}`, '--wait');
      expect(rollback).toMatch(/exit code 0$/);
      expect(read(name)).toBe(good);
      expect(await ctl('history', key)).toContain('created');
    }
    // A hook that has failed is repeated, and fails every later wait.
    for (const { name, key, value } of secrets) {
      await ctl('put', '--', key, value('bad-hook'));
      await reported(`why --reveal '${name}-hook#1'`);
      await inspect(name);
    }

    const grpcRange = join(cwd, 'request');
    // One frame with a RangeRequest for the key.
    writeFiles(cwd, { request: '\0\0\0\0\x0a\x0a\x08/tls/pem' });
    const grpc = ['--http2-prior-knowledge', '-i', '-H', 'content-type: application/grpc'];
    for (const [path, ...flags] of [
      ['/v2/keys/tls/pem'],
      ['/v3/kv/range', '-d', JSON.stringify({ key: btoa('/tls/pem') })],
      ['/etcdserverpb.KV/Range', ...grpc, '--data-binary', `@${grpcRange}`],
    ])
      expect
        .soft(await asNobody('curl', '-qs', '--noproxy', '*', ...flags, daemon.url + path), path)
        .toMatch(/nobody isn't one/);

    await daemon.stop();
    expectNoSecret(daemon.process.output, 'the log');
    expect(new Set(read('steps').trim().split('\n'))).toEqual(new Set(['check', 'verify', 'reload', 'hook']));
    expect.soft(read('variables')).not.toContain(CREDENTIAL);
    expect.soft(read('readable')).toBe('');
    expect(readdirSync(cwd, { recursive: true }).join()).toContain('tls.2');
    // The search works, and the name of a key changes no mode.
    const readable = (await asNobody('grep', '-rls', `${MARKER}-[a-z]`, cwd)).trim().split('\n').sort();
    expect(readable).toEqual(
      (hasVault ? ['db'] : ['db', 'field', 'named', 'url']).map((name) => join(cwd, name)),
    );
  },
  180_000,
);

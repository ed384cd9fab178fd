import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { chmodSync, chownSync, existsSync, readdirSync, readFileSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { certificateText } from '../../../src/render/model/reasons/certificates.ts';
import { run } from '../../support/child.ts';
import { Daemon, eventually, runConfetd, scratch, withArguments, writeFiles } from '../../support/daemon.ts';
import { CAN_ISOLATE } from '../../support/isolated-host.ts';
import { peer } from '../../support/peers.ts';
import { CONFETCTL, CONFETD, inShell } from '../../support/programs.ts';
import { checkFailed } from '../../support/reasons.ts';

const AS_USER = ['--reuid=61001', '--regid=61001', '--clear-groups'];
const HAS_USER_NAMESPACES =
  CAN_ISOLATE &&
  spawnSync('setpriv', [...AS_USER, 'unshare', '--user', '--map-root-user', '--mount', 'true']).status === 0;

/** A directory that every account can read. */
function directoryWith(files: Readonly<Record<string, string>>): string {
  const directory = scratch();
  writeFiles(directory, files);
  chmodSync(directory, 0o755);
  return directory;
}

interface Host {
  readonly isRoot: boolean;
  readonly hasNamespaces: boolean;
}

async function validate(
  { isRoot, hasNamespaces }: Host,
  cwd: string,
  keys: object,
  ...flags: readonly string[]
): Promise<string> {
  writeFiles(cwd, {
    'keys.json': JSON.stringify(keys),
    'bin/unshare': '#!/bin/sh\necho no namespaces; exit 1\n',
  });
  chmodSync(join(cwd, 'bin/unshare'), 0o755);
  const env = { PATH: `${hasNamespaces ? '' : `${cwd}/bin:`}/usr/bin:/bin`, TMPDIR: '/tmp' };
  const command = [...CONFETD, 'validate', '--confdir', '.', '--mock', 'keys.json', ...flags];
  const { code, stdout, stderr } = await run('setpriv', [...(isRoot ? [] : AS_USER), ...command], {
    cwd,
    env,
  });
  return `${stdout}${stderr}exit ${code}`;
}

function keyPair(): { readonly crt: string; readonly key: string } {
  const cwd = scratch();
  const args =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -keyout key -out crt';
  execFileSync('openssl', args.split(' '), { cwd, stdio: 'ignore' });
  return { crt: readFileSync(join(cwd, 'crt'), 'utf8'), key: readFileSync(join(cwd, 'key'), 'utf8') };
}

describe.skipIf(!CAN_ISOLATE || peer('nginx') === undefined)('checks of proposed files', () => {
  const resource = (src: string, dest: string, more: string) =>
    `[[template]]\nsrc = "${src}"\ndest = "${dest}"\n${more}\n`;
  const tlsServer = (directory: string) =>
    `server { listen 80; listen 443 ssl; ssl_certificate ${directory}/site.crt; ssl_certificate_key ${directory}/site.key; }`;
  const TEMPLATES = { 'templates/crt': '{{getv "/tls/crt"}}', 'templates/key': '{{getv "/tls/key"}}' };

  test.for([
    { isRoot: true, hasNamespaces: true },
    { isRoot: false, hasNamespaces: true },
    { isRoot: true, hasNamespaces: false },
    { isRoot: false, hasNamespaces: false },
  ])("validate has the host's nginx check its files together: %j", async (host, { skip }) => {
    if (!host.isRoot && host.hasNamespaces && !HAS_USER_NAMESPACES) skip();
    const tls = '/etc/nginx/confetd-test';
    const cwd = directoryWith({
      ...TEMPLATES,
      'templates/main': `events {}\nhttp { include mime.types; {{getv "/line" "" | raw}}\n${tlsServer(tls)} }\n`,
      'conf.d/nginx.toml':
        resource('main', '/etc/nginx/nginx.conf', 'service = "nginx"') +
        resource('crt', `${tls}/site.crt`, 'service = "nginx"\nsensitive = false') +
        resource('key', `${tls}/site.key`, 'service = "nginx"\nsensitive = false'),
    });
    const pair = keyPair();
    const good = await validate(host, cwd, { tls: pair });
    if (host.hasNamespaces) expect(good).toMatch(/no problems\nexit 0$/);
    // Some hosts let every account bind port 80.
    else
      expect(good).toMatch(
        /(?:nginx\.conf is unchecked: .*syntax is ok.*--disposable-host.*|no problems\n)exit 0$/s,
      );
    expect(await validate(host, cwd, { tls: pair, line: 'bogus;' })).toMatch(
      /nginx\.conf:2: unknown directive "bogus".*exit 1$/s,
    );
    expect(await validate(host, cwd, { tls: { ...pair, key: keyPair().key } })).toMatch(
      /key values mismatch.*exit 1$/s,
    );
    expect(existsSync(tls)).toBe(false);
  });

  test.for([true, false])('without namespaces, the starters pass; as root: %s', async (isRoot) => {
    const cwd = directoryWith({});
    for (const kind of ['nginx', 'env', 'hook', ...(peer('haproxy') === undefined ? [] : ['haproxy'])])
      await runConfetd(['init', kind], { cwd });
    expect(await validate({ isRoot, hasNamespaces: false }, cwd, {}, '--strict')).toMatch(
      /no problems\nexit 0$/,
    );
    expect(existsSync(join(cwd, 'out'))).toBe(false);
  });

  test.for([
    { isRoot: true, flags: [] },
    { isRoot: false, flags: [] },
    { isRoot: true, flags: ['--disposable-host'] },
  ])("without namespaces, fragments are checked with the host's main file: %j", async ({ isRoot, flags }) => {
    const cwd = directoryWith({
      'templates/new': '{{getv "/new" "#"}}',
      'templates/site': '{{getv "/site" "#"}}',
      'n/available/site': 'old;',
      'n/enabled/other': '',
    });
    const service = `service = { name = "nginx", config = "${cwd}/n/nginx.conf" }`;
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
      (name) => `${name}_temp_path tmp;`,
    );
    writeFiles(cwd, {
      'n/nginx.conf': `pid ${cwd}/nginx.pid; error_log error.log; events {}
        http { access_log off; ${temporary.join(' ')} include conf.d/*.conf; include ${cwd}/n/enabled/*; }`,
      'conf.d/n.toml':
        resource('new', 'n/conf.d/new.conf', service) + resource('site', 'n/available/site', service),
    });
    symlinkSync(join(cwd, 'n/available/site'), join(cwd, 'n/enabled/site'));
    const check = (keys: object) => validate({ isRoot, hasNamespaces: false }, cwd, keys, ...flags);
    const { ctimeMs } = statSync(join(cwd, 'n/available/site'));
    expect(await check(isRoot ? { new: 'server { listen 80; }' } : {})).toMatch(/no problems\nexit 0$/);
    expect(await check({ new: 'bogus;' })).toMatch(/unknown directive "bogus".*exit 1$/s);
    expect(await check({ site: 'bogus;' })).toMatch(/unknown directive "bogus".*exit 1$/s);
    expect(readFileSync(join(cwd, 'n/available/site'), 'utf8')).toBe('old;');
    expect(existsSync(join(cwd, 'n/conf.d/new.conf'))).toBe(false);
    if (flags.length > 0) return;
    expect(statSync(join(cwd, 'n/available/site')).ctimeMs).toBe(ctimeMs);
    expect(readdirSync(join(cwd, 'n')).sort()).toEqual(['available', 'enabled', 'nginx.conf']);
  });

  /** A fragment of an nginx whose main file has a further directive. */
  function fragmentWith(directive: string, files: Readonly<Record<string, string>> = {}): string {
    const cwd = directoryWith({ ...files, 'templates/a': '{{getv "/a" "#"}}' });
    const service = `service = { name = "nginx", config = "${cwd}/n/nginx.conf" }`;
    writeFiles(cwd, {
      'n/nginx.conf': `pid nginx.pid; error_log error.log; events {} include sites/new/a; ${directive}`,
      'conf.d/a.toml': resource('a', 'n/sites/new/a', service),
    });
    return cwd;
  }

  test('without namespaces, the directories between two copies have their other files too', async () => {
    const cwd = fragmentWith('include sites/other;', { 'n/sites/other': '' });
    expect(await validate({ isRoot: true, hasNamespaces: false }, cwd, {})).toMatch(/no problems\nexit 0$/);
  });

  test('without namespaces, a broken fragment fails also if the copies have no access times', async () => {
    const cwd = fragmentWith('', {
      'keys.json': '{"a":"bogus;"}',
      'bin/unshare': '#!/bin/sh\nexit 1\n',
    });
    const script = `chmod +x bin/unshare; mkdir tmp; mount -t tmpfs -o noatime tmp tmp
      PATH=$PWD/bin:$PATH TMPDIR=$PWD/tmp ${inShell(CONFETD)} validate --confdir . --mock keys.json`;
    expect(await run('unshare', ['--mount', 'sh', '-ec', script], { cwd })).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('unknown directive "bogus"'),
    });
  });

  test('an account that may write only the file has it checked and overwritten', async () => {
    const cwd = directoryWith({
      'templates/a': 'new',
      'conf.d/a.toml': resource('a', 'a.out', 'check_cmd = "grep new {{.src}}"'),
      'a.out': 'old',
    });
    chmodSync(join(cwd, 'a.out'), 0o666);
    const command = [...AS_USER, ...CONFETD, 'env', '--onetime', '--confdir', '.', '--', 'cat', 'a.out'];
    expect(await run('setpriv', command, { cwd, env: { TMPDIR: '/tmp' } })).toMatchObject({
      code: 0,
      stdout: 'new',
    });
  });

  test("a check leaves no file and no process behind, and can't change the mounts", async () => {
    const marker = `confetd-test-${process.pid}`;
    const paths = ['', '/etc', '/run', '/dev', '/dev/shm', '/var/tmp'].map(
      (directory) => `${directory}/${marker}`,
    );
    const sleep = `sleep 61.${process.pid}`;
    const check = `setsid ${sleep} & touch ${paths.join(' ')} made && rm templates/a && ! mount -t tmpfs none /mnt && cat {{.src}}`;
    const cwd = directoryWith({
      'templates/a': 'a',
      'conf.d/a.toml': resource('a', 'a.out', `check_cmd = "${check}"`),
    });
    expect(await validate({ isRoot: true, hasNamespaces: true }, cwd, {})).toMatch(/no problems\nexit 0$/);
    expect([...paths, `${cwd}/made`, `${cwd}/a.out`, `${cwd}/templates/a`].filter(existsSync)).toEqual([
      `${cwd}/templates/a`,
    ]);
    expect(spawnSync('pgrep', ['-xf', sleep]).status).toBe(1);
  });

  test.for([0, 61_001])(
    'a check of account %i changes nothing that it shares with the host, and resolves names',
    async (uid, { skip }) => {
      if (uid !== 0 && !HAS_USER_NAMESPACES) skip();
      const devices = { null: 3, zero: 5, full: 7, random: 8, urandom: 9 };
      const shared = [
        ...Object.keys(devices).map((name) => `/dev/${name}`),
        '/etc/hosts',
        '/sys/kernel',
      ].join(' ');
      const check = [
        `for path in ${shared}; do mount -o remount,bind,rw $path; chmod 707 $path; touch $path; chown 65534 $path; done`,
        // The helper has files of the host open.
        '! readlink /proc/1/exe && getent hosts db.test && grep -w eth7 /proc/net/dev && cat {{.src}} >/dev/null',
      ].join('; ');
      const cwd = directoryWith({
        'keys.json': '{}',
        hosts: '192.0.2.1 db.test\n',
        'templates/a': 'a',
        'conf.d/a.toml': resource('a', 'a.out', `check_cmd = "${check}"`),
      });
      // All of these are private copies, which belong to the account.
      const script = `set -e; mkdir own; mount -t tmpfs -o mode=755 own own; cp hosts own/; mkdir own/kernel
      ${Object.entries(devices)
        .map(([name, minor]) => `mknod -m 666 own/${name} c 1 ${minor}`)
        .join('; ')}
      chown ${uid} own/*; for path in ${shared}; do mount --bind own/\${path##*/} $path; done
      ip link set lo name eth7; stat -c '%n %u %a %y %z' own/* >before
      setpriv ${uid === 0 ? '' : AS_USER.join(' ')} ${inShell(CONFETD)} validate --confdir . --mock keys.json
      stat -c '%n %u %a %y %z' own/* | diff before -`;
      const { code, stdout, stderr } = await run('unshare', ['--mount', '--net', 'sh', '-c', script], {
        cwd,
      });
      expect(`${stdout}${stderr}exit ${code}`).toMatch(/no problems\nexit 0$/);
    },
  );

  test('a check ends if confetd is killed', async () => {
    const sleep = `sleep 62.${process.pid}`;
    const cwd = directoryWith({
      'keys.json': '{}',
      'templates/a': 'a',
      'conf.d/a.toml': resource('a', 'a.out', `check_cmd = "${sleep}"`),
    });
    const isRunning = () => spawnSync('pgrep', ['-xf', sleep]).status === 0;
    const child = spawn(...withArguments(CONFETD, ['validate', '--confdir', '.', '--mock', 'keys.json']), {
      cwd,
    });
    await eventually(() => expect(isRunning()).toBe(true));
    child.kill('SIGKILL');
    await eventually(() => expect(isRunning()).toBe(false));
  });

  test('without namespaces, no check runs as root, and none gets a sensitive file', async () => {
    const check = 'check_cmd = "cat {{.src}}; id -u; id -G; false"';
    const cwd = directoryWith({
      'templates/a': 'a\n',
      'conf.d/a.toml': resource('a', 'plain', check) + resource('a', 'secret', `${check}\nmode = "0600"`),
    });
    const output = await validate({ isRoot: true, hasNamespaces: false }, cwd, {});
    expect(output).toMatch(
      new RegExp(
        `plain: ${checkFailed()}.*a\\s+65534\\s+65534\\n.*secret is unchecked: it is sensitive`,
        's',
      ),
    );
  });

  test('without namespaces, --reveal gives no private file to the account that checks', async () => {
    const check = 'check_cmd = "cat {{.src}}; false"';
    const cwd = directoryWith({
      'templates/a': 'a\n',
      'templates/key': keyPair().key,
      'conf.d/a.toml': resource('a', 'secret', `${check}\nmode = "0600"`) + resource('key', 'key', check),
    });
    const output = await validate({ isRoot: true, hasNamespaces: false }, cwd, {}, '--reveal');
    for (const name of ['secret', 'key']) expect(output).toContain(`${name} is unchecked: it is sensitive`);
  });

  test("a file that its check doesn't read has not passed", async () => {
    const cwd = directoryWith({
      'templates/a': 'a',
      'conf.d/a.toml': resource('a', 'a.out', 'verify_cmd = "true"'),
    });
    expect(await validate({ isRoot: true, hasNamespaces: true }, cwd, {})).toContain(
      'a.out is unchecked: its check has succeeded without reading it',
    );
  });

  test('a check that needs a capability which the sandbox lacks has not failed', async () => {
    const cwd = directoryWith({
      'templates/a': 'a',
      'conf.d/a.toml': resource('a', 'a.out', 'check_cmd = "cat {{.src}} && mknod node c 1 3"'),
    });
    expect(await validate({ isRoot: true, hasNamespaces: true }, cwd, {})).toMatch(
      /a\.out is unchecked: .*needed privileges.*exit 0$/s,
    );
  });

  test.skipIf(!HAS_USER_NAMESPACES)('a daemon without root refuses a port that it may not bind', async () => {
    const bind = `${process.execPath} -e "net.createServer().listen(+fs.readFileSync(process.argv[1]), process.exit).on('error', (e) => { console.log(e.message); process.exit(1) })"`;
    const cwd = directoryWith({
      'templates/a': '{{getv "/port" "0"}}',
      'conf.d/a.toml': resource(
        'a',
        'a.out',
        `keys = ["/port"]\ncheck_cmd = ${JSON.stringify(`${bind} {{.src}}`)}`,
      ),
    });
    chownSync(cwd, 61_001, 61_001);
    // In a network of its own, the default ports are free, and those below 1024 are privileged.
    const script = `ip link set lo up; setpriv ${AS_USER.join(' ')} ${inShell(CONFETD)} --confdir . >log 2>&1 &
      until [ -e a.out ]; do sleep 0.05; done; ${inShell(CONFETCTL)} put --check /port 80`;
    const isolated = ['--net', '--pid', '--mount-proc', '--fork', '--kill-child'];
    const { code, stdout } = await run('unshare', [...isolated, 'sh', '-c', script], {
      cwd,
    });
    expect([code, stdout]).toEqual([1, expect.stringMatching(/check FAILED.*permission denied/s)]);
  });

  test('a change is checked beside the files on disk, or with the rejected ones that it completes', async () => {
    const cwd = directoryWith({ 'templates/item.hbs': '{{{getv @item}}}' });
    const service = `service = { name = "nginx", config = "${cwd}/n/nginx.conf" }`;
    writeFiles(cwd, {
      'n/nginx.conf':
        'pid nginx.pid; error_log error.log; events {} http { access_log off; include *.site; }',
      'conf.d/n.toml': resource('item.hbs', 'n/{{name}}', `${service}\nfor_each = "/n/*"\nsensitive = false`),
    });
    const daemon = await Daemon.start({ cwd, args: ['--confdir', cwd] });
    onTestFinished(async () => {
      await daemon.stop();
    });
    const put = async (name: string, value: string, ...flags: string[]) => {
      const { code, stdout, stderr } = await daemon.confetctl('put', ...flags, '--', `/n/${name}`, value);
      return `${stdout}${stderr}exit ${code}`;
    };
    const passed = /check passed.*exit 0$/s;
    const [old, renewed] = [keyPair(), keyPair()];
    await put('site.key', old.key, '--wait');
    expect(await put('tls.site', tlsServer(`${cwd}/n`), '--wait', '--check=false')).toMatch(/exit 1$/);
    expect(await put('site.crt', old.crt, '--check')).toMatch(passed);
    await eventually(async () => expect((await daemon.confetctl('wait', '--local')).code).toBe(0));

    expect(
      await put('shop.site', 'upstream shop { server 10.0.0.1:99999; }', '--wait', '--check=false'),
    ).toMatch(/exit 1$/);
    expect(await put('blog.site', 'server { }', '--check', '--wait')).toMatch(passed);
    expect(await put('wiki.site', 'bogus;', '--check')).toMatch(/unknown directive "bogus".*exit 1$/s);
    expect(await put('site.crt', renewed.crt, '--wait')).toMatch(/exit 1$/);
    expect(await put('site.key', renewed.key, '--check', '--wait')).toMatch(passed);
  });

  test('a daemon checks a certificate with its key, logs that, and changes and reveals nothing', async () => {
    const cwd = directoryWith(TEMPLATES);
    const service = `service = { name = "nginx", config = "${cwd}/n/nginx.conf" }\nkeys = ["/tls"]`;
    writeFiles(cwd, {
      'n/nginx.conf': `pid nginx.pid; error_log error.log; events {}\nhttp { access_log off; ${tlsServer(`${cwd}/n`)} }\n`,
      'conf.d/tls.toml':
        resource('crt', 'n/site.crt', service) + resource('key', 'n/site.key', `${service}\nmode = "0600"`),
    });
    const daemon = await Daemon.start({ cwd, args: ['--confdir', cwd, '--name', 'web1'] });
    onTestFinished(async () => {
      await daemon.stop();
    });
    const check = async (pair: Readonly<Record<string, string>>, headers = {}) => {
      const keys = Object.entries(pair).map(([name, value]) => ({
        key: btoa(`/tls/${name}`),
        value: btoa(value),
      }));
      return await fetch(`${daemon.url}/v3/render/check`, {
        method: 'POST',
        headers,
        body: JSON.stringify({ keys }),
      });
    };
    const pair = keyPair();
    const passed = { check: { result: 'PASSED' } };
    expect(await (await check(pair)).json()).toMatchObject({ host: 'web1', files: [passed, passed] });
    const mismatch = await (await check({ ...pair, key: keyPair().key })).text();
    expect(mismatch).toMatch(new RegExp(`"FAILED".*${certificateText({ kind: 'mismatch' })}`));
    // Only nginx finds this, and its output may quote the file.
    const garbage = await (await check({ ...pair, key: 'not a key' })).text();
    expect(garbage).toMatch(/"FAILED".*redacted/);
    expect(mismatch + garbage).not.toMatch(/PRIVATE KEY|mismatch|cannot load/);
    expect((await check(pair, { origin: 'http://evil.example' })).status).toBe(403);
    expect(readdirSync(join(cwd, 'n'))).toEqual(['nginx.conf']);
    expect(daemon.process.output.match(/.*checking proposed keys.*/g)).toEqual(
      Array(3).fill(expect.stringMatching(/user.*127\.0\.0\.1.*\/tls\/key/)),
    );
    expect(daemon.process.output).not.toContain('PRIVATE KEY');
  });
});

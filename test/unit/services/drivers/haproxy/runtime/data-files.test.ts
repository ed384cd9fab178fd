import { beforeEach, describe, expect, test, vi } from 'vitest';
import { runToCompletion } from '../../../../../../src/lib/sliced.ts';
import { CommandSocket } from '../../../../../../src/services/drivers/haproxy/runtime/command-socket.ts';
import { parsePatterns } from '../../../../../../src/services/drivers/haproxy/runtime/patterns.ts';
import type { ProcessInfo } from '../../../../../../src/services/os/operating-system.ts';
import { createServices } from '../../../../../../src/services/services.ts';
import type { FileChange } from '../../../../../../src/services/types.ts';
import { issueKeyPair, type KeyPair } from '../../../../../e2e/services/tls.ts';
import { activate } from '../../../../../support/activate.ts';
import { NO_PRIVATE_KEY, SOCKET_FORBIDDEN, UPDATE_TIMED_OUT } from '../../../../../support/messages.ts';
import { SimulatedHost, systemError } from '../../../simulated-host.ts';
import { DriverRig, haproxySpec, STATS as SOCKET } from '../driver-rig.ts';

// test/compat/haproxy compares the results with a real HAProxy. These are the failures that it can't produce at will.
const forever = new AbortController().signal;

let host: SimulatedHost;
let main: ProcessInfo;
let rig: DriverRig;
let requests: string[];
/** The first pattern that matches a request decides the response. */
let responses: [RegExp, string | Error][];

const start = (user?: number): ProcessInfo =>
  host.start('haproxy', { title: 'haproxy -f /haproxy.cfg', ...(user !== undefined && { user }) });

beforeEach(() => {
  host = new SimulatedHost();
  main = start();
  rig = new DriverRig(host);
  host.texts.set('/haproxy.cfg', 'global\n');
  requests = [];
  responses = [];
  host.unixSockets.set(SOCKET, (text) => {
    if (text === 'show info\n') return `Pid: ${main.pid}\n`;
    requests.push(text);
    const [, response = '\n'] = responses.find(([pattern]) => pattern.test(text)) ?? [];
    if (response instanceof Error) throw response;
    return response;
  });
});

function replaced(dest: string, role: string, before: string, after: string): FileChange {
  host.texts.set(dest, after);
  return { dest, role, before: Buffer.from(before), after: Buffer.from(after) };
}

const update = (...files: readonly FileChange[]) => host.finish(rig.update(files, main));
const sent = (verb: string): readonly string[] => requests.filter((text) => text.startsWith(verb));

describe('maps', () => {
  const listing = (name: string): string =>
    `# id (file) description\n1 (${name}) pattern loaded from file '${name}' used by map. curr_ver=7 next_ver=7\n\n`;
  const change = (): FileChange => replaced('/a.map', 'map', 'a 1\n', 'a 2\nb 3\n');

  beforeEach(() => {
    responses = [
      [/^show map\n/, listing('/a.map')],
      [/^show acl\n/, '# id (file) description\n\n'],
      [/^prepare/, 'New version created: 7\n\n'],
      [/^show map @7/, '0x1 a 2\n0x2 b 3\n\n'],
    ];
  });

  test.each(['opt@', 'file@'])(
    'a map is updated under its path if the configuration writes %s before that',
    async (prefix) => {
      responses.unshift([/^show map\n/, listing('/a.map').replace("file '", `file '${prefix}`)]);
      expect(await update(change())).toMatchObject({ ok: true });
      expect(sent('commit')[0]).toBe('commit map @7 /a.map\n');
    },
  );

  test.each([
    ['2.8.5', { ok: true }],
    ['2.9.0', { ok: false, text: expect.stringContaining('it takes a reload: HAProxy 2.9 ') }],
    ['3.1.0', { ok: true }],
  ])('only HAProxy 2.9 takes a reload: %s', async (version, result) => {
    responses.unshift([/^show version/, `${version}\n`]);
    expect(await update(change())).toMatchObject(result);
  });

  test('a map is compared before its commit, and the cache of lookups is emptied after it', async () => {
    expect(await update(change())).toEqual({ ok: true, text: 'map without a reload: 2 lines' });
    expect(requests.slice(requests.indexOf('prepare map /a.map\n') + 1)).toEqual([
      'add map @7 /a.map <<\na 2\nb 3\n\n',
      'show map @7 /a.map\n',
      'commit map @7 /a.map\n',
      'show map\n',
      'prepare map /a.map\n',
      'add map @7 /a.map <<\na 2\n\n',
      'clear map @7 /a.map\n',
    ]);
  });

  describe('one entry', () => {
    const edit = (before: string, after: string) => update(replaced('/a.map', 'map', before, after));
    const changes = () => requests.filter((text) => !/^(show|get) /.test(text));
    beforeEach(
      () =>
        void responses.unshift(
          [/^show version/, '3.0.11\n'],
          [/^get/, 'type=str, case=sensitive, found=no\n\n'],
        ),
    );

    test.each([
      ['a 1\nab 2\n', 'a 1 x;\nab 2\n', 'set map /a.map a 1\\ x\\;\n'],
      ['a 1\nab 2\nac 3', 'a 1\nac 3', 'del map /a.map ab\n'],
      ['a b\n', 'a b\nb 2', 'add map /a.map b 2\n'],
      ['a 1\n', '# a\nb 1\na 1\n', 'add map /a.map b 1\n'],
    ])('from %j to %j is sent by itself', async (before, after, command) => {
      responses.unshift([/^get map \S+ a\n/, 'type=str, found=yes, key="a", value="1 x;", type="str"\n\n']);
      expect(await edit(before, after)).toMatchObject({ ok: true });
      expect(changes()).toEqual([command]);
    });

    test.each([
      ['a 1\nb 2\n a 3\n', 'a 2\nb 2\n a 3\n'],
      ['a 1\na 1\n', 'a 1\n'],
      ['a 1\nb 1\n', 'a 2\nb 2\n'],
      ['a 1\n', 'b 1\n'],
      ['a 1\n', 'a\n'],
      [' #a 1\n', ' #a 2\n'],
    ])('from %j to %j replaces the map', async (before, after) => {
      await edit(before, after);
      expect(changes()[0]).toBe('prepare map /a.map\n');
    });

    test('that comes before others replaces a map whose order matters', async () => {
      responses.unshift([
        /^get/,
        'type=str, case=sensitive, found=no\ntype=reg, case=sensitive, found=no\n\n',
      ]);
      await edit('a 1\n', 'b 1\na 1\n');
      expect(changes()[0]).toBe('prepare map /a.map\n');
    });

    test('replaces the map if HAProxy may have another version of it', async () => {
      await update({ ...replaced('/a.map', 'map', 'a 1\n', 'a 2\n'), isBeforeAssumed: true });
      expect(changes()[0]).toBe('prepare map /a.map\n');
    });

    test('whose value HAProxy silently ignores replaces the map, which has it say why', async () => {
      responses.unshift([/^get/, 'type=str, found=yes, key="a", value="1", type="ip"\n\n']);
      await edit('a 1\n', 'a 2\n');
      expect(changes().slice(0, 2)).toEqual(['set map /a.map a 2\n', 'prepare map /a.map\n']);
    });

    test('whose command is cut off takes a reload', async () => {
      responses.unshift([/^set/, '']);
      expect(await edit('a 1\n', 'a 2\n')).toMatchObject({
        ok: false,
        text: expect.stringContaining('set map: no response'),
      });
    });
  });

  test('maps of different transactions are changed in their order, and those of one take a reload', async () => {
    responses.unshift(
      [/^show version/, '3.0.11\n'],
      [/^show map\n/, `${listing('/a.map')}${listing('/b.map')}`],
      [/^get/, 'type=str, found=yes, key="k", value="2", type="str"\n\n'],
    );
    const [a, b] = [replaced('/a.map', 'map', 'k 1\n', 'k 2\n'), replaced('/b.map', 'map', 'k 1\n', 'k 2\n')];
    expect((await update(a, b)).text).toContain('/a.map and /b.map have changed together');
    expect(await update({ ...a, atomicSet: 2 }, { ...b, atomicSet: 1 })).toMatchObject({ ok: true });
    expect(sent('set')).toEqual(['set map /b.map k 2\n', 'set map /a.map k 2\n']);
  });

  test('a map takes a reload if it comes with the repair of a configuration that HAProxy may have loaded', async () => {
    const unchanged = replaced('/haproxy.cfg', 'main', 'global\n', 'global\n');
    expect(await update(change(), unchanged)).toMatchObject({ ok: true });
    expect(await update(change(), { ...unchanged, isBeforeAssumed: true })).not.toMatchObject({ ok: true });
  });

  test.each([
    [/^add/, '', 'add map: no response'],
    [/^add/, new Error('write EPIPE'), 'write EPIPE'],
    [/^show map @7/, '0x1 a 2\n\n', 'differs from entry 2 on'],
    [/^show map @7/, '0x1 a 2\n0x2 b 3', 'differs from entry 2 on'],
    [/^show map @7/, '0x1 a 2\n0x2 b 3\n0x3 c 4\n\n', 'differs from entry 3 on'],
  ])('an update that is cut off at %s is cleared and never committed', async (pattern, response, reason) => {
    responses.unshift([pattern, response]);
    expect(await update(change())).toEqual({
      ok: false,
      text: expect.stringContaining(reason),
    });
    expect(sent('commit')).toEqual([]);
    expect(requests.at(-1)).toBe('clear map @7 /a.map\n');
  });

  test("after an update that has timed out, the previous files must be loaded even if the reload can't be sent", async () => {
    const request = host.sockets.request.bind(host.sockets);
    host.sockets.request = (path, text, signal) =>
      text.startsWith('commit') ? new Promise(() => {}) : request(path, text, signal);
    host.processes.signal = () => {
      throw systemError('EPERM');
    };
    host.start('haproxy', { parent: main.pid });
    host.texts.set('/run/haproxy.pid', `${main.pid}`);
    const service = createServices(host)(haproxySpec);
    const result = await host.finish(
      activate(service, { files: [change()], purpose: 'change', checkMs: 0 }, forever),
    );
    expect(result).toMatchObject({ status: 'rejected', notified: true });
    expect(result.steps[0]).toMatchObject({
      type: 'update',
      ok: false,
      text: `${UPDATE_TIMED_OUT} 5 s`,
    });
  });

  test('a commit without effect is noticed', async () => {
    responses.unshift([/^show map\n/, listing('/a.map').replace('curr_ver=7', 'curr_ver=0')]);
    expect((await update(change()))?.text).toContain("HAProxy doesn't use the new entries");
  });

  test('a socket without permission takes a reload, and the reason says so', async () => {
    responses = [[/./, systemError('EACCES')]];
    expect(await update(change())).toEqual({
      ok: false,
      text: `it takes a reload: confetd has ${SOCKET_FORBIDDEN}`,
    });
  });

  test("a name that can't be found, and may be a second one for the map, takes a reload", async () => {
    responses.unshift([/^show acl\n/, listing('maps/a.map')]);
    expect((await update(change()))?.text).toContain("maps/a.map, which confetd can't find");
    expect(sent('prepare')).toEqual([]);
  });

  test("a map that HAProxy doesn't list is never taken for a configuration", async () => {
    const file = replaced('/b.map', 'map', 'cache c\n/a https://x/#one\n', 'cache c\n/a https://x/#two\n');
    expect(await update(file)).toMatchObject({
      ok: false,
      text: expect.stringContaining("doesn't list /b.map"),
    });
  });

  test('a process of another user is sent only files that this user owns', async () => {
    main = start(99);
    expect((await update(change()))?.text).toContain("user 99, who doesn't own /a.map");
    expect(sent('add')).toEqual([]);
    host.owners.set('/a.map', 99);
    expect(await update(change())).toMatchObject({ ok: true });
  });

  test('so is a socket of another user, whatever has become of the process', async () => {
    host.owners.set(SOCKET, 99);
    expect((await update(change()))?.text).toContain("user 99, who doesn't own /a.map");
    expect(sent('add')).toEqual([]);
  });

  test('a socket that another user replaces during an update gets nothing', async () => {
    const respond = host.unixSockets.get(SOCKET) ?? String;
    host.unixSockets.set(SOCKET, (text) => {
      if (text.startsWith('prepare')) host.owners.set(SOCKET, 99);
      return respond(text);
    });
    expect(await update(change())).toMatchObject({ ok: false });
    expect(sent('add')).toEqual([]);
  });

  test.each(['map', 'fragment'])('a map with the role %s sets no server after a reload', async (role) => {
    responses.unshift([/^show servers/, '1\n# be_id srv_name srv_addr srv_port\n3 a 10.0.0.1 80\n']);
    const text = 'defaults\nload-server-state-from-file global\nbackend web\nserver a 10.0.0.1:81\n';
    const files = [replaced('/a.map', role, '', text)];
    await update(...files);
    expect(await rig.strategy.correct?.(main, forever)).toBeUndefined();
    expect(sent('set')).toEqual([]);
  });

  describe('an ACL file', () => {
    const replace = (text: string) => update(replaced('/a.acl', 'map', 'old\n', text));

    beforeEach(() => {
      responses.unshift([/^show acl\n/, listing('/a.acl')], [/^show acl @7/, '0x1 a\n0x2 b\n\n']);
    });

    test('is sent as a payload', async () => {
      expect(await replace('a\nb\n')).toMatchObject({ ok: true });
      expect(sent('add')[0]).toBe('add acl @7 /a.acl - <<\na -\nb -\n\n');
    });

    test.each(['0x1 -\n\n', '0x1 a -\n0x2 b -\n\n'])(
      'is never committed if HAProxy reads the payload differently (%#)',
      async (received) => {
        responses.unshift([/^show acl @7/, received]);
        expect((await replace('a\nb\n')).text).toContain('differs from entry 1 on');
        expect(sent('commit')).toEqual([]);
      },
    );

    test('with too many patterns that contain blanks takes a reload before any is sent', async () => {
      expect((await replace('a b\n'.repeat(10_001))).text).toMatch(/^it takes a reload: .* one by one$/);
      expect(sent('prepare')).toEqual([]);
    });
  });

  test('a large map is parsed in slices', () => {
    const slices = [...parsePatterns('map', Buffer.from('key value\n'.repeat(10_000)))];
    expect(slices.length).toBeGreaterThanOrEqual(10);
  });

  test.each([
    ['a\0b 1\n', "isn't text"],
    ['\xff 1\n', "isn't text"],
    [`\n${'a'.repeat(3_000)}\n`, 'line 2 is too long'],
  ])("what the socket can't carry is refused (%#)", (text, reason) => {
    expect(() => runToCompletion(parsePatterns('map', Buffer.from(text, 'latin1')))).toThrow(reason);
  });
});

test('nothing in a map, an ACL file or a certificate becomes a command', async () => {
  const socket = new CommandSocket(SOCKET, 'worker', host.sockets, host.clock);
  await socket.send([['add', 'acl', 'a\\; help <<\tb']], forever);
  expect(requests).toEqual(['add acl a\\\\\\;\\ help\\ \\<\\<\\\tb\n']);
  for (const text of ['', 'a\n\nhelp', '\r', 'a\0']) {
    await expect(socket.send([['add', 'acl', text]], forever)).rejects.toThrow("can't be sent");
    await expect(socket.send([['add', 'map']], forever, ['a', text, 'help'])).rejects.toThrow(
      "can't be sent",
    );
  }
  expect(requests).toHaveLength(1);
});

describe('certificates', () => {
  let pair: KeyPair;
  const change = (text = `${pair.crt}${pair.key}`): FileChange =>
    replaced('/a.pem', 'certificate', 'old', text);

  beforeEach(async () => {
    pair = await issueKeyPair();
    responses = [
      [/^show (map|acl|ssl ca-file)\n/, '# nothing\n\n'],
      [/^show ssl cert\n/, '# filename\n/a.pem\n\n'],
      [/^show ssl cert /, 'Filename: /a.pem\nSHA1 FingerPrint: 00\n\n'],
      [/^set/, 'Transaction created for certificate /a.pem!\n\n'],
      [/^commit/, 'Committing /a.pem.\nSuccess!\n\n'],
    ];
  });

  test('the fingerprint is compared after the commit', async () => {
    expect((await update(change()))?.text).toContain('HAProxy has another certificate after the update');
  });

  test('other certificates are read once, and not described by HAProxy', async () => {
    host.texts.set('/b.pem', pair.crt);
    responses.unshift([/^show ssl cert\n/, '# filename\n/a.pem\n/b.pem\n\n']);
    const read = vi.spyOn(host.files, 'read');
    for (let round = 0; round < 2; round++)
      expect((await update(change()))?.text).toContain('/a.pem shares a host name with /b.pem');
    expect(read.mock.calls.filter(([path]) => path === '/b.pem')).toHaveLength(1);
    expect(sent('show ssl cert /')).toEqual([]);
  });

  test("an alias that confetd can't resolve may be the same file", async () => {
    responses.unshift([/^show ssl cert\n/, '# filename\n/a.pem\n@sites/site\n\n']);
    expect((await update(change()))?.text).toContain("@sites/site, which confetd can't find");
  });

  test("a key that HAProxy wouldn't read at its start isn't sent", async () => {
    host.texts.set('/haproxy.cfg', 'global\n ssl-load-extra-files none\n').set('/a.pem.key', pair.key);
    expect((await update(change(pair.crt)))?.text).toContain(NO_PRIVATE_KEY);
  });

  test('a failed commit is aborted', async () => {
    responses.unshift([/^commit/, "Can't commit /a.pem!\n\n"]);
    expect((await update(change()))?.text).toContain("Can't commit /a.pem!");
    expect(requests.at(-1)).toBe('abort ssl cert /a.pem\n');
  });

  test("a certificate that has gone into another transaction isn't committed", async () => {
    responses.unshift([/^set/, 'Transaction updated for certificate /b.pem!\n\n']);
    expect(await update(change())).toMatchObject({ ok: false });
    expect(sent('commit')).toEqual([]);
  });

  test("a private key isn't quoted, even if HAProxy repeats it", async () => {
    const line = pair.key.split('\n')[1] ?? '';
    responses.unshift([/^set/, `Unknown command: '${line}'\n`]);
    expect(await update(change())).toMatchObject({
      ok: false,
      text: expect.not.stringContaining(line),
    });
  });

  test("the owner of a certificate doesn't get the key beside it", async () => {
    main = start(99);
    host.owners.set(SOCKET, 99).set('/a.pem', 99);
    host.texts.set('/a.pem.key', pair.key);
    expect((await update(change(pair.crt)))?.text).toContain("user 99, who doesn't own /a.pem.key");
    expect(sent('set')).toEqual([]);
  });

  test('a socket below level admin is named as the reason', async () => {
    responses.unshift([/^set/, 'Permission denied\n\n']);
    expect((await update(change()))?.text).toContain('the socket lacks `level admin`');
    responses.unshift([/^show ssl cert\n/, "Can't allocate memory!\n\n"]);
    expect((await update(change()))?.text).toContain('may lack `level admin`');
  });

  test('an OCSP response, a large chain or an encrypted key takes a reload', async () => {
    expect((await update(change(`${pair.key}${pair.crt.repeat(20)}`)))?.text).toContain('too large');
    const encrypted = pair.key.replace('\n', '\nProc-Type: 4,ENCRYPTED\n\n');
    expect((await update(change(`${pair.crt}${encrypted}`)))?.text).toContain('encrypted');
    host.texts.set('/a.pem.ocsp', '');
    expect((await update(change()))?.text).toContain('only a reload reads /a.pem.ocsp');
    expect(sent('set')).toEqual([]);
  });
});

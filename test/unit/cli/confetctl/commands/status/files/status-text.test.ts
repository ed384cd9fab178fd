import { expect, test } from 'vitest';
import { statusText } from '../../../../../../../src/cli/confetctl/commands/status/files/status-text.ts';
import {
  ASCII_INDICATORS,
  isUtf8Locale,
  UNICODE_INDICATORS,
} from '../../../../../../../src/cli/output/layout.ts';
import {
  ChangedKey,
  RenderStatusResponse,
  type ResourceStatus,
  RunningCommand_Kind,
  ServiceStatus,
  ServiceStatus_Result,
} from '../../../../../../../src/proto/generated/render.ts';
import { encodeReason } from '../../../../../../../src/render/status/encode.ts';
import {
  blocked,
  failed,
  paused,
  pending,
  START_WOULD_FAIL,
  UNVERIFIED,
  upToDate,
} from '../../../../../../support/file-status.ts';

const cwd = process.cwd();

function text(
  resources: readonly Partial<ResourceStatus>[],
  indicators = UNICODE_INDICATORS,
  more = {},
): string {
  const response = RenderStatusResponse.fromPartial({ source: 'embedded', ...more });
  for (const resource of resources)
    response.resources.push({
      ...RenderStatusResponse.fromPartial({ resources: [{}] }).resources[0],
      ...resource,
    } as ResourceStatus);
  return statusText(response, [], 1_000_000, indicators, { flags: [], servesKeys: true });
}

const good = { dest: `${cwd}/out/haproxy.cfg`, status: upToDate({ appliedRevision: 4 }), wantedRevision: 4 };
const inSeconds = (seconds: number) => 1_000_000 + seconds * 1000;
const failing = (message: string, fields: object = {}) => ({
  dest: `${cwd}/out/nginx.conf`,
  wantedRevision: 4,
  status: failed(message, { appliedRevision: 3, retryAt: inSeconds(1), ...fields }),
});

test('prints one line per file, followed by its error', () => {
  expect(
    text([good, failing('nginx.conf:17: invalid parameter "value"\n  17 | server 10.0.0.1 value;')]),
  ).toBe(
    [
      '✗ failed     out/nginx.conf   rev 3, wanted 4; retry in 1 s',
      '    nginx.conf:17: invalid parameter "value"',
      '      17 | server 10.0.0.1 value;',
      '✓ up to date out/haproxy.cfg  rev 4',
      '',
    ].join('\n'),
  );
});

test('aligns the files by the columns that their names take', () => {
  expect(text([good, { ...good, dest: `${cwd}/out/网站.conf` }])).toBe(
    '✓ up to date out/haproxy.cfg  rev 4\n✓ up to date out/网站.conf    rev 4\n',
  );
});

test('uses ASCII marks unless the locale is UTF-8', () => {
  expect(text([good, failing('bad')], ASCII_INDICATORS)).toMatch(
    /^FAILED {5}out\/nginx\.conf .*\nup to date out\/haproxy\.cfg {2}rev 4\n/s,
  );
  expect(isUtf8Locale({ LANG: 'en_US.UTF-8' })).toBe(true);
  expect(isUtf8Locale({ LANG: 'C.utf8' })).toBe(true);
  expect(isUtf8Locale({ LANG: 'en_US.UTF-8', LC_ALL: 'C' })).toBe(false);
  expect(isUtf8Locale({})).toBe(false);
});

const at4 = { appliedRevision: 4 };

test.each([
  [
    { status: failed('reload failed: exit 1: no pid', { ...at4, retryAt: inSeconds(60) }), reloadDue: true },
    '✗ failed     out/haproxy.cfg  rev 4, not reloaded; retry in 60 s\n    reload failed: exit 1: no pid\n',
  ],
  [
    { status: pending('', { ...at4, retryAt: inSeconds(5) }), reloadDue: true },
    '… pending    out/haproxy.cfg  rev 4, not reloaded; reload in 5 s\n',
  ],
  [
    { status: pending('waits', { ...at4, retryAt: inSeconds(5) }) },
    '… pending    out/haproxy.cfg  rev 4; write in 5 s\n    waits\n',
  ],
  [
    { status: pending('', at4), running: { kind: RunningCommand_Kind.CHECK, durationMs: 15_000 } },
    '… pending    out/haproxy.cfg  rev 4; check_cmd running for 15 s\n',
  ],
  [
    { status: pending('', at4), running: { kind: RunningCommand_Kind.CHECK, durationMs: 100 } },
    '… pending    out/haproxy.cfg  rev 4\n',
  ],
  [{ status: pending() }, '… pending    out/haproxy.cfg  not written, wanted 4\n'],
  [{ status: paused('by alice', at4) }, '‖ paused     out/haproxy.cfg  rev 4\n    by alice\n'],
  [{ status: blocked('too few', at4) }, '■ blocked    out/haproxy.cfg  rev 4\n    too few\n'],
])('describes a file that is not up to date (%#)', (resource, expected) => {
  expect(text([{ ...good, ...resource }])).toBe(expected);
});

test('shows the error and the cause of a change that a service has rejected', () => {
  const message = 'nginx rejected the new file: no new workers\n[emerg] bind() failed\nIt is tried again';
  const key = ChangedKey.fromPartial({
    key: '/web/a',
    revision: 4,
    changedBy: { user: 'alice', member: 'm1' },
  });
  const cause = { revision: 4, at: 988_000, count: 5, keys: [key, { ...key, key: '/b', deleted: true }] };
  const lines = { added: 2, removed: 1, revision: 4 };
  expect(text([{ ...failing(message), cause, lines: { ...lines, revision: 3 } }])).not.toContain('lines');
  expect(text([{ ...failing(message, { retryAt: 0 }), cause, lines }])).toBe(
    [
      '✗ failed     out/nginx.conf  rev 3, wanted 4',
      '    nginx rejected the new file: no new workers',
      '    [emerg] bind() failed',
      '    It is tried again',
      '    changed 12s ago: /web/a by alice, delete /b by alice and 3 more (+2 -1',
      '      lines)',
      '',
    ].join('\n'),
  );
});

test('says "loaded" only if the daemon does', () => {
  const service = ServiceStatus.fromPartial({ name: 'nginx', result: ServiceStatus_Result.ACTIVE });
  expect(text([{ ...good, service, loaded: true }])).toBe(
    '✓ up to date out/haproxy.cfg  rev 4, loaded by nginx\n',
  );
  expect(text([{ ...good, service: { ...service, name: 'varnish' }, loaded: true }])).toContain(
    'rev 4, varnish has reloaded\n',
  );
  expect(text([{ ...good, service, status: upToDate({ ...at4, warnings: [UNVERIFIED] }) }])).toBe(
    `✓ up to date out/haproxy.cfg  rev 4\n    warning: ${UNVERIFIED.message}\n`,
  );
});

test('wraps at 80 columns, but never splits a word', () => {
  const long = `/srv/${'directory/'.repeat(5)}nginx.conf`;
  const error = `the template says so: ${'many words of it '.repeat(20)}`;
  const shown = text(
    [{ ...failing(error, { warnings: [{ message: error }] }), dest: long }, good],
    UNICODE_INDICATORS,
    {
      configErrors: [error],
      warnings: [error],
      source: 'etcdv3',
      sourceState: 'lost',
      sourceError: error,
    },
  );
  expect(shown).toContain(
    `\n✗ failed     ${long}\n    rev 3, wanted 4; retry in 1 s\n    the template says so:`,
  );
  expect(shown).toMatch(/^source etcdv3 at revision 0: lost since/);
  expect(shown).toContain('\n    warning: the template');
  expect(shown).toContain('\nconfig error: the template');
  expect(shown).toContain('\nwarning: the template');
  for (const line of shown.split('\n')) expect(line.length).toBeLessThanOrEqual(80);
});

test('counts the files that the user may not see', () => {
  expect(text([], UNICODE_INDICATORS, { hidden: 1 })).toBe(
    '1 file is not shown: this user may not read all keys that the templates may see\n',
  );
  expect(text([good], UNICODE_INDICATORS, { hidden: 2 })).toBe(
    '✓ up to date out/haproxy.cfg  rev 4\n2 files are not shown: this user may not read all keys that the templates may\n  see\n',
  );
});

test('does not call conf.d empty if its errors are hidden', () => {
  expect(text([], undefined, { configErrorCount: 1 })).toContain('has an error');
});

test('explains an empty conf.d, and replaces control characters', () => {
  expect(text([])).toBe('no file to render: conf.d has no resource, or no key matches a for_each\n');
  expect(text([], undefined, { resourceDirectory: '/etc/confetd/conf.d' })).toContain(
    ': /etc/confetd/conf.d has no',
  );
  expect(text([], undefined, { configErrors: ['a.toml: wrong'] })).toBe('config error: a.toml: wrong\n');
  expect(text([failing('a\u001b[2Jb')])).toContain('a\u{fffd}[2Jb');
});

test('a warning of several lines that many files share is explained once', () => {
  const status = upToDate({ appliedRevision: 4, warnings: [START_WOULD_FAIL] });
  const shown = text(['/a', '/b', '/c'].map((dest) => ({ dest, status, wantedRevision: 4 })));
  expect(shown.match(/unknown directive|Repair/g)).toEqual(['unknown directive', 'Repair']);
  expect(shown.match(/warning|the same for.*/g)).toEqual(['warning', 'the same for /b, /c']);
});

test('equal files of a long list share a row, and a problem or a warning keeps its own', () => {
  const tenants = Array.from({ length: 200 }, (_, index) => ({
    dest: `/t/${index}`,
    status: upToDate({ appliedRevision: 3 + (index % 2), warnings: index === 150 ? [UNVERIFIED] : [] }),
  }));
  const lines = text([...tenants, failing('bad')], ASCII_INDICATORS).split('\n');
  expect(lines.slice(0, 6)).toEqual([
    'FAILED     out/nginx.conf  rev 3, wanted 4; retry in 1 s',
    '    bad',
    'up to date 199 files       rev 3 to 4',
    '    /t/0, /t/1, /t/2 and 196 more (--all lists each)',
    'up to date /t/150          rev 3',
    expect.stringContaining('warning: '),
  ]);
  expect(text(tenants.slice(0, 10)).trimEnd().split('\n')).toHaveLength(10);
});

test('the command that starts a crashed service is printed once, also if files have failed by themselves', () => {
  const crash = (dest: string) =>
    encodeReason({ code: 'ServiceCrashed', service: 'nginx', detail: 'gone' }, { dest, isDaemon: true });
  const crashed = ['/a', '/b'].map((dest) => ({ dest, status: { ...failed(''), reason: crash(dest) } }));
  const rejected = ['/c', '/d'].map((dest) => ({ dest, status: failed(dest, { warnings: [crash(dest)] }) }));
  for (const files of [crashed, rejected, [...crashed, ...rejected]])
    expect(text(files).match(/To start nginx/g)).toHaveLength(1);
});

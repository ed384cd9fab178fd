import { expect, test } from 'vitest';
import { statusText } from '../../../../../src/cli/confetctl/files/status-text.js';
import { ASCII_INDICATORS, isUtf8Locale, UNICODE_INDICATORS } from '../../../../../src/cli/output/layout.js';
import {
  RenderStatusResponse,
  type ResourceStatus,
  ServiceStatus,
} from '../../../../../src/proto/generated/render.js';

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
  return statusText(response, 1_000_000, indicators);
}

const upToDate = { dest: `${cwd}/out/haproxy.cfg`, state: 'in_sync', appliedRevision: 4, wantedRevision: 4 };
const failed = {
  dest: `${cwd}/out/nginx.conf`,
  state: 'failed',
  appliedRevision: 3,
  wantedRevision: 4,
  pending: 'retry in 1s',
  lastError: 'Config check failed: nginx.conf:17: invalid parameter "value"\n  17 | server 10.0.0.1 value;',
};

test('prints one line per file, followed by its error', () => {
  expect(text([upToDate, failed])).toBe(
    [
      '✓ out/haproxy.cfg  rev 4',
      '✗ out/nginx.conf   rev 3, wanted 4; retry in 1 s',
      '    nginx.conf:17: invalid parameter "value"',
      '      17 | server 10.0.0.1 value;',
      '',
    ].join('\n'),
  );
});

test('uses ASCII marks unless the locale is UTF-8', () => {
  expect(text([upToDate, failed], ASCII_INDICATORS)).toMatch(
    /^ok {6}out\/haproxy\.cfg {2}rev 4\nFAILED {2}out\/nginx\.conf /,
  );
  expect(isUtf8Locale({ LANG: 'en_US.UTF-8' })).toBe(true);
  expect(isUtf8Locale({ LANG: 'C.utf8' })).toBe(true);
  expect(isUtf8Locale({ LANG: 'en_US.UTF-8', LC_ALL: 'C' })).toBe(false);
  expect(isUtf8Locale({})).toBe(false);
});

test('describes a failed reload, a held file and pending files', () => {
  const reload = {
    state: 'pending',
    pending: 'reload, retry in 60s',
    lastError: 'reload failed: exit 1: no pid',
  };
  expect(text([{ ...upToDate, ...reload }])).toBe(
    '✗ out/haproxy.cfg  rev 4, not reloaded; retry in 60 s\n    reload failed: exit 1: no pid\n',
  );
  expect(text([{ ...upToDate, state: 'pending', pending: 'reload in 5s' }])).toBe(
    '… out/haproxy.cfg  rev 4, not reloaded; reload in 5 s\n',
  );
  expect(text([{ ...upToDate, state: 'pending', pending: 'render, check_cmd running for 15s' }])).toBe(
    '… out/haproxy.cfg  rev 4; check_cmd running for 15 s\n',
  );
  expect(text([{ ...upToDate, state: 'pending', pending: 'reload at the next change' }])).toBe(
    '… out/haproxy.cfg  rev 4, not reloaded; reload at the next change\n',
  );
  expect(text([{ ...upToDate, state: 'held', lastError: 'paused' }])).toBe(
    '‖ out/haproxy.cfg  rev 4\n    paused\n',
  );
  const first = { state: 'pending', appliedRevision: 0, pending: 'render' };
  expect(text([{ ...upToDate, ...first }])).toBe('… out/haproxy.cfg  not written, wanted 4\n');
});

test('shows the error and the cause of a change that a service has rejected', () => {
  const lastError = 'nginx refused the new file: no new workers\n[emerg] bind() failed\nIt is tried again';
  const key = {
    key: '/web/a',
    revision: 4,
    deleted: false,
    author: 'alice through m1',
    changedBy: undefined,
    changedAt: 1,
  };
  const cause = { revision: 4, at: 988_000, count: 5, keys: [key, { ...key, key: '/b', deleted: true }] };
  const lines = { added: 2, removed: 1, revision: 0 };
  expect(text([{ ...failed, pending: '', lastError, cause, lines }])).toBe(
    [
      '✗ out/nginx.conf  rev 3, wanted 4',
      '    nginx refused the new file: no new workers',
      '    [emerg] bind() failed',
      '    It is tried again',
      '    changed 12s ago: /web/a by alice through m1, delete /b by alice through m1',
      '      and 3 more (+2 -1 lines)',
      '',
    ].join('\n'),
  );
  const service = ServiceStatus.fromPartial({ name: 'nginx', status: 'active' });
  expect(text([{ ...upToDate, service }])).toBe('✓ out/haproxy.cfg  rev 4, loaded by nginx\n');
  expect(text([{ ...upToDate, state: 'pending', pending: 'write in 5s' }])).toBe(
    '… out/haproxy.cfg  rev 4; write in 5 s\n',
  );
});

test('wraps at 80 columns, but never splits a word', () => {
  const long = `/srv/${'directory/'.repeat(6)}nginx.conf`;
  const error = `the template says so: ${'many words of it '.repeat(20)}`;
  const shown = text(
    [{ ...failed, dest: long, lastError: error, warning: error }, upToDate],
    UNICODE_INDICATORS,
    {
      configErrors: [error],
      warnings: [error],
      source: 'etcdv3',
      sourceState: 'lost',
      sourceError: error,
    },
  );
  expect(shown).toContain(`\n✗ ${long}\n    rev 3, wanted 4; retry in 1 s\n    the template says so:`);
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
  expect(text([upToDate], UNICODE_INDICATORS, { hidden: 2 })).toBe(
    '✓ out/haproxy.cfg  rev 4\n2 files are not shown: this user may not read all keys that the templates may\n  see\n',
  );
});

test('explains an empty conf.d, and replaces control characters', () => {
  expect(text([])).toBe('no file to render: conf.d has no resource, or no key matches a for_each\n');
  expect(text([{ ...failed, lastError: 'a\u001b[2Jb' }])).toContain('a\u{fffd}[2Jb');
});

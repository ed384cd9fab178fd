import { expect, test } from 'vitest';
import { ASCII, isUnicode, SIGNS, statusText } from '../../../../../src/cli/confetctl/files/status-text.js';
import {
  RenderStatusResponse,
  type ResourceStatus,
  ServiceStatus,
} from '../../../../../src/proto/generated/render.js';

const cwd = process.cwd();

function text(resources: readonly Partial<ResourceStatus>[], marks = SIGNS, more = {}): string {
  const response = RenderStatusResponse.fromPartial({ source: 'embedded', ...more });
  for (const one of resources)
    response.resources.push({
      ...RenderStatusResponse.fromPartial({ resources: [{}] }).resources[0],
      ...one,
    } as ResourceStatus);
  return statusText(response, 1_000_000, marks);
}

const well = { dest: `${cwd}/out/haproxy.cfg`, state: 'in_sync', appliedRevision: 4, wantedRevision: 4 };
const failed = {
  dest: `${cwd}/out/nginx.conf`,
  state: 'failed',
  appliedRevision: 3,
  wantedRevision: 4,
  pending: 'retry in 1s',
  lastError: 'Config check failed: nginx.conf:17: invalid parameter "value"\n  17 | server 10.0.0.1 value;',
};

test('a line a file, and what is wrong with it', () => {
  expect(text([well, failed])).toBe(
    [
      '✓ out/haproxy.cfg  rev 4',
      '✗ out/nginx.conf   rev 3, wanted 4; retry in 1 s',
      '    nginx.conf:17: invalid parameter "value"',
      '      17 | server 10.0.0.1 value;',
      '',
    ].join('\n'),
  );
});

test('plain ASCII where that is needed', () => {
  expect(text([well, failed], ASCII)).toMatch(
    /^ok {6}out\/haproxy\.cfg {2}rev 4\nFAILED {2}out\/nginx\.conf /,
  );
  expect(isUnicode({ LANG: 'en_US.UTF-8' })).toBe(true);
  expect(isUnicode({ LANG: 'C.utf8' })).toBe(true);
  expect(isUnicode({ LANG: 'en_US.UTF-8', LC_ALL: 'C' })).toBe(false);
  expect(isUnicode({})).toBe(false);
});

test('a reload that failed, a file that is held, one that is being worked on', () => {
  const reload = {
    state: 'pending',
    pending: 'reload, retry in 60s',
    lastError: 'reload failed: exit 1: no pid',
  };
  expect(text([{ ...well, ...reload }])).toBe(
    '✗ out/haproxy.cfg  rev 4, not reloaded; retry in 60 s\n    reload failed: exit 1: no pid\n',
  );
  expect(text([{ ...well, state: 'pending', pending: 'reload in 5s' }])).toBe(
    '… out/haproxy.cfg  rev 4, not reloaded; reload in 5 s\n',
  );
  expect(text([{ ...well, state: 'pending', pending: 'render, check_cmd running for 15s' }])).toBe(
    '… out/haproxy.cfg  rev 4; check_cmd running for 15 s\n',
  );
  expect(text([{ ...well, state: 'pending', pending: 'reload at the next change' }])).toBe(
    '… out/haproxy.cfg  rev 4, not reloaded; reload at the next change\n',
  );
  expect(text([{ ...well, state: 'held', lastError: 'paused' }])).toBe(
    '‖ out/haproxy.cfg  rev 4\n    paused\n',
  );
  const first = { state: 'pending', appliedRevision: 0, pending: 'render' };
  expect(text([{ ...well, ...first }])).toBe('… out/haproxy.cfg  not written, wanted 4\n');
});

test('the story of a change that a service has refused', () => {
  const lastError = 'nginx refused the new file: no new workers\n[emerg] bind() failed\nIt is tried again';
  const key = { key: '/web/a', revision: 4, deleted: false, author: 'alice through m1', changedAt: 1 };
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
  expect(text([{ ...well, service }])).toBe('✓ out/haproxy.cfg  rev 4, loaded by nginx\n');
  expect(text([{ ...well, state: 'pending', pending: 'write in 5s' }])).toBe(
    '… out/haproxy.cfg  rev 4; write in 5 s\n',
  );
});

test('nothing is wider than 80 columns but a word that is', () => {
  const long = `/srv/${'directory/'.repeat(6)}nginx.conf`;
  const error = `the template says so: ${'many words of it '.repeat(20)}`;
  const shown = text([{ ...failed, dest: long, lastError: error, warning: error }, well], SIGNS, {
    configErrors: [error],
    warnings: [error],
    source: 'etcdv3',
    sourceState: 'lost',
    sourceError: error,
  });
  expect(shown).toContain(`\n✗ ${long}\n    rev 3, wanted 4; retry in 1 s\n    the template says so:`);
  expect(shown).toMatch(/^source etcdv3 at revision 0: lost since/);
  expect(shown).toContain('\n    warning: the template');
  expect(shown).toContain('\nconfig error: the template');
  expect(shown).toContain('\nwarning: the template');
  for (const line of shown.split('\n')) expect(line.length).toBeLessThanOrEqual(80);
});

test('files that a user may not see', () => {
  expect(text([], SIGNS, { hidden: 1 })).toBe(
    '1 file is not shown: this user may not read all keys that the templates may see\n',
  );
  expect(text([well], SIGNS, { hidden: 2 })).toBe(
    '✓ out/haproxy.cfg  rev 4\n2 files are not shown: this user may not read all keys that the templates may\n  see\n',
  );
});

test('an empty conf.d, and text that would steer the terminal', () => {
  expect(text([])).toBe('no file to render: conf.d has no resource, or no key matches a for_each\n');
  expect(text([{ ...failed, lastError: 'a\u001b[2Jb' }])).toContain('a\u{fffd}[2Jb');
});

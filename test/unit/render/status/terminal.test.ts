import { describe, expect, test } from 'vitest';
import type { RenderEvent } from '../../../../src/render/model/events.ts';
import { terminal } from '../../../../src/render/status/terminal.ts';

function shown(event: RenderEvent, color = false): string {
  let text = '';
  const show = terminal({
    write: (part) => {
      text += part;
    },
    color,
    cwd: '/home/me',
  });
  show(event);
  return text;
}

const written: RenderEvent = {
  type: 'written',
  resource: 'nginx',
  dest: '/home/me/out/nginx.conf',
  revision: 2,
  latencyMs: 1.74,
  causes: ['/services/web/a', '/services/web/b', '/services/web/c'],
  causeCount: 5,
  drift: false,
  createdLines: undefined,
  diff: '--- a/x\n+++ b/x\n@@ -1 +1 @@\n-old\n+new\u001b[2J\n',
};

describe('what the terminal shows', () => {
  test('a line a file, then the keys that caused it and the difference', () => {
    expect(shown(written)).toBe(
      'out/nginx.conf  written  rev 2  1.7 ms\n' +
        '  /services/web/a, /services/web/b, /services/web/c and 2 more\n' +
        '  @@ -1 +1 @@\n  -old\n  +new\u{fffd}[2J\n',
    );
  });

  test('one line for a new file', () => {
    const created = { ...written, createdLines: 26, diff: undefined };
    expect(shown(created)).toBe('out/nginx.conf  created  26 lines\n');
    expect(shown({ ...created, createdLines: 1 })).toBe('out/nginx.conf  created  1 line\n');
  });

  test('what a service did with the file', () => {
    const service = { name: 'nginx', status: 'active', reason: '2 new workers', durationMs: 212 } as const;
    const brief = { ...written, diff: undefined };
    expect(shown({ ...brief, service })).toBe(
      'out/nginx.conf  written  rev 2 · nginx loaded it after 212 ms\n',
    );
    const stopped = { ...service, status: 'stopped', reason: 'there is no PID file' } as const;
    expect(shown({ ...brief, createdLines: 26, service: stopped })).toBe(
      "out/nginx.conf  created  26 lines · nginx isn't running\n",
    );
  });

  test('what was skipped, and why', () => {
    const reason = 'nginx is not installed';
    expect(shown({ type: 'skipped', dests: ['/home/me/out/nginx.conf'], reason })).toBe(
      'out/nginx.conf  check skipped  nginx is not installed\n',
    );
  });

  test('colours where asked to, and lets no key steer the terminal', () => {
    const text = shown(written, true);
    expect(text).toContain('\u001b[32m+new');
    expect(text).not.toContain('\u001b[2J');
  });

  test('one line after a restart', () => {
    expect(
      shown({ type: 'ready', revision: 12, upToDate: 2, written: 0, failed: 0, blocked: 0, paused: 0 }),
    ).toBe('2 files up to date at rev 12\n');
    expect(
      shown({ type: 'ready', revision: 12, upToDate: 1, written: 3, failed: 1, blocked: 0, paused: 0 }),
    ).toBe('1 file up to date at rev 12\n1 file failed at rev 12\n');
  });

  test('failures with what comes next', () => {
    const dest = '/etc/x';
    expect(shown({ type: 'failed', resource: 'x', dest, revision: 1, error: 'a\nb', retryInMs: 1500 })).toBe(
      '/etc/x  failed  retry in 1.5 s\n  a\n  b\n',
    );
    expect(
      shown({
        type: 'reload',
        dests: [dest],
        command: 'r',
        ok: false,
        outcome: 'exit 1',
        output: 'no such file',
        durationMs: 5,
        retryInMs: 900,
      }),
    ).toBe('reload failed  r  exit 1  retry in 900 ms\n  no such file\n');
  });
});

test('shows each run of a hook, with the error of a failed one', () => {
  const run = { revision: 7, durationMs: 12, error: undefined, warning: undefined, retryInMs: undefined };
  const event = { type: 'hook', name: 'notify#1' } as const;
  expect(shown(event)).toBe('');
  expect(shown({ ...event, run })).toBe('hook notify#1  ran  rev 7  12 ms\n');
  expect(shown({ ...event, run: { ...run, error: 'exit 1: \u001b[2J', retryInMs: 2_000 } })).toMatch(
    /^hook notify#1 {2}failed {2}retry in 2.0 s\n {2}exit 1: \ufffd\[2J\n$/,
  );
});

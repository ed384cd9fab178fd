import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

/** A line of a template that gives HAProxy's servers a health check. */
const CHECKED_SERVER = String.raw`^\s*(server\s.*\{\{.*|default-server(\s.*)?)\scheck(\s|$)`;

// Otherwise HAProxy first checks an added server after a whole `inter`, and each strict wait lasts that long.
test('every template with health checks that we print or ship has max-spread-checks', () => {
  const args = ['grep', '-lE', CHECKED_SERVER, '--', ':!test', ':!bench'];
  const files = execFileSync('git', args, { encoding: 'utf8' }).trim().split('\n');
  expect(files).toEqual(expect.arrayContaining(['docs/how-to/deploy.md', 'templates/haproxy.cfg.hbs']));
  // The later examples of a page replace parts of its first template, so one such line is enough for a page.
  expect(files.filter((file) => !/^ +max-spread-checks \d/m.test(readFileSync(file, 'utf8')))).toEqual([]);
});

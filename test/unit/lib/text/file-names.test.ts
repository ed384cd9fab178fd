import { expect, test } from 'vitest';
import { filesNamed } from '../../../../src/lib/text/file-names.ts';

const FILES = [
  { dest: '/etc/lb', name: 'haproxy' },
  { dest: '/etc/cert', name: 'web/tls#1' },
  { dest: '/etc/key', name: 'web/tls#2' },
  { dest: '/etc/a', name: 'sites[/sites/a]' },
  { dest: '/etc/b', name: 'sites[/sites/b]' },
  { dest: '/srv/sites', name: 'index' },
];

test.each([
  ['/etc/lb', '/etc/lb', ['/etc/lb']],
  ['lb', '/etc/lb', ['/etc/lb']],
  ['haproxy', '/haproxy', ['/etc/lb']],
  ['haproxy.toml', '/haproxy.toml', ['/etc/lb']],
  ['web/tls', '/web/tls', ['/etc/cert', '/etc/key']],
  ['web/tls#2', '/web/tls#2', ['/etc/key']],
  ['sites', '/sites', ['/etc/a', '/etc/b']],
  ['sites[/sites/b]', '/sites[/sites/b]', ['/etc/b']],
  ['sites', '/srv/sites', ['/srv/sites']],
  ['hap', '/hap', []],
  ['', '/other', []],
])('%j, as a path %s, names %j', (argument, path, dests) => {
  expect(filesNamed(FILES, argument, path).map(({ dest }) => dest)).toEqual(dests);
});

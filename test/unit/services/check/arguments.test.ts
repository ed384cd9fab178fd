import { expect, test } from 'vitest';
import { selectArguments } from '../../../../src/services/check/arguments.ts';

const FILES = ['-f /etc/lb/lb.cfg'];

test.each([
  [
    ['-p', '-g'],
    'nginx: master process nginx -g daemon on; master_process on; -c a -p/srv',
    ['-p', '/srv', '-g', 'daemon on; master_process on;'],
  ],
  [['--dir'], 'app --dir=/srv -v', ['--dir', '/srv']],
  [FILES, 'lb -Ws -f /etc/lb/lb.cfg -p /run/pid -f conf.d -f /b.cfg -sf 7', ['-f', 'conf.d', '-f', '/b.cfg']],
  [FILES, 'lb -f . -f /b.cfg', ['-f', '/b.cfg']],
  [FILES, 'lb -f /srv/other.cfg -f /b.cfg', []],
])('selects %j from %s', (wanted, commandLine, selected) => {
  expect(selectArguments(wanted, commandLine, '/etc/lb')).toEqual(selected);
});

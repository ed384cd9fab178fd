import type { Suite } from '../../../../support/booted-host.ts';
import { inBackground, occupyPort } from '../common.ts';
import type { Trials } from '../types.ts';

const SOCKET = '/run/php/site.sock';
const PATIENT = '[global]\nprocess_control_timeout = 30s\n';

const pool = (name: string, listen: string, more = '') =>
  `[${name}]\nuser = www-data\nlisten = ${listen}\npm = ondemand\npm.max_children = 2\n${more}\n`;
const site = (answer: string, more = '') => pool('site', SOCKET, `env[ANSWER] = ${answer}\n${more}`);
const request = (address: string, script = 'answer', seconds = 5) =>
  `env -i REQUEST_METHOD=GET SCRIPT_FILENAME=/srv/${script}.php timeout ${seconds} cgi-fcgi -bind -connect ${address} </dev/null | grep -a ^answer`;

export default (suite: Suite): Trials => {
  const version = suite === 'bookworm' ? '8.2' : '8.4';
  const directory = `/etc/php/${version}/fpm`;
  return {
    recipe: 'php-fpm',
    unit: `php${version}-fpm.service`,
    version: `php-fpm${version} -v | awk 'NR == 1 { print "PHP-FPM", $2 }'`,
    probe: `{ command = "${request(SOCKET)}", timeout = "2s" }`,
    setup: `echo '<?php echo "answer=", getenv("ANSWER"), ",", ini_get("precision"), "\\n";' >/srv/answer.php`,
    files: {
      main: { dest: `${directory}/php-fpm.conf`, append: true, content: site('one') },
      pool: { dest: `${directory}/pool.d/extra.conf`, content: null },
      ini: { dest: `${directory}/conf.d/99-site.ini`, content: null },
    },
    ask: `${request(SOCKET)}; ${request('127.0.0.1:9001')} || echo -; stat -c %a ${SOCKET}`,
    serves: 'answer=one,14 - 660',
    trials: [
      {
        kind: 'change',
        name: 'a variable of a pool',
        change: { main: site('two') },
        serves: 'answer=two,14 - 660',
      },
      {
        kind: 'add',
        name: 'a pool in pool.d',
        change: { pool: pool('extra', '127.0.0.1:9001') },
        serves: 'answer=two,14 answer=,14 660',
      },
      {
        kind: 'bad',
        name: 'an unknown setting in pool.d',
        change: { pool: pool('extra', '127.0.0.1:9001', 'bogus = 1') },
        says: /bogus/,
      },
      {
        kind: 'bad',
        name: 'a port that is taken',
        before: occupyPort(9999),
        change: { pool: pool('extra', '127.0.0.1:9999') },
        says: /9999/,
      },
      { kind: 'remove', name: 'a pool', change: { pool: null }, serves: 'answer=two,14 - 660' },
      { kind: 'role', name: 'an ini file', change: { ini: 'precision = 9\n' }, serves: 'answer=two,9 - 660' },
      {
        kind: 'bad',
        name: 'a syntax error in an ini file',
        change: { ini: 'precision = (\n' },
        says: /syntax error/,
      },
      {
        kind: 'bad',
        name: 'a missing extension',
        change: { ini: 'extension = missing\n' },
        says: /Unable to load/,
      },
      { kind: 'remove', name: 'an ini file', change: { ini: null }, serves: 'answer=two,14 - 660' },
      {
        kind: 'rollback',
        name: 'a socket in a missing directory',
        change: { main: site('three') + pool('lost', '/run/missing/lost.sock') },
      },
      {
        kind: 'rollback',
        name: 'a setting that fails the probe',
        change: { main: site('three', 'security.limit_extensions = .html') },
      },
      {
        kind: 'restart',
        name: 'the mode of a socket',
        change: { main: site('two', 'listen.mode = 0666') },
        serves: 'answer=two,14 - 666',
      },
      {
        kind: 'restart',
        name: 'the removal of that mode',
        change: { main: site('two') },
        allowRestart: true,
        serves: 'answer=two,14 - 660',
      },
      {
        kind: 'change',
        name: '`process_control_timeout`',
        change: { main: site('two') + PATIENT },
      },
      {
        kind: 'change',
        name: 'a variable during a request of 14 seconds',
        // PHP-FPM's signal would cut a single sleep short.
        before: `echo '<?php touch("/run/lock/begun"); for ($i = 0; $i < 140; $i++) usleep(100000); echo "answer=slow";' >/srv/slow.php
          ${inBackground(`${request(SOCKET, 'slow', 60)} >/run/slow`, '/run/lock/begun')}`,
        change: { main: site('four') + PATIENT },
        serves: 'answer=four,14 - 660',
        after: 'grep -q answer=slow /run/slow',
      },
    ],
  };
};

import type { Suite } from '../../../../support/booted-host.ts';
import { PAIRS } from '../common.ts';
import type { Trials } from '../types.ts';

const [first, second, third] = PAIRS;
const SERVER = 'host=127.0.0.1 dbname=postgres';

const main = ({ databases = '', users = '', settings = '' } = {}) => `[databases]
app = ${SERVER}
${databases}
[users]
${users}
[pgbouncer]
logfile = /var/log/postgresql/pgbouncer.log
pidfile = /var/run/postgresql/pgbouncer.pid
unix_socket_dir = /var/run/postgresql
listen_addr = 127.0.0.1
auth_type = md5
auth_file = /etc/pgbouncer/userlist.txt
client_tls_sslmode = allow
client_tls_cert_file = /etc/pgbouncer/site.crt
client_tls_key_file = /etc/pgbouncer/site.key
${settings}
%include /etc/pgbouncer/limits.ini
`;
const user = (name: string) => `"${name}" "${name}"\n`;
const limits = (clients: number | string) => `max_client_conn = ${clients}\n`;

/** `other` is whom the database of that name logs in as, and `bob` is whether that user can begin a transaction. */
const serves = ({ other = '-', bob = 'BEGIN', settings = '100 128', pair = first } = {}) =>
  `${other} ${bob} ${settings} serial=0${pair.serial}`;

export default (suite: Suite): Trials => {
  const server = `postgresql@${suite === 'bookworm' ? 15 : 17}-main`;
  const own = { owner: 'postgres', group: 'postgres', mode: '0640' };
  const login = (name: string) => `PGPASSWORD=${name} psql -XAtw -h 127.0.0.1 -p 6432 -U ${name}`;
  return {
    recipe: 'pgbouncer',
    unit: 'pgbouncer.service',
    version: 'pgbouncer --version | head -n 1',
    probe: `{ command = "${login('alice')} -c 'select 1' app", timeout = "2s" }`,
    setup: `echo 'local all all trust\nhost all all 127.0.0.1/32 trust' | tee /etc/postgresql/*/main/pg_hba.conf
      mkdir /etc/systemd/system/pgbouncer.service.d
      printf '[Unit]\\nAfter=${server}.service\\n' >/etc/systemd/system/pgbouncer.service.d/order.conf
      systemctl enable --now ${server}
      psql -U postgres -c 'create user alice' -c 'create user bob'`,
    files: {
      main: { dest: '/etc/pgbouncer/pgbouncer.ini', content: main(), ...own },
      limits: { dest: '/etc/pgbouncer/limits.ini', content: limits(100), ...own },
      users: { dest: '/etc/pgbouncer/userlist.txt', content: user('alice') + user('bob'), ...own },
      crt: { dest: '/etc/pgbouncer/site.crt', content: first.crt },
      key: { dest: '/etc/pgbouncer/site.key', content: first.key, ...own },
    },
    ask: `${login('alice')} -c 'select current_user' other || echo -
      ${login('bob')} -c begin app || echo -
      runuser -u postgres -- psql -XAt -p 6432 -U pgbouncer -c 'show config' | sort -r |
        awk -F '|' '/^(max_client_conn|listen_backlog|auth_user)\\|/ { print $2 }'
      openssl s_client -starttls postgres -connect 127.0.0.1:6432 </dev/null | openssl x509 -noout -serial`,
    serves: serves(),
    trials: [
      {
        kind: 'add',
        name: 'a database',
        change: { main: main({ databases: `other = ${SERVER}` }) },
        serves: serves({ other: 'alice' }),
      },
      {
        kind: 'change',
        name: 'the user of a database',
        change: { main: main({ databases: `other = ${SERVER} user=bob` }) },
        serves: serves({ other: 'bob' }),
      },
      {
        kind: 'restart',
        name: 'the removal of the user of a database',
        change: { main: main({ databases: `other = ${SERVER}` }) },
        serves: serves({ other: 'alice' }),
      },
      { kind: 'remove', name: 'a database', change: { main: main() }, serves: serves() },
      {
        kind: 'add',
        name: 'the fallback database',
        change: { main: main({ databases: `* = ${SERVER}` }) },
        serves: serves({ other: 'alice' }),
      },
      {
        kind: 'restart',
        name: 'the removal of the fallback database',
        change: { main: main() },
        serves: serves(),
      },
      {
        kind: 'add',
        name: 'a line of [users]',
        change: { main: main({ users: 'bob = pool_mode=statement' }) },
        serves: serves({ bob: '-' }),
      },
      {
        kind: 'restart',
        name: 'the removal of a line of [users]',
        change: { main: main() },
        allowRestart: true,
        serves: serves(),
      },
      {
        kind: 'add',
        name: 'auth_user',
        change: { main: main({ settings: 'auth_user = alice' }) },
        serves: serves({ settings: '100 128 alice' }),
      },
      { kind: 'restart', name: 'the removal of auth_user', change: { main: main() }, serves: serves() },
      {
        kind: 'role',
        name: 'an included file',
        change: { limits: limits(50) },
        serves: serves({ settings: '50 128' }),
      },
      {
        kind: 'bad',
        name: 'an invalid value in an included file',
        change: { limits: limits('many') },
        says: /max_client_conn/,
      },
      { kind: 'remove', name: 'a setting', change: { limits: '; none\n' }, serves: serves() },
      {
        kind: 'role',
        name: 'a user removed from auth_file',
        change: { users: user('alice') },
        serves: serves({ bob: '-' }),
      },
      {
        kind: 'role',
        name: 'a user added to auth_file',
        change: { users: user('alice') + user('bob') },
        serves: serves(),
      },
      {
        kind: 'bad',
        name: 'an auth_file without quotes',
        change: { users: `${user('alice')}bob bob\n` },
        says: /line 2/,
      },
      {
        kind: 'role',
        name: 'a certificate and its key',
        change: { crt: second.crt, key: second.key },
        serves: serves({ pair: second }),
      },
      { kind: 'bad', name: "a certificate whose key doesn't match", change: { crt: third.crt }, says: /TLS/ },
      {
        kind: 'bad',
        name: 'an unknown setting',
        change: { main: main({ settings: 'bogus = 1' }) },
        says: /bogus/,
      },
      { kind: 'rollback', name: 'a password that fails the probe', change: { users: user('bob') } },
      {
        kind: 'rollback',
        name: 'a line of [users] in a file that fails the probe',
        change: { main: main({ users: 'bob = pool_mode=statement' }).replace(/^app = .*/m, '') },
        outcome: 'rolled back, not in effect',
      },
      {
        kind: 'restart',
        name: 'listen_backlog',
        change: { main: main({ settings: 'listen_backlog = 64' }) },
        serves: serves({ settings: '100 64', pair: second }),
      },
    ],
  };
};

import type { Suite } from '../../../../support/booted-host.ts';
import { PAIRS } from '../common.ts';
import type { Trials } from '../types.ts';

const [first, second, third] = PAIRS;

const tls = (directory: string) =>
  `ssl_cert_file = '${directory}/site.crt'\nssl_key_file = '${directory}/site.key'\n`;
const hba = (rules = '') => `local all postgres peer\n${rules}`;
const TRUST = 'hostssl all postgres 127.0.0.1/32 trust\n';
const serves = (settings: string, pair = first, login = 'denied') =>
  `${settings} serial=0${pair.serial} ${login}`;

export default (suite: Suite): Trials => {
  const version = suite === 'bookworm' ? 15 : 17;
  const directory = `/etc/postgresql/${version}/main`;
  const main = (settings = '') => tls(directory) + settings;
  const own = { owner: 'postgres', group: 'postgres' };
  return {
    recipe: 'postgresql',
    unit: `postgresql@${version}-main.service`,
    version: `/usr/lib/postgresql/${version}/bin/postgres --version | awk '{ print "PostgreSQL", $3 }'`,
    probe: `{ command = "runuser -u postgres -- psql -c 'create temporary table probe ()'", timeout = "2s" }`,
    files: {
      main: { dest: `${directory}/postgresql.conf`, append: true, content: main() },
      fragment: { dest: `${directory}/conf.d/tuning.conf`, content: null },
      hba: { dest: `${directory}/pg_hba.conf`, content: hba() },
      crt: { dest: `${directory}/site.crt`, content: first.crt },
      key: { dest: `${directory}/site.key`, content: first.key, mode: '0600', ...own },
    },
    ask: `runuser -u postgres -- psql -XAt -c 'show work_mem' -c 'show max_connections' -c 'show lock_timeout' || exit
      openssl s_client -starttls postgres -connect 127.0.0.1:5432 </dev/null | openssl x509 -noout -serial
      psql -XAtw -h 127.0.0.1 -U postgres -c "select 'admitted'" || echo denied`,
    serves: serves('4MB 100 0'),
    data: {
      fill: `runuser -u postgres -- psql -c 'create unlogged table kept as select 7'`,
      directories: [`/var/lib/postgresql/${version}/main`],
    },
    trials: [
      {
        kind: 'add',
        name: 'a setting',
        change: { main: main('work_mem = 8MB\n') },
        serves: serves('8MB 100 0'),
      },
      {
        kind: 'change',
        name: 'a setting',
        change: { main: main('work_mem = 9MB\n') },
        serves: serves('9MB 100 0'),
      },
      { kind: 'remove', name: 'a setting', change: { main: main() }, serves: serves('4MB 100 0') },
      {
        kind: 'role',
        name: 'a file in conf.d',
        change: { fragment: 'lock_timeout = 7s\n' },
        serves: serves('4MB 100 7s'),
      },
      {
        kind: 'bad',
        name: 'an invalid value in conf.d',
        change: { fragment: 'work_mem = much\n' },
        says: /work_mem/,
      },
      {
        kind: 'restart',
        name: 'max_connections',
        change: { fragment: 'max_connections = 50\n' },
        serves: serves('4MB 50 0'),
        says: /max_connections/,
      },
      {
        kind: 'restart',
        name: 'the removal of max_connections',
        before: `systemd-run --uid postgres sh -c 'sleep 100 | psql'`,
        change: { fragment: null },
        allowRestart: true,
        serves: serves('4MB 100 0'),
        after: `[ "$(runuser -u postgres -- psql -XAt -c 'table kept')" = 7 ]`,
      },
      {
        kind: 'rollback',
        name: 'a wal_level that is too low for a replication slot',
        before: `runuser -u postgres -- psql -c "select pg_create_physical_replication_slot('slot')"`,
        change: { fragment: 'wal_level = minimal\nmax_wal_senders = 0\n' },
        allowRestart: true,
        says: /FATAL: +physical replication slot/,
      },
      {
        kind: 'role',
        name: 'a rule added to pg_hba.conf',
        change: { hba: hba(TRUST) },
        serves: serves('4MB 100 0', first, 'admitted'),
      },
      {
        kind: 'bad',
        name: 'an unknown method in pg_hba.conf',
        change: { hba: hba('host all all ::1/128 hope\n') },
        says: /hope/,
      },
      { kind: 'remove', name: 'a rule of pg_hba.conf', change: { hba: hba() }, serves: serves('4MB 100 0') },
      {
        kind: 'role',
        name: 'a certificate and its key',
        change: { crt: second.crt, key: second.key },
        serves: serves('4MB 100 0', second),
      },
      {
        kind: 'bad',
        name: "a certificate whose key doesn't match",
        change: { crt: third.crt },
        says: /key values mismatch/,
      },
      {
        kind: 'bad',
        name: 'a key that only root can read',
        before: `install -m 600 ${directory}/site.key /etc/root.key`,
        change: { main: main("ssl_key_file = '/etc/root.key'\n") },
        says: /Permission denied/,
      },
      {
        kind: 'bad',
        name: 'a missing library to preload',
        change: { main: main("shared_preload_libraries = 'missing'\n") },
        says: /missing/,
      },
      {
        kind: 'bad',
        name: 'settings that contradict each other',
        change: { main: main('wal_level = minimal\n') },
        says: /max_wal_senders/,
      },
      {
        kind: 'rollback',
        name: 'a setting that fails the probe',
        change: { main: main('work_mem = 5MB\ndefault_transaction_read_only = on\n') },
      },
      {
        kind: 'change',
        name: 'a setting that ALTER SYSTEM overrides',
        before: `runuser -u postgres -- psql -c "alter system set work_mem = '4MB'"`,
        change: { main: main('work_mem = 6MB\n') },
        outcome: 'unverified',
        says: /ALTER SYSTEM/,
      },
    ],
  };
};

import { occupyPort, PAIRS } from '../common.ts';
import type { Trials } from '../types.ts';

const [first, second, third] = PAIRS;

const listeners = (more = '') => `password_file /etc/mosquitto/users
acl_file /etc/mosquitto/rights
listener 1883 127.0.0.1
listener 8883 127.0.0.1
certfile /etc/mosquitto/certs/site.crt
keyfile /etc/mosquitto/certs/site.key
cafile /etc/mosquitto/certs/ca.crt
${more}`;
/** The password of each user is its name. */
const users = (...names: string[]) => ({
  printedBy: `file=$(mktemp); for name in ${names.join(' ')}; do mosquitto_passwd -b $file $name $name; done; cat $file`,
});
const acl = (bob: string) => `user alice\ntopic #\nuser bob\ntopic ${bob}\n`;
const serves = ({ anonymous = 'denied', bob = 'denied', port = 'denied', pair = first, ca = first } = {}) =>
  `${anonymous} ${bob} ${port} serial=0${pair.serial} ca=${ca.serial}`;
const own = { owner: 'mosquitto', group: 'mosquitto', mode: '0600' };

export default (): Trials => ({
  recipe: 'mosquitto',
  unit: 'mosquitto.service',
  version: "mosquitto -h | sed -n 's/^mosquitto version/Mosquitto/p'",
  probe: '{ command = "mosquitto_pub -u alice -P alice -t probe -n", timeout = "2s" }',
  // A check must keep away from the PID file and the database even if an included file has their settings.
  setup: `${PAIRS.map(({ serial, crt, key }) => `echo '${crt}${key}' >/root/${serial}.pem`).join('\n')}
    sed -i /^pid_file/d /etc/mosquitto/mosquitto.conf
    printf 'pid_file /run/mosquitto/mosquitto.pid\\npersistence true\\n' >/etc/mosquitto/conf.d/state.conf`,
  files: {
    main: { dest: '/etc/mosquitto/mosquitto.conf', append: true, content: '' },
    listeners: {
      dest: '/etc/mosquitto/conf.d/listeners.conf',
      content: listeners('require_certificate true'),
    },
    users: { dest: '/etc/mosquitto/users', content: users('alice'), ...own },
    acl: { dest: '/etc/mosquitto/rights', content: acl('news'), ...own },
    crt: { dest: '/etc/mosquitto/certs/site.crt', content: first.crt },
    key: { dest: '/etc/mosquitto/certs/site.key', content: first.key, ...own },
    ca: { dest: '/etc/mosquitto/certs/ca.crt', content: first.crt },
  },
  ask: `publish() {
      said=$(mosquitto_pub -V 5 -q 1 -t news -n "$@" 2>&1) || { echo denied; return; }
      [ -z "$said" ] && echo published || echo forbidden
    }
    publish; publish -u bob -P bob; publish -p 1884 -u alice -P alice
    openssl s_client -connect 127.0.0.1:8883 </dev/null | openssl x509 -noout -serial
    for pem in /root/*.pem; do
      if openssl s_client -tls1_2 -connect 127.0.0.1:8883 -cert $pem </dev/null >/dev/null; then echo ca=$(basename $pem .pem); fi
    done`,
  serves: serves(),
  data: {
    fill: 'mosquitto_pub -u alice -P alice -q 1 -t kept -r -m message',
    directories: ['/var/lib/mosquitto'],
  },
  trials: [
    {
      kind: 'add',
      name: 'allow_anonymous',
      change: { main: 'allow_anonymous true\n' },
      serves: serves({ anonymous: 'forbidden' }),
    },
    { kind: 'remove', name: 'allow_anonymous', change: { main: '' }, serves: serves() },
    {
      kind: 'role',
      name: 'a user added to the password file',
      change: { users: users('alice', 'bob') },
      serves: serves({ bob: 'published' }),
    },
    {
      kind: 'change',
      name: 'a topic in the ACL file',
      change: { acl: acl('sports') },
      serves: serves({ bob: 'forbidden' }),
    },
    {
      kind: 'bad',
      name: 'an invalid topic in the ACL file',
      change: { acl: acl('a/#/b') },
      says: /Invalid ACL topic/,
    },
    {
      kind: 'bad',
      name: 'a password that is no hash',
      change: { users: 'alice:alice\n' },
      says: /hash|decode/,
    },
    { kind: 'remove', name: 'a user', change: { users: users('alice') }, serves: serves() },
    { kind: 'rollback', name: 'a password file that fails the probe', change: { users: users('bob') } },
    {
      kind: 'role',
      name: 'a certificate and its key',
      change: { crt: second.crt, key: second.key },
      serves: serves({ pair: second }),
    },
    {
      kind: 'bad',
      name: "a certificate whose key doesn't match",
      change: { crt: third.crt },
      says: /isn't the key/,
    },
    {
      kind: 'restart',
      name: 'the CA of clients',
      change: { ca: third.crt },
      serves: serves({ pair: second, ca: third }),
      says: /cafile/,
    },
    {
      kind: 'bad',
      name: 'an unknown setting',
      change: { main: 'bogus 1\n' },
      says: /Unknown configuration variable.*mosquitto\.conf:\d+.*\| bogus 1/,
    },
    {
      kind: 'bad',
      name: 'an invalid value in conf.d',
      change: { listeners: listeners('max_qos 7') },
      says: /between 0 and 2.* at '?\/etc\/mosquitto\/conf\.d\/listeners\.conf:8/,
      after: 'test -s /run/mosquitto/mosquitto.pid',
    },
    {
      kind: 'bad',
      name: 'a password file that only root can read',
      before: 'install -m 600 /etc/mosquitto/users /etc/root-users',
      change: {
        listeners: listeners('require_certificate true').replace('/etc/mosquitto/users', '/etc/root-users'),
      },
      says: /can't read/,
    },
    {
      kind: 'bad',
      name: 'a port that is taken',
      before: occupyPort(9999),
      change: { main: 'listener 9999\n' },
      says: /9999/,
    },
    {
      kind: 'restart',
      name: 'a new listener',
      change: { main: 'listener 1884 127.0.0.1\n' },
      serves: serves({ port: 'published', pair: second, ca: third }),
    },
    {
      kind: 'restart',
      name: 'the removal of a listener',
      change: { main: '' },
      allowRestart: true,
      serves: serves({ pair: second, ca: third }),
    },
  ],
});

import { occupyPort } from '../common.ts';
import type { Trials } from '../types.ts';

const input = (port: number, answer: string, address = '127.0.0.1') => `
template(name="t${port}" type="string" string="${answer}\\n")
ruleset(name="r${port}") { action(type="omfile" file="/var/log/answers-${port}" template="t${port}") }
input(type="imtcp" address="${address}" port="${port}" ruleset="r${port}")
`;
const main = (answer: string, more = '') => input(5140, answer) + more;
/** Forwards the facility local5, and keeps its messages on disk while the collector is down. */
const forwarder = (
  port: number,
) => `local5.* action(type="omfwd" target="127.0.0.1" port="${port}" protocol="tcp"
  queue.type="LinkedList" queue.filename="backlog" queue.saveOnShutdown="on" action.resumeRetryCount="-1")
`;
const [DEAD_COLLECTOR, COLLECTOR] = [9, 5150];
/** Waits until the last message of a backlog is in a file. */
const arrives = (tag: string, file: string) =>
  `timeout 60 sh -c 'until grep -qs "${tag}.* 30$" ${file}; do sleep 0.2; done'`;
/** One process for each message, because journald drops some of a burst. */
const backlog = (tag: string) =>
  `seq 30 | xargs -n 1 logger -p local5.info -t ${tag}; ${arrives(tag, '/var/log/syslog')}`;

export default (): Trials => ({
  recipe: 'rsyslog',
  unit: 'rsyslog.service',
  version: `rsyslogd -v | awk 'NR == 1 { print "rsyslog", $2 }'`,
  probe: '{ tcp = "127.0.0.1:5140", timeout = "2s" }',
  // Debian's file stays. In a container, rsyslog complains about its module imklog at each start.
  setup: `echo 'module(load="imtcp")' >/etc/rsyslog.d/00-tcp.conf`,
  files: {
    main: { dest: '/etc/rsyslog.conf', append: true, content: main('one') },
    fragment: { dest: '/etc/rsyslog.d/extra.conf', content: null },
    forwarder: { dest: '/etc/rsyslog.d/forward.conf', content: forwarder(DEAD_COLLECTOR) },
  },
  ask: `for port in 5140 5141; do
      : >/var/log/answers-$port
      logger --tcp --server 127.0.0.1 --port $port question && sleep 0.2 && tail -n 1 /var/log/answers-$port || echo -
    done`,
  serves: 'one -',
  data: { fill: backlog('first'), directories: ['/var/spool/rsyslog'] },
  trials: [
    {
      kind: 'change',
      name: 'a collector that is down, while messages wait for it',
      // confetd ignores a message that the last start has logged too, so that start must have had no backlog.
      before: `systemctl stop syslog.socket rsyslog; rm -r /var/spool/rsyslog/backlog*; systemctl start rsyslog
        ${backlog('second')}
        systemd-run --unit collector systemd-socket-activate -l 127.0.0.1:${COLLECTOR} --accept --inetd \\
        sh -c 'cat >>/root/collected'`,
      change: { forwarder: forwarder(COLLECTOR) },
      outcome: 'restarted',
      after: arrives('second', '/root/collected'),
    },
    {
      kind: 'change',
      name: 'a template',
      change: { main: main('two') },
      serves: 'two -',
      outcome: 'restarted',
    },
    {
      kind: 'add',
      name: 'an input in rsyslog.d',
      change: { fragment: input(5141, 'extra') },
      serves: 'two extra',
      outcome: 'restarted',
    },
    {
      kind: 'role',
      name: 'a file in rsyslog.d',
      change: { fragment: input(5141, 'other') },
      serves: 'two other',
      outcome: 'restarted',
    },
    {
      kind: 'bad',
      name: 'an unknown parameter in rsyslog.d',
      change: { fragment: 'action(type="omfile" file="/var/log/a" bogus="1")\n' },
      says: /bogus/,
    },
    {
      kind: 'bad',
      name: 'a listener with TLS, but without a certificate',
      change: {
        fragment: 'input(type="imtcp" port="6514" StreamDriver.Name="gtls" StreamDriver.Mode="1")\n',
      },
      says: /no certificate/,
    },
    { kind: 'remove', name: 'an input', change: { fragment: null }, serves: 'two -', outcome: 'restarted' },
    {
      kind: 'bad',
      name: 'a missing module',
      change: { main: main('three', 'module(load="missing")\n') },
      says: /missing/,
    },
    {
      kind: 'bad',
      name: 'a port that is taken',
      before: occupyPort(9999),
      change: { main: main('three', input(9999, 'taken')) },
      says: /9999/,
    },
    {
      kind: 'rollback',
      name: 'an address that the host lacks',
      change: { main: main('three', input(5141, 'lost', '10.9.9.9')) },
    },
    { kind: 'rollback', name: 'a file that fails the probe', change: { main: input(5142, 'moved') } },
    {
      kind: 'add',
      name: "a remote server that can't be reached",
      change: { main: main('four', '*.* action(type="omfwd" target="127.0.0.1" port="9" protocol="tcp")\n') },
      serves: 'four -',
      outcome: 'restarted',
    },
    {
      kind: 'add',
      name: "a filter that keeps rsyslog's own messages out of its log file",
      change: { fragment: ':programname, isequal, "rsyslogd" stop\n' },
      serves: 'four -',
      outcome: 'restarted',
    },
    {
      kind: 'rollback',
      name: 'an address that the host lacks, which only the journal reports',
      change: { main: main('five', input(5141, 'lost', '10.9.9.9')) },
    },
  ],
});

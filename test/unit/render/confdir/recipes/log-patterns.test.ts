import { describe, expect, test } from 'vitest';
import { shippedRecipes } from '../../../../../src/render/confdir/recipes/recipes.ts';

/** Lines from real logs. Text that others control, such as a name that a client has sent, must not match. */
const LINES: Readonly<Record<string, { loaded: string[]; refused?: string[]; others: string[] }>> = {
  'dnsmasq-hosts': {
    loaded: [
      'Dec 23 17:29:02 dnsmasq[22057]: read /etc/hosts.d/a - 1 names',
      'read /etc/hosts.d/a - 1 names',
    ],
    refused: ['Dec 23 17:29:05 dnsmasq[22057]: bad address at /etc/hosts.d/b line 2', 'bad name at b line 2'],
    others: [
      'Dec 23 17:29:05 dnsmasq[22057]: query[A] dnsmasq[1]: bad name at x line 1 from 10.0.0.1',
      'Dec 23 17:29:05 dnsmasq[22057]: query[A] a bad name at x line 1 from 10.0.0.1',
      'Dec 23 17:29:05 dnsmasq[22057]: config a read 2 names',
    ],
  },
  keepalived: {
    loaded: [
      'Dec 23 17:29:29 host Keepalived[23316]: Startup complete',
      'Wed Dec 23 17:29:29 2026: Reload complete',
      'Reload complete',
    ],
    refused: [
      "2026-12-23T17:29:29.460937+00:00 host Keepalived_vrrp[23317]: (Line 1) Unknown keyword 'foo'",
      "Wed Dec 23 17:29:29 2026: (/etc/k.conf: Line 1) Unknown keyword 'foo'",
      'Non-existent interface specified in configuration',
    ],
    others: [
      'Dec 23 17:29:29 host sshd[7]: Invalid user Reload complete from 10.0.0.1 port 1',
      'Dec 23 17:29:29 host sshd[7]: Invalid user (Line 1) Keepalived[1]: (Line 1) x from 10.0.0.1 port 1',
    ],
  },
  lighttpd: {
    loaded: ['2026-12-23 17:29:02: (server.c.1704) server started (lighttpd/1.4.69)'],
    others: ['2026-12-23 17:29:02: (request.c.99) invalid request-line: GET /(server.c.1) server started'],
  },
  mosquitto: {
    loaded: [
      '1798046942: mosquitto version 2.0.11 running',
      '2026-12-23T17:29:02: Reloading config.',
      'Reloading config.',
    ],
    refused: ['1798046942: Error: Unknown configuration variable "foo".'],
    others: [
      '1798046942: New client connected from 10.0.0.1:5 as Reloading config (p2, c1, k60).',
      '1798046942: New client connected from 10.0.0.1:5 as x: Error: y (p2, c1, k60).',
    ],
  },
  pgbouncer: {
    loaded: [
      '2026-12-23 17:29:05.691 UTC [22055] LOG got SIGHUP, re-reading config',
      '2026-12-23 17:29:02.458 UTC [22055] LOG process up: PgBouncer 1.18.0, libevent 2.1.12-stable (epoll)',
    ],
    refused: [
      '2026-12-23 17:29:02.458 UTC [22055] ERROR syntax error in configuration (b.ini:3), stopping loading',
    ],
    others: [
      "2026-12-23 17:29:05.560 UTC [22055] WARNING dropping database 'gone' as it does not exist anymore",
      '2026-12-23 17:29:05.560 UTC [22055] WARNING losing forced user not supported, keeping old setting',
      '2026-12-23 17:29:05.560 UTC [22055] WARNING C-0x5588ecdbea70: (nodb)/(nouser)@10.0.0.1:5 pooler error: no such user',
      '2026-12-23 17:29:05.560 UTC [22055] ERROR S-0x5588ecdbea70: test/a@10.0.0.1:5 got packet from server',
      '2026-12-23 17:29:05.560 UTC [22055] LOG C-0x5588ecdbea70: test/[1] ERROR x@10.0.0.1:5 login attempt: got SIGHUP, re-reading config',
    ],
  },
  'php-fpm': {
    loaded: ['[23-Dec-2026 17:29:02] NOTICE: ready to handle connections'],
    others: [
      '[23-Dec-2026 17:29:02] WARNING: [pool www] child 7 said into stderr: "NOTICE: ready to handle connections"',
    ],
  },
  rsyslog: {
    loaded: [
      '2026-12-23T17:29:26.465364+00:00 vm rsyslogd: [origin software="rsyslogd" swVersion="8.2302.0" x-pid="23150" x-info="https://www.rsyslog.com"] start',
      '[origin software="rsyslogd" swVersion="8.2504.0" x-pid="990" x-info="https://www.rsyslog.com"] start',
    ],
    refused: [
      "Dec 23 17:29:26 vm rsyslogd: error during parsing file a.conf, on or before line 3: parameter 'foo' not known [v8.2302.0 try https://www.rsyslog.com/e/2207 ]",
      'activation of module imklog failed [v8.2504.0 try https://www.rsyslog.com/e/2145 ]',
      'bound address 10.9.9.9 IP free [v8.2610.0 try https://www.rsyslog.com/e/2186 ]',
      'an error of a later version [v8.2610.0 try https://www.rsyslog.com/e/20071 ]',
    ],
    others: [
      'Dec 23 17:29:26 vm app[7]: GET /[a] start',
      'Dec 23 17:29:26 vm app[7]: GET /rsyslogd: x [v8 try https://www.rsyslog.com/e/2207 ]',
      '<14>1 2026-12-23T17:29:26.465364+00:00 vm app 7 - - GET /x [v8 try https://www.rsyslog.com/e/2207 ]',
      '2026-12-23T17:29:26.465364+00:00 vm app[7]: GET /x [v8 try https://www.rsyslog.com/e/2207 ]',
      'Dec 23 17:29:26 vm rsyslogd: cannot connect to log:514 [v8.2302.0 try https://www.rsyslog.com/e/2027 ]',
      'cannot connect to log:514 [v8.2302.0 try https://www.rsyslog.com/e/2027 ]',
      'action-1-builtin:omfwd queue[DA]: queue files exist on disk, re-starting with 305 messages. [v8.2302.0 try https://www.rsyslog.com/e/0 ]',
      'Dec 23 17:29:26 vm rsyslogd: main Q:Reg: high activity - starting 1 additional worker thread(s) [v8.2302.0 try https://www.rsyslog.com/e/2439 ]',
      'Dec 23 17:29:26 vm rsyslogd: warning during parsing file a.conf, on or before line 4: backward-compatible insecure default in use [v8.2610.0 try https://www.rsyslog.com/e/2357 ]',
      'Dec 23 17:29:26 vm rsyslogd: imjournal: No statefile exists, /a will be created [v8.2504.0 try https://www.rsyslog.com/e/2040 ]',
    ],
  },
};

describe('a proof by the log', () => {
  const names = shippedRecipes.names.filter((name) => logProof(name) !== undefined);

  test.each(names)('of %s counts only what the service says about its files', (name) => {
    const proof = logProof(name);
    const lines = LINES[name];
    const matching = (pattern: string | undefined) =>
      Object.values(lines ?? {})
        .flat()
        .filter((line) => pattern !== undefined && new RegExp(pattern, 'm').test(line));
    expect(matching(proof?.loaded)).toEqual(lines?.loaded);
    expect(matching(proof?.refused)).toEqual(lines?.refused ?? []);
  });
});

function logProof(name: string) {
  const recipe = shippedRecipes.read(name);
  return 'proof' in recipe && recipe.proof.type === 'log' ? recipe.proof : undefined;
}

/**
 * The lines of a backend or a `defaults` section that treat a server alike whether it comes from the file or from the
 * runtime API. With any other line, every change of the backend is a reload. Among those left out on purpose are
 * `load-server-state-from-file`, `dynamic-cookie-key`, `server-template`, `force-persist` and `option persist`.
 */
const DIRECTIVES: ReadonlySet<string> = new Set([
  'acl',
  'backlog',
  'balance',
  'bind',
  'capture',
  'compression',
  'cookie',
  'default-server',
  'default_backend',
  'description',
  'error-log-format',
  'errorfile',
  'errorfiles',
  'errorloc',
  'fullconn',
  'hash-type',
  'http-after-response',
  'http-check',
  'http-error',
  'http-request',
  'http-response',
  'http-reuse',
  'http-send-name-header',
  'log',
  'log-format',
  'log-format-sd',
  'log-tag',
  'maxconn',
  'mode',
  'monitor',
  'monitor-uri',
  'rate-limit',
  'redirect',
  'retries',
  'retry-on',
  'stats',
  'stick',
  'stick-table',
  'tcp-check',
  'tcp-request',
  'tcp-response',
  'timeout',
  'unique-id-format',
  'unique-id-header',
  'use-server',
  'use_backend',
]);

/** The same for the arguments of `option` and `no option`. */
const OPTIONS: ReadonlySet<string> = new Set([
  'abortonclose',
  'allbackups',
  'clitcpka',
  'contstats',
  'dontlog-normal',
  'dontlognull',
  'forwardfor',
  'http-buffer-request',
  'http-ignore-probes',
  'http-keep-alive',
  'http-server-close',
  'httpchk',
  'httpclose',
  'httplog',
  'httpslog',
  'log-health-checks',
  'log-separate-errors',
  'logasap',
  'mysql-check',
  'originalto',
  'pgsql-check',
  'redis-check',
  'redispatch',
  'socket-stats',
  'splice-auto',
  'srvtcpka',
  'tcp-check',
  'tcpka',
  'tcplog',
]);

/**
 * Lines anywhere in a file that can depend on the servers of any backend: a server's ID is its position in the file,
 * its initial weight can't be changed, `track` passes a change of state on, and Lua can do anything.
 */
const DEPENDS_ON_SERVERS = /\bsrv_(?:id|iweight)\b|\strack\s|^lua-load/;

export function isKnownDirective(text: string): boolean {
  const [keyword = '', argument = ''] = text.replace(/^no\s+/, '').split(/\s+/);
  return keyword === 'option' ? OPTIONS.has(argument) : DIRECTIVES.has(keyword);
}

export function dependsOnServers(text: string): boolean {
  return DEPENDS_ON_SERVERS.test(text);
}

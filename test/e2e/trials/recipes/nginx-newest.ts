import { run } from '../../../support/child.js';
import { issueKeyPair } from '../../services/tls.js';
import { askCertificate, presented } from '../common.js';
import type { Trials } from '../types.js';
import nginx from './nginx.js';

// No other server presents these.
const [first, second, third] = [await issueKeyPair(4), await issueKeyPair(5), await issueKeyPair(6)];

const debian = nginx();
const last = debian.trials.findLast(({ serves }) => serves !== undefined)?.serves;
const PEM = '/etc/nginx/cached.pem';
/** Stands in for two changes within one second. */
const SAME_MTIME = `touch -d 2026-01-01 ${PEM}`;

export default (): Trials => ({
  ...debian,
  variant: 'from conda-forge',
  suites: ['trixie'],
  mounts: async () => {
    const { code, stdout, stderr } = await run('test/support/peers/nginx.sh', [], { timeoutMs: 600_000 });
    if (code !== 0) throw new Error(stderr);
    return { '/opt/nginx': stdout.trim() };
  },
  version: `PATH=/usr/local/sbin:$PATH; ${debian.version}`,
  settings: { options: '-p /srv/nginx' },
  setup: `${debian.setup}
    mkdir -p /srv/nginx/var/{log,tmp}/nginx
    ln -s /opt/nginx/sbin/nginx /usr/local/sbin/
    sed '/^Exec/s|/usr/sbin/nginx|/usr/local/sbin/nginx -p /srv/nginx -c /etc/nginx/nginx.conf|' /lib/systemd/system/nginx.service >/etc/systemd/system/nginx.service
    echo 'server { listen 8444 ssl; ssl_certificate ${PEM}; ssl_certificate_key ${PEM}; }' >/etc/nginx/conf.d/cached.conf`,
  files: {
    ...debian.files,
    cached: {
      dest: PEM,
      content: first.crt + first.key,
      mode: '0600',
      resource: `in_place = true\nverify_cmd = "${SAME_MTIME}"`,
    },
  },
  // The trials of Debian's nginx don't know this server, so it is left out until it changes.
  ask: `${debian.ask}\n${askCertificate(8444)} | grep -vx ${presented(first)}`,
  trials: [
    ...debian.trials,
    {
      kind: 'restart',
      name: 'a certificate that is overwritten in place and keeps its mtime',
      before: `${SAME_MTIME}; systemctl restart nginx`,
      change: { cached: second.crt + second.key },
      serves: `${last} ${presented(second)}`,
      says: /previous certificate/,
    },
    {
      kind: 'restart',
      name: 'the same, with `allow_restart`',
      allowRestart: true,
      change: { cached: third.crt + third.key },
      serves: `${last} ${presented(third)}`,
    },
  ],
});

import { run } from '../../../../support/child.ts';
import type { Trials } from '../types.ts';
import nginx from './nginx.ts';

const debian = nginx();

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
    sed '/^Exec/s|/usr/sbin/nginx|/usr/local/sbin/nginx -p /srv/nginx -c /etc/nginx/nginx.conf|' /lib/systemd/system/nginx.service >/etc/systemd/system/nginx.service`,
});

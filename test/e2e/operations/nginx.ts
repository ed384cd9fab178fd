import type { Lan } from './lan.ts';

const RESOURCE = '[template]\nsrc = "nginx.conf.hbs"\ndest = "/etc/nginx/nginx.conf"\nservice = "nginx"';

/** Makes nginx.conf the only file of a running host, and starts nginx. `http` is the template of that block. */
export async function manageNginx(lan: Lan, host: string, http: string): Promise<void> {
  await lan.run(host, 'systemctl stop confetd; rm -f /etc/confetd/conf.d/app.toml /etc/nginx/nginx.conf');
  const template = `pid /run/nginx.pid;\nerror_log /var/log/nginx/error.log;\nevents {}\nhttp {\n${http}\n}`;
  await lan.write(host, '/etc/confetd/templates/nginx.conf.hbs', template);
  await lan.write(host, '/etc/confetd/conf.d/nginx.toml', RESOURCE);
  await lan.run(host, 'systemctl start confetd');
  await lan.expectOutput(host, 'cat /etc/nginx/nginx.conf', 'http');
  await lan.run(host, 'PATH=$PATH:/usr/sbin; nginx >/dev/null 2>&1 </dev/null');
}

import { expect } from 'vitest';
import type { BootedHost } from '../../support/booted-host.ts';
import { Page } from '../operations/lan.ts';

const page = new Page('how-to/nginx.md');

/** Gives a host the files of docs/how-to/nginx.md, and a web server on port 8001 that responds with `hello`. */
export async function addReadmeExample(host: BootedHost): Promise<void> {
  await host.write('/etc/confetd/templates/nginx.conf.hbs', page.block('templates/nginx.conf.hbs'));
  // A daemon whose user may read only some keys has to name them.
  await host.write(
    '/etc/confetd/conf.d/nginx.toml',
    `${page.block('conf.d/nginx.toml')}keys = ["/services"]\n`,
  );
  await host.write(
    '/usr/local/lib/hello.pl',
    String.raw`$SIG{PIPE} = 'IGNORE';
my $server = IO::Socket::INET->new(LocalPort => 8001, Listen => 16, ReuseAddr => 1) or die $!;
while (my $client = $server->accept) {
  while (<$client>) { last if /^\r?$/ }
  print $client "HTTP/1.0 200 OK\r\nContent-Length: 5\r\n\r\nhello";
}`,
  );
  await host.write(
    '/etc/systemd/system/hello.service',
    `[Service]
ExecStart=/usr/bin/perl -MIO::Socket::INET /usr/local/lib/hello.pl
[Install]
WantedBy=multi-user.target
`,
  );
  await host.sh('systemctl enable --now hello');
}

/** Waits until the host's nginx proxies the path of a service to that web server. */
export async function expectServed(host: BootedHost, service: string): Promise<void> {
  await expect
    .poll(() => host.sh(`curl -sS http://127.0.0.1/${service}/`), { timeout: 60_000 })
    .toBe('hello');
}

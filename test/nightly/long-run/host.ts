import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { HAPROXY, NGINX, type ProxyKind, resourceFiles } from '../../e2e/services/proxies.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { claimPort, eventually, waitForFile, writeFiles } from '../../support/daemon.ts';

/** These make HAProxy start faster. */
const HAPROXY_LIMITS = 'global\n    maxconn 64\n    nbthread 1\n';

/** A member with its own nginx, which has a file for each of `/sites/*`, and HAProxy, whose servers are `/servers/*`. */
export class Host {
  readonly member: ClusterMember;
  readonly #nginxPort: number;
  readonly #haproxyPort: number;

  private constructor(member: ClusterMember, nginxPort: number, haproxyPort: number) {
    this.member = member;
    this.#nginxPort = nginxPort;
    this.#haproxyPort = haproxyPort;
  }

  /** Resolves once both services respond, for which a majority of the members has to be started. */
  static async start(member: ClusterMember): Promise<Host> {
    const host = new Host(member, await claimPort(), await claimPort());
    host.#configure();
    await host.#startService(NGINX, host.#nginxPort);
    const daemon = member.start('new');
    await waitForFile(join(member.cwd, HAPROXY.file), () => true, {
      timeoutMs: 120_000,
      what: () => daemon.output,
    });
    await host.#startService(HAPROXY, host.#haproxyPort);
    return host;
  }

  /** Writes the template of the sites, with `version` in a comment. */
  editTemplate(version: number): void {
    const site = 'location = /{{base .Key}} { return 200 "{{.Value | raw}}"; }';
    writeFiles(this.member.cwd, {
      'templates/site.tmpl': `# version ${version}\n{{range gets "/sites/*"}}${site}{{end}}\n`,
    });
  }

  /** What nginx serves for a site. */
  page(site: string): Promise<string> {
    return get(this.#nginxPort, site);
  }

  /** The number of servers in the running HAProxy. */
  async serverCount(): Promise<number> {
    return Number(await get(this.#haproxyPort, ''));
  }

  /** The changes that the hook has received, as lines of JSON. */
  hookLog(): string {
    return readFileSync(join(this.member.cwd, 'hook.log'), 'utf8');
  }

  #configure(): void {
    const { cwd } = this.member;
    const settings = (kind: ProxyKind) => `service = ${kind.service(cwd)}\nmin_reload_interval = "0s"`;
    const haproxy = HAPROXY.config(`frontend count
    bind 127.0.0.1:${this.#haproxyPort}
    http-request return content-type text/plain lf-string "%[nbsrv(app)]"
backend app
    balance roundrobin
{{range gets "/servers/*"}}    server {{base .Key}} {{.Value}}
{{end}}`);
    writeFiles(cwd, {
      [NGINX.file]: NGINX.config(`server { listen 127.0.0.1:${this.#nginxPort}; include site-*.conf; }`),
      ...resourceFiles(cwd, HAPROXY.file, HAPROXY_LIMITS + haproxy, ['/servers'], settings(HAPROXY)),
      'conf.d/sites.toml': `[template]
src = "site.tmpl"
dest = "${cwd}/site-{{name}}.conf"
for_each = "/sites/*"
keys = ["/sites/{{name}}"]
${settings(NGINX)}
`,
      'conf.d/hooks.toml': `[[hook]]
keys = ["/sites"]
command = "cat >>hook.log"
batch = true

[[hook]]
keys = ["/servers"]
command = "true"
once = "cluster"
`,
      'helpers/memory-probe.js': readFileSync(join(import.meta.dirname, 'memory-probe.cjs'), 'utf8'),
    });
    this.editTemplate(0);
  }

  async #startService(kind: ProxyKind, port: number): Promise<void> {
    const child = kind.start(this.member.cwd);
    onTestFinished(async () => {
      await child.end('SIGTERM');
    });
    await eventually(() => get(port, ''), { what: () => child.output });
  }
}

async function get(port: number, path: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}/${path}`, { headers: { connection: 'close' } });
  return response.text();
}

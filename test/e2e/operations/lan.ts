import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { expect } from 'vitest';
import { Child, run } from '../../support/child.ts';
import { eventually, scratch } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { CONFETCTL, CONFETD, inShell } from '../../support/programs.ts';
import { fencesOf } from '../docs/resource-page.ts';
import { expectShownOfCluster } from './output.ts';

/** The timeout of a test that starts and stops clusters, allowing for a busy machine. */
export const LAN_TEST_TIMEOUT_MS = 240_000;
const COMMAND_TIMEOUT_MS = 90_000;

/** The code blocks of a page, or of one of its sections. */
export class Page {
  readonly #name: string;
  readonly #text: string;

  constructor(name: string, text = readFileSync(`docs/${name}`, 'utf8')) {
    this.#name = name;
    // Blocks of list items are indented.
    this.#text = text.replace(/^ {3}/gm, '');
  }

  section(heading: string): Page {
    const [, below] = this.#text.split(`\n${heading}\n`);
    if (below === undefined) throw new Error(`${this.#name} has no heading "${heading}"`);
    return new Page(`${this.#name}, ${heading}`, below.split(/^#{2,3} /m)[0]);
  }

  block(info: string): string {
    const fence = fencesOf(this.#text).find((candidate) => candidate.info === info);
    if (fence === undefined) throw new Error(`${this.#name} has no block "${info}"`);
    return fence.text;
  }

  /** What the page says that a block prints: the block `output` that follows it, or nothing if there is none. */
  outputOf(info: string): string {
    const fences = fencesOf(this.#text);
    const next = fences.find((_, index) => fences[index - 1]?.info === info);
    return next?.info === 'output' ? next.text : '';
  }
}

interface FollowOptions {
  /** The expected exit code; 0 by default. */
  readonly code?: number;
  /** Changes the commands before they run, for example to add a password that a reader would type. */
  readonly adapt?: (script: string) => string;
}

const SETTINGS = new Page('how-to/cluster.md').block('/etc/default/confetd on a');

/**
 * A simulated LAN of hosts as in the documentation: 10.0.0.1 is `a`, and so on. Each host has its own files and
 * interfaces, and a fake systemctl for confetd. Commands on these hosts can't reach this machine's services.
 */
export class Lan {
  readonly #directory = scratch();
  readonly #names: readonly string[];
  readonly #switch: Child;

  private constructor(names: readonly string[]) {
    this.#names = names;
    const programs = [CONFETD, CONFETCTL].map(inShell);
    const script = [
      resolve('test/e2e/operations/lan.sh'),
      this.#directory,
      resolve('.'),
      ...programs,
      ...names,
    ];
    const namespaces = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
    const PATH = `${dirname(peer('etcdutl') ?? '/')}:${process.env.PATH}`;
    this.#switch = new Child('unshare', [...namespaces, 'bash', ...script], { open: true, env: { PATH } });
  }

  static async start(...names: readonly string[]): Promise<Lan> {
    const lan = new Lan(names);
    await lan.#switch.printed('ready\n', COMMAND_TIMEOUT_MS);
    return lan;
  }

  /** Kills all processes on all hosts. */
  async close(): Promise<void> {
    this.#switch.write('\n');
    await this.#switch.exited;
  }

  /** Runs a script as root, and returns its standard output. Rejects if any command fails. */
  async run(host: string, script: string, timeoutMs = COMMAND_TIMEOUT_MS): Promise<string> {
    const { pid } = this.#switch;
    const first = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim();
    const enter = ['--target', first, '--mount', '--net', '--pid', '--'];
    const { code, stdout, stderr } = await run(
      'nsenter',
      [...enter, join(this.#directory, 'on'), host, script],
      { timeoutMs },
    );
    if (code !== 0) throw new Error(`on ${host}:\n${script}\n${stdout}${stderr}\n${await this.log(host)}`);
    return stdout;
  }

  /** Runs a block of a page, and fails unless it prints what the page shows. Returns both streams. */
  async follow(host: string, page: Page, label: string, options: FollowOptions = {}): Promise<string> {
    const { code = 0, adapt = (script) => script } = options;
    const output = await this.run(
      host,
      `set +e; (set -e\n${adapt(page.block(label))}) 2>&1; [ $? = ${code} ]`,
    );
    expectShownOfCluster(output, page.outputOf(label));
    return output;
  }

  /** Retries {@link follow}, for a block that can be repeated. */
  followUntilShown(host: string, page: Page, label: string, options: FollowOptions = {}): Promise<string> {
    return eventually(() => this.follow(host, page, label, options), { timeoutMs: COMMAND_TIMEOUT_MS });
  }

  /** Runs a script on several hosts concurrently. */
  async runOnAll(hosts: readonly string[], script: string): Promise<readonly string[]> {
    return await Promise.all(hosts.map((host) => this.run(host, script)));
  }

  /** Retries a script until it succeeds and its output matches. */
  async expectOutput(host: string, script: string, expected: string | RegExp): Promise<void> {
    try {
      await eventually(async () => expect(await this.run(host, script)).toMatch(expected), {
        timeoutMs: COMMAND_TIMEOUT_MS,
      });
    } catch (cause) {
      const status = await this.run(host, 'confetctl status --local 2>&1 || true');
      throw new Error(`on ${host}: ${script}\n${String(cause)}\n${status}${await this.log(host)}`, { cause });
    }
  }

  log(host: string): Promise<string> {
    return this.run(host, 'touch /var/log/confetd.log; journalctl | tail -n 20');
  }

  async write(host: string, path: string, text: string): Promise<void> {
    await this.run(host, `mkdir -p ${dirname(path)}; cat >${path} <<'END OF FILE'\n${text}\nEND OF FILE`);
  }

  append(host: string, settings: string): Promise<string> {
    return this.run(host, `cat >>/etc/default/confetd <<'END OF FILE'\n${settings}\nEND OF FILE`);
  }

  /** Wipes a host, and gives it these settings and a resource that renders the keys under /app to /etc/app.conf. */
  async configure(host: string, settings: string): Promise<void> {
    await this.run(
      host,
      'systemctl stop confetd; rm -rf /var/lib/confetd /var/backups/confetd/* /etc/confetd /etc/app.conf',
    );
    await this.write(host, '/etc/default/confetd', settings);
    const resource = '[template]\nsrc = "app.tmpl"\ndest = "/etc/app.conf"\nkeys = ["/app"]';
    await this.write(host, '/etc/confetd/conf.d/app.toml', resource);
    await this.write(host, '/etc/confetd/templates/app.tmpl', '{{range gets "/app/*"}}{{.Value}} {{end}}');
  }

  /** Starts a new cluster with the settings from docs/how-to/cluster.md. */
  async cluster(hosts: readonly string[], more = ''): Promise<void> {
    const address = (host: string): string => `10.0.0.${this.#names.indexOf(host) + 1}:`;
    const members = hosts.map((host) => `${host}=http://${address(host)}2380`);
    await Promise.all(
      hosts.map((host) => {
        const settings = SETTINGS.replaceAll('10.0.0.1:', address(host))
          .replace('ETCD_NAME=a', `ETCD_NAME=${host}`)
          .replace(/^ETCD_INITIAL_CLUSTER=.*$/m, `ETCD_INITIAL_CLUSTER=${members.join()}`);
        // The pages show the status without the warnings about ports that have no TLS.
        return this.configure(host, `${settings}CONFETD_INSECURE_LISTEN=true\n${more}`);
      }),
    );
    await this.runOnAll(hosts, 'systemctl start confetd');
  }
}

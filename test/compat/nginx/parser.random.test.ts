// Compares confetd's reading of generated configurations with the files that nginx reads and the sockets that it opens.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, realpathSync, symlinkSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { describe, expect, onTestFinished, test } from 'vitest';
import { findListens, socketKey, socketsOf } from '../../../src/services/drivers/nginx/listeners.ts';
import { linuxSockets } from '../../../src/services/os/linux/sockets.ts';
import { Prng } from '../../../src/store/raft/prng.ts';
import { Child } from '../../support/child.ts';
import { claimPort, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { readNginx } from '../../support/nginx-configuration.ts';
import { NIGHTLY, SEED } from '../../support/nightly.ts';
import { peer } from '../../support/peers.ts';

const HAS_IPV6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === '::1'),
);
const HOSTS = ['', '*:', '0.0.0.0:', '127.0.0.1:', '127.0.0.2:', ...(HAS_IPV6 ? ['[::]:', '[0::1]:'] : [])];

/** Writes valid configurations in which much looks like a directive that isn't one. */
class Generator {
  readonly files: Record<string, string> = { 'decoy.conf': '' };
  readonly links: Record<string, string> = {};
  readonly #random: Prng;
  readonly #root: string;
  readonly #ports: readonly number[];
  #count = 0;

  constructor(seed: number, root: string, ports: readonly number[]) {
    this.#random = new Prng(seed);
    this.#root = root;
    this.#ports = ports;
  }

  main(): string {
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
      (name) => `${name}_temp_path tmp;`,
    );
    const servers = this.#some(5, () => this.#maybeIncluded(this.#server()));
    const map = `map $uri $unused { ${this.#maybeIncluded('listen 1; server 2; "include x" 3;')} }`;
    return `pid nginx.pid; error_log error.log; events {}
      http { access_log off; ${temporary.join(' ')} ${map} ${this.#maybeIncluded(servers)} include none/*.conf; }`;
  }

  #server(): string {
    const addresses = new Set([0, 1, 2].map(() => `${this.#pick(HOSTS)}${this.#pick(this.#ports)}`));
    // nginx rejects an address that a server has twice.
    const distinct = new Map([...addresses].map((text) => [text.replace(/^(?:\*|0\.0\.0\.0):/, ''), text]));
    const listens = [...distinct.values()].map(
      (address) =>
        `${this.#some(2, () => this.#decoy())} ${this.#maybeIncluded(this.#directive('listen', address))}`,
    );
    return `server${this.#pick(['', ' ', ' # }\n'])}{ server_name s${this.#count++}; ${listens.join('')}}`;
  }

  #decoy(): string {
    const hidden = this.#pick(['listen 1;', 'include decoy.conf;', '} server { listen 1;']);
    return this.#pick([
      `# ${hidden} "\n`,
      `set $a "${hidden}";`,
      `set $a '\\'\n${hidden}\n"';`,
      `set $a "\\"; ${hidden} \\\\";`,
      `set $a ${hidden.replace(/[ ;{}]/g, '\\$&')};`,
      'set $a a#b;',
      'set $a a}"b;',
      'set $a $\u007buri}$\u007bhost};',
      `if ($uri = "${hidden}") { return 204; }`,
      `location ~ "^/${this.#count++}a{2}#" { types { listen a; } }`,
    ]);
  }

  #maybeIncluded(text: string): string {
    if (this.#random.chance(0.6)) return text;
    const name = `d${this.#count++}`;
    const isLinked = this.#random.chance(0.3);
    this.files[isLinked ? `available/${name}` : `${name}/a1.conf`] = text;
    if (isLinked) this.links[name] = `../available/${name}`;
    this.files[`${name}/.a1.conf`] = '';
    this.files[`${name}/b2.conf`] = '# nothing';
    const pattern = this.#pick([
      'a1.conf',
      '*',
      '*.conf',
      '?1.conf',
      '[!b]*',
      '[a-b][0-9].conf',
      `../${name}/a*`,
    ]);
    const directory = this.#pick([name, `./${name}`, `${this.#root}/${name}`, `[d]${name.slice(1)}`]);
    return this.#directive('include', `${directory}/${pattern}`);
  }

  #directive(...words: readonly string[]): string {
    const space = (): string => this.#pick([' ', '\t', '\r\n', ' # ;\n']);
    const quoted = words.map((word) => this.#pick([word, word, `"${word}"`, `'${word}'`]));
    return `${quoted.join(space())}${this.#pick(['', space()])};`;
  }

  #some(most: number, create: () => string): string {
    return Array.from({ length: 1 + this.#random.below(most) }, create).join(this.#pick(['', '\n']));
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)] as T;
  }
}

describe.skipIf(peer('nginx') === undefined)('the parser agrees with nginx', () => {
  const program = peer('nginx') ?? 'nginx';

  test.each(Array.from({ length: NIGHTLY ? 200 : 12 }, (_, index) => SEED + index))(
    'seed %i',
    async (seed) => {
      const root = scratch();
      const main = `${root}/nginx.conf`;
      const generator = new Generator(seed, root, [await claimPort(), await claimPort(), await claimPort()]);
      const text = generator.main();
      const files = { ...generator.files, 'nginx.conf': text };
      for (const [name, target] of Object.entries(generator.links)) {
        mkdirSync(`${root}/${name}`);
        symlinkSync(target, `${root}/${name}/a1.conf`);
      }
      const overlay = Object.entries(files).map(([name, content]) => [`${root}/${name}`, content]);
      for (const name of Object.keys(files))
        mkdirSync(`${root}/${name}`.replace(/[^/]*$/, ''), { recursive: true });
      const beforeSwap = await readNginx(main, Object.fromEntries(overlay));
      writeFiles(root, files);

      const args = ['-p', root, '-c', main, '-e', `${root}/error.log`];
      const dump = execFileSync(program, [...args, '-T', '-q'], { encoding: 'utf8' });
      const read = [...dump.matchAll(/^# configuration file (.*):$/gm)].map(([, path = '']) => path);
      const master = new Child(program, [...args, '-g', 'daemon off;']);
      onTestFinished(async () => {
        await master.end('SIGTERM');
      });
      // nginx writes this file after it has opened its sockets.
      await eventually(() => expect(Number(readFileSync(`${root}/nginx.pid`, 'utf8'))).toBe(master.pid), {
        what: () => master.output,
      });
      const own = await linuxSockets.openedBy(master.pid);
      const sockets = (await linuxSockets.listeners())
        .filter(({ inode }) => own.has(inode))
        .map(({ address, ...listener }) => socketKey({ ...listener, host: address }));

      const real = (paths: Iterable<string>) => [...paths].map((path) => realpathSync.native(path));
      for (const configuration of [beforeSwap, await readNginx(main)]) {
        expect(configuration.isComplete).toBe(true);
        expect(real(configuration.paths)).toEqual(real(read));
        expect([...socketsOf(findListens(configuration)).keys()].sort()).toEqual(sockets.sort());
      }
    },
  );
});

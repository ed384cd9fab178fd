import { mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  type LoadOptions,
  parseSavedCopies,
  readFiles,
  reservedDirectories,
} from '../../../../src/render/confdir/load.ts';
import { resolveConfiguration } from '../../../../src/render/confdir/resolve.ts';
import type { Configuration } from '../../../../src/render/confdir/types.ts';
import { root, template, useDirectory, write } from './temporary-confdir.ts';

useDirectory();

const at = (dest: string, more = '') => `${template().replace('/tmp/a.conf', dest)}${more}\n`;

/** A daemon's configuration, read again after each change. */
class Daemon {
  #configuration: Configuration = { resources: [], hooks: [], problems: [] };
  readonly options: LoadOptions;

  constructor(options: LoadOptions = {}) {
    this.options = options;
  }

  /** Returns `NAME DEST` for each resource in effect. */
  async read(templateErrors?: ReadonlyMap<string, string>): Promise<readonly string[]> {
    this.#configuration = await resolveConfiguration(
      await readFiles(root, this.options, this.#configuration),
      {
        reserved: reservedDirectories(root, this.options),
        previous: this.#configuration.files ?? [],
        ...(templateErrors === undefined ? {} : { templateErrors }),
      },
    );
    return this.#configuration.resources.map(({ name, dest }) => `${name} ${dest}`).sort();
  }

  get errors(): readonly string[] {
    return this.#configuration.problems
      .filter(({ severity }) => severity === 'error')
      .map(({ file, line, message }) =>
        `${file.slice(root.length + 8)}:${line}: ${message}`.replaceAll(root, ''),
      );
  }

  get hooks(): readonly string[] {
    return this.#configuration.hooks.map(({ name }) => name);
  }

  /** Simulates a restart, which starts from copies of the files that were in effect. */
  restarted(options: LoadOptions = this.options): Daemon {
    const next = new Daemon(options);
    const copies = (this.#configuration.files ?? []).map(({ name, text, env }) => ({ name, text, env }));
    next.#configuration = {
      resources: [],
      hooks: [],
      problems: [],
      files: parseSavedCopies(copies, root, options),
      isEmpty: this.#configuration.isEmpty ?? false,
    };
    return next;
  }
}

describe('which version of a file of conf.d is in effect', () => {
  test('a broken file stays in effect as it was, hooks included, also after a restart; a removed one does not', async () => {
    await write('a.toml', `${at('/tmp/a')}[[hook]]\ncommand = "true"\n`);
    await write('b.toml', at('/tmp/b'));
    const daemon = new Daemon();
    await daemon.read();
    await write('a.toml', at('/tmp/other', 'mode = 0644'));
    await write('b.toml', at('/tmp/new'));
    for (const instance of [daemon, daemon.restarted()]) {
      expect(await instance.read()).toEqual(['a /tmp/a', 'b /tmp/new']);
      expect(instance.errors).toEqual([expect.stringMatching(/^a\.toml:\d+: .*mode = "0644"/)]);
      expect(instance.hooks.length).toBe(1);
    }
    await rm(join(root, 'conf.d/a.toml'));
    expect(await daemon.read()).toEqual(['b /tmp/new']);
    await write('a.toml', 'broken');
    expect(await daemon.read()).toEqual(['b /tmp/new']);
  });

  test("a copied file doesn't take the destination from its owner, whatever their order", async () => {
    await write('m.toml', at('/tmp/x'));
    const daemon = new Daemon();
    await daemon.read();
    await write('a.toml', at('/tmp/x'));
    await write('z.toml', at('/tmp/x'));
    for (const instance of [daemon, daemon.restarted()]) {
      expect(await instance.read()).toEqual(['m /tmp/x']);
      expect(instance.errors).toEqual(
        ['a', 'z'].map(
          (name) =>
            `${name}.toml:1: dest /tmp/x belongs to /conf.d/m.toml:1: choose another one, or remove one of the two`,
        ),
      );
    }
    // Without a previous version there is no owner.
    expect(await new Daemon().read()).toEqual([]);
    await rename(join(root, 'conf.d/m.toml'), join(root, 'conf.d/n.toml'));
    await rm(join(root, 'conf.d/a.toml'));
    await rm(join(root, 'conf.d/z.toml'));
    expect(await daemon.read()).toEqual(['n /tmp/x']);
  });

  test("files may exchange their destinations, and one that can't have its new one keeps the old one", async () => {
    await write('a.toml', at('/tmp/1'));
    await write('b.toml', at('/tmp/2'));
    await write('c.toml', at('/tmp/3'));
    const daemon = new Daemon();
    await daemon.read();
    await write('a.toml', at('/tmp/2'));
    await write('b.toml', at('/tmp/1'));
    expect(await daemon.read()).toEqual(['a /tmp/2', 'b /tmp/1', 'c /tmp/3']);
    // c keeps /tmp/3, so b stays at /tmp/1, which a therefore can't have.
    await write('b.toml', at('/tmp/3'));
    await write('a.toml', at('/tmp/1'));
    expect(await daemon.read()).toEqual(['a /tmp/2', 'b /tmp/1', 'c /tmp/3']);
    expect(
      daemon.errors.map((error) => error.replace(/:.*?belongs/, ' belongs').replace(/:1: .*/, '')),
    ).toEqual(['b.toml belongs to /conf.d/c.toml', 'a.toml belongs to /conf.d/b.toml']);
    await write('c.toml', at('/tmp/4'));
    expect(await daemon.read()).toEqual(['a /tmp/1', 'b /tmp/3', 'c /tmp/4']);
  });

  test('a file that names one destination twice reverts to its previous version as a whole', async () => {
    await write('a.toml', at('/tmp/1'));
    const daemon = new Daemon();
    await daemon.read();
    const twice = ['/tmp/1', '/tmp/2', '/tmp/1'].map((dest) =>
      at(dest).replace('[template]', '[[template]]'),
    );
    await write('a.toml', twice.join(''));
    expect(await daemon.read()).toEqual(['a /tmp/1']);
    expect(await new Daemon().read()).toEqual(['a#2 /tmp/2']);
  });

  test("a file whose template can't be rendered in any version reverts to its previous template", async () => {
    await write('a.toml', at('/tmp/a'));
    const daemon = new Daemon();
    await daemon.read();
    await write('a.toml', at('/tmp/a').replace('a.hbs', 'typo.hbs'));
    const errors = new Map([[join(root, 'templates/typo.hbs'), 'Missing template: typo.hbs']]);
    expect(await daemon.read(errors)).toEqual(['a /tmp/a']);
    expect(daemon.errors).toEqual(['a.toml:1: src = "typo.hbs": Missing template: typo.hbs']);
    const fresh = new Daemon();
    expect(await fresh.read(errors)).toEqual(['a /tmp/a']);
    // It never was valid, so there is nothing to go back to.
    await write('a.toml', 'broken');
    expect(await fresh.read()).toEqual([]);
  });

  test('a conf.d that is gone is an error, and its files stay in effect', async () => {
    await write('a.toml', at('/tmp/a'));
    const daemon = new Daemon();
    await daemon.read();
    await rename(join(root, 'conf.d'), join(root, 'elsewhere'));
    for (const instance of [daemon, daemon.restarted()]) {
      expect(await instance.read()).toEqual(['a /tmp/a']);
      expect(instance.errors).toEqual([expect.stringContaining('the directory is gone')]);
    }
  });

  test('an empty conf.d has nothing in effect, even if it then goes, but keeps the last valid versions', async () => {
    await write('a.toml', `${at('/tmp/a')}[[hook]]\ncommand = "true"\n`);
    let daemon = new Daemon();
    await daemon.read();
    for (const path of ['conf.d/a.toml', 'conf.d']) {
      await rm(join(root, path), { recursive: true });
      expect([await daemon.read(), daemon.hooks, daemon.errors]).toEqual([[], [], []]);
      daemon = daemon.restarted();
      expect([await daemon.read(), daemon.hooks, daemon.errors]).toEqual([[], [], []]);
    }
    await mkdir(join(root, 'conf.d'));
    await write('a.toml', 'broken');
    expect([await daemon.read(), daemon.hooks.length]).toEqual([['a /tmp/a'], 1]);
  });

  test('a variable that is no longer set has its previous value; a destination that is now reserved is dropped', async () => {
    await write('a.toml', at(`\${OUT}/a`));
    const daemon = new Daemon({ env: { OUT: join(root, 'data'), SECRET: 'not saved' } });
    await daemon.read();
    expect(await daemon.restarted({ env: {} }).read()).toEqual([`a ${root}/data/a`]);
    expect(await daemon.restarted({ env: {}, dataDirectory: join(root, 'data') }).read()).toEqual([]);
  });

  test('a conflict at the end of a chain of 2,000 changed destinations reverts the whole chain', async () => {
    const file = (index: number, dest: number) => {
      const name = `${index}.toml`;
      const resource = { name, dest: `/none/${dest}`, position: { file: `/c/${name}`, line: 1, column: 1 } };
      return { file: `/c/${name}`, name, text: '', env: {}, resources: [resource], hooks: [] };
    };
    const numbers = Array.from({ length: 2_000 }, (_, index) => index);
    const previous = numbers.map((index) => file(index, index)) as never[];
    const files = numbers.map((index) => file(index, Math.min(index + 1, 1_999))) as never[];
    const { resources } = await resolveConfiguration(
      { files, problems: [], isEmpty: false },
      { reserved: [], previous },
    );
    expect(resources.map(({ dest }) => dest)).toEqual(numbers.map((index) => `/none/${index}`));
  });
});

describe('the name of a hook', () => {
  const named = (name: string) => `[[hook]]\nname = "${name}"\ncommand = "true"\n`;

  test('stays with the file that has had it, and can move to another', async () => {
    const daemon = new Daemon();
    await write('b.toml', named('x'));
    await write('c.toml', named('y'));
    await daemon.read();
    await write('a.toml', named('x'));
    await write('c.toml', named('x'));
    await daemon.read();
    expect(daemon.hooks).toEqual(['x', 'y']);
    expect(daemon.errors).toEqual(
      ['a', 'c'].map(
        (file) => `${file}.toml:1: name = "x" is taken by the hook in /conf.d/b.toml:1: choose another`,
      ),
    );
    await write('b.toml', named('y'));
    await write('c.toml', named('z'));
    await daemon.read();
    expect([daemon.hooks.toSorted(), daemon.errors]).toEqual([['x', 'y', 'z'], []]);
  });

  test.each([
    ['hook', named('web') + named('web')],
    ['resource', at('/tmp/web.conf') + named('web')],
  ])("can't be that of a %s in the same file", async (kind, text) => {
    const daemon = new Daemon();
    await write('web.toml', text);
    await daemon.read();
    expect([daemon.hooks, daemon.errors]).toEqual([[], [expect.stringContaining(`taken by the ${kind}`)]]);
  });
});

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { keysMeantForUnloadable } from '../../../../../src/grading/index.ts';
import { configDirectory } from '../../../../../src/render/confdir/config-directory.ts';
import type { PreviousConfiguration } from '../../../../../src/render/confdir/types.ts';
import { scratch, writeFiles } from '../../../../support/daemon.ts';
import { Rig, sourceOf } from '../support/rig.ts';

const toml = (name: string, more = '') => `[template]\nsrc = "${name}.hbs"\ndest = "/out/${name}"\n${more}\n`;
const TYPO = 'mode = "rw"';
const NO_DEST = '[template]\nsrc = "x.hbs"\n';
const SYNTAX_ERROR = '[template\n';
const HOOK = '[[hook]]\nkeys = ["/jobs"]\ncommand = "true"\n';
const KEYS = ['/web', '/x', '/unread'];

/** A renderer with a real conf.d, in which `web.toml` is valid and reads `/web`. The template `x` reads `/x`. */
class Host {
  readonly #confdir = scratch();
  #previous: PreviousConfiguration = {};
  rig = new Rig({ source: sourceOf({ '/web': '1', '/x': '1' }) })
    .template('web', '$/web')
    .template('x', '$/x');

  get #directory() {
    return configDirectory(this.#confdir, {}, this.rig.clock);
  }

  /** `text` is that of `x.toml`. */
  async start(text?: string, web = toml('web')): Promise<this> {
    writeFiles(this.#confdir, { 'conf.d/web.toml': web });
    const { files, isEmpty } = await this.rig.renderer.start();
    this.#previous = { files: this.#directory.parseCopies(files), isEmpty };
    return await this.edit(text);
  }

  async load(text: string | undefined): Promise<void> {
    if (text === undefined) rmSync(join(this.#confdir, 'conf.d/x.toml'), { force: true });
    else writeFiles(this.#confdir, { 'conf.d/x.toml': text });
    const read = await this.#directory.read(this.#previous, async () => new Map());
    this.#previous = read;
    const resources = read.resources.map((one) => ({ ...one, srcPath: `/c/templates/${one.src}` }));
    await this.rig.renderer.setConfiguration({ ...read, resources });
  }

  async edit(text: string | undefined): Promise<this> {
    await this.load(text);
    this.rig.source.sendSnapshot();
    await this.rig.renderer.idle();
    return this;
  }

  async restart(text: string, stateDirectory = '/state'): Promise<this> {
    const { renderer, files, source } = this.rig;
    await renderer.shutdown();
    this.rig = new Rig({ files, source, stateDirectory });
    return await this.start(text);
  }

  /** Writes each of the keys, and returns those whose waits fail if this is the only host. */
  async failingKeys(keys = KEYS, options: { readonly skipsHooks?: boolean } = {}): Promise<string[]> {
    const failing: string[] = [];
    for (const key of keys) {
      const revision = await this.rig.put({ [key]: `v${this.rig.source.revision}` });
      const answer = await this.rig.wait(revision, 1, { keys: [key], ...options });
      expect(answer.timedOut).toBe(false);
      if (answer.problems.length > 0 || keysMeantForUnloadable(answer.possibleReads, answer) !== undefined)
        failing.push(key);
    }
    return failing;
  }

  get startsCommand(): boolean {
    return this.rig.events.some(({ type }) => type === 'complete');
  }
}

async function added(text: string): Promise<Host> {
  return await (await new Host().start()).edit(text);
}

describe('a new resource with an error', () => {
  test.each([NO_DEST, SYNTAX_ERROR, '', toml('x', TYPO), toml('web')])(
    'fails only the waits for keys that nothing reads: %j',
    async (text) => {
      const host = await added(text);
      expect(await host.failingKeys()).toEqual(['/x', '/unread']);
      expect(await (await host.restart(text)).failingKeys()).toEqual(['/x', '/unread']);
    },
  );

  test('is one line of warning for other changes, and fails a wait for all files', async () => {
    const { rig } = await added(`${NO_DEST}${TYPO}`);
    const revision = await rig.put({ '/web': '2' });
    expect(await rig.wait(revision, 1)).toMatchObject({
      errors: [],
      warnings: [expect.stringContaining('x.toml')],
    });
    expect((await rig.wait(revision, 1, { includesEarlier: true })).errors).toHaveLength(2);
  });

  test.each([
    `${NO_DEST}keys = ["/web", "/x"]`,
    toml('x', 'mode = 0644\nkeys = ["/web", "/x"]'),
    `[[group]]\n[[group.template]]\nsrc = "x.hbs"\nkeys = ["/web", "/x"]`,
  ])('fails the waits for its `keys`, and no others: %j', async (text) => {
    expect(await (await added(text)).failingKeys()).toEqual(['/web', '/x']);
  });

  test('may read any key if its `keys` are invalid', async () => {
    expect(await (await added(`${NO_DEST}keys = [1]`)).failingKeys()).toEqual(['/x', '/unread']);
  });

  test('fails all waits if its destination exists', async () => {
    const host = await new Host().start();
    host.rig.files.put('/out/x', 'by hand');
    expect(await (await host.edit(toml('x', TYPO))).failingKeys()).toEqual(KEYS);
  });
});

describe('a resource that an edit has broken', () => {
  test('fails the waits for what it has read, and for unread keys within its old and new `keys`', async () => {
    const host = await new Host().start(toml('x', 'keys = ["/x", "/web"]'));
    await host.edit(toml('x', `keys = ["/x", "/web", "/new"]\n${TYPO}`));
    expect(await host.failingKeys([...KEYS, '/new'])).toEqual(['/x', '/new']);
  });

  test.each([NO_DEST, SYNTAX_ERROR, toml('x', TYPO)])(
    'fails all waits once a restart has lost its last valid version: %j',
    async (text) => {
      const host = await new Host().start(toml('x'));
      expect(await (await host.restart(text)).failingKeys()).toEqual(['/x', '/unread']);
      expect(await (await host.restart(text, '/state/new')).failingKeys()).toEqual(KEYS);
      expect(await (await host.restart(text, '/state/new')).failingKeys()).toEqual(KEYS);
    },
  );

  test('fails the deletion of a range if its file exists, and its `keys` are no longer followed', async () => {
    const host = new Host();
    host.rig.files.put('/out/x', '1');
    const { rig } = await host.start(toml('x', `keys = ["/x"]\n${TYPO}`), toml('web', 'keys = ["/web"]'));
    expect((await rig.wait(await rig.put({ '/x': null }), 1)).errors).toHaveLength(1);
  });
});

test('a new hook with an error fails the waits for its keys, but no drain', async () => {
  const host = await added(`${HOOK}bach = true`);
  expect(await host.failingKeys([...KEYS, '/jobs/1'])).toEqual(['/jobs/1']);
  expect(await host.failingKeys(['/jobs/1'], { skipsHooks: true })).toEqual([]);
});

describe('a supervised command', () => {
  test.each([toml('x', TYPO), SYNTAX_ERROR, `${HOOK}${NO_DEST}`, `${HOOK}[tempate]`, toml('web')])(
    'starts only when an error in conf.d is corrected: %j',
    async (text) => {
      const host = await new Host().start(text);
      expect(host.startsCommand).toBe(false);
      expect((await host.edit(toml('x'))).startsCommand).toBe(true);
      expect(host.rig.out('x')).toBe('1');
    },
  );

  test('also waits for the items of a corrected for_each, whose keys have yet to arrive', async () => {
    const host = await new Host().start(SYNTAX_ERROR, toml('web', 'keys = ["/web"]'));
    await host.rig.put({ '/sites/a': '' });
    await host.load(
      '[template]\nsrc = "x.hbs"\nfor_each = "/sites/*"\nkeys = ["/x"]\ndest = "/out/{{name}}"',
    );
    await host.rig.renderer.idle();
    expect(host.startsCommand).toBe(false);
    host.rig.source.sendSnapshot();
    await host.rig.renderer.idle();
    expect(host.rig.out('a')).toBe('1');
    const position = (text: string) =>
      host.rig.events.findIndex((event) => JSON.stringify(event).includes(text));
    expect(position('"/out/a"')).toBeGreaterThan(0);
    expect(position('"complete"')).toBeGreaterThan(position('"/out/a"'));
  });

  test('starts when the file with the error is removed', async () => {
    const host = await new Host().start(SYNTAX_ERROR);
    expect((await host.edit(undefined)).startsCommand).toBe(true);
  });

  test('starts with the last valid version', async () => {
    const host = await new Host().start(toml('x'));
    expect((await host.restart(SYNTAX_ERROR)).startsCommand).toBe(true);
  });

  test.each([`${HOOK}bach = true`, `# Jobs\n${HOOK}timeout "1s"`])(
    'starts although a file of hooks has an error: %j',
    async (text) => {
      expect((await new Host().start(text)).startsCommand).toBe(true);
    },
  );
});

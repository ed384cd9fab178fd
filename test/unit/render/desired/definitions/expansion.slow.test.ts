import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Mirror } from '../../../../../src/backends/mirror.ts';
import type { KeyUpdate } from '../../../../../src/backends/source.ts';
import { compileGlob } from '../../../../../src/lib/path-match.ts';
import { instantiate } from '../../../../../src/render/confdir/for-each.ts';
import type { Item, Resource } from '../../../../../src/render/confdir/types.ts';
import {
  type Expanded,
  Expansion,
  MAX_ITEMS,
} from '../../../../../src/render/desired/definitions/expansion.ts';
import { MemoryFiles } from '../../scenarios/support/memory-files.ts';
import { resource } from '../../scenarios/support/rig.ts';

function parent(name: string, glob: string, more: Partial<Resource> = {}, prune = true): Resource {
  const root = (more.prefix ?? '') + glob.slice(0, glob.indexOf('/*'));
  return resource(name, { dest: '/out/{{name}}', forEach: { glob, root, subtrees: [''], prune }, ...more });
}

/** Keeps a list of files up to date with an expansion, as the renderer does with its targets. */
class Expander {
  readonly mirror = new Mirror();
  readonly disk = new MemoryFiles(['/out', '/reserved']);
  readonly expansion: Expansion;
  readonly files = new Map<string, Resource>();
  last: Expanded = { resources: [], errors: [], warnings: [] };

  constructor(declared: readonly Resource[]) {
    const deps = {
      files: this.disk,
      mirror: this.mirror,
      policy: { isDaemon: true, isDryRun: false },
      knownItems: async () => [],
      isLeftBehind: () => false,
    };
    this.expansion = new Expansion(deps, [{ directory: '/reserved', name: 'conf.d' }]);
    this.expansion.declare(declared);
  }

  /** Puts the keys that are paired with true, and deletes the others. Returns whether an update is needed. */
  change(keys: readonly (readonly [string, boolean])[]): boolean {
    const revision = this.mirror.revision + 1;
    const changes = keys.map(
      ([key, exists]): KeyUpdate =>
        exists
          ? { type: 'put', pair: { key, value: '', modRevision: revision } }
          : { type: 'delete', key, modRevision: revision },
    );
    return this.expansion.onChange(this.mirror.apply({ revision, changes, committedAtMs: 0 }));
  }

  async update(): Promise<void> {
    const update = await this.expansion.update();
    this.last = update ?? (await this.expansion.expand(() => true));
    for (const dest of update?.removed ?? [...this.files.keys()]) this.files.delete(dest);
    for (const file of this.last.resources) this.files.set(file.dest, file);
  }
}

const lineOf = ({ dest, name, absent }: Resource): string => `${dest} ${name}${absent ? ' absent' : ''}`;

/** Computes the files from all keys. `made` has the items that files were given to earlier, and is updated. */
function naiveFiles(
  declared: readonly Resource[],
  { mirror, disk }: Expander,
  made: Map<string, Item>,
): string[] {
  const itemsOf = (one: Resource): Resource[] => {
    const glob = one.forEach?.glob ?? '';
    const keys = mirror
      .withPrefix(`${one.prefix}/`)
      .map(({ key }) => key.slice(one.prefix.length).split('/', glob.split('/').length).join('/'))
      .filter((key) => key !== '/' && compileGlob(glob).matches(key));
    return [...new Set(keys)].flatMap((key) => instantiate(one, key) ?? []);
  };
  const real = ({ dest }: Resource): string => disk.links.get(dest) ?? dest;
  const wanted = declared.flatMap((one) => (one.forEach === undefined ? [one] : itemsOf(one)));
  const isUncontested = (one: Resource): boolean =>
    !real(one).startsWith('/reserved/') &&
    wanted.every((other) => other === one || real(other) !== real(one));
  const granted = wanted.filter((one) => one.item === undefined || isUncontested(one));
  for (const { dest, item } of granted) if (item !== undefined) made.set(dest, item);
  const pruning = declared.filter(
    (one) => one.forEach?.prune === true && itemsOf(one).length >= one.minEntries,
  );
  const orphans = [...made]
    .filter(
      ([dest, { of }]) => pruning.some(({ name }) => name === of) && !wanted.some((one) => one.dest === dest),
    )
    .map(([dest, { of, key }]) => `${dest} ${of}[${key}] absent`);
  return [...granted.map(lineOf), ...orphans].sort();
}

test('updates agree with a computation from all keys', async () => {
  const name = fc.constantFrom('a', 'b', 'c', 'link', 'plain', 'reserved', 'not allowed');
  const key = fc.tuple(fc.constantFrom('', '/p', '/p/x', '/p/y'), name, fc.constantFrom('', '', '/port'));
  const batch = fc.array(
    fc.tuple(
      fc.oneof(
        { weight: 20, arbitrary: key.map(([up, own, down]) => `${up}/${own}${down}`) },
        { weight: 1, arbitrary: fc.constant('/') },
      ),
      fc.boolean(),
    ),
    { maxLength: 6 },
  );
  const step = fc.record({
    batches: fc.array(batch, { maxLength: 3 }),
    deletesAll: fc.constantFrom('', '/p/x', '/p/y', '/none', '/none'),
    prunes: fc.boolean(),
    reloads: fc.constantFrom(false, false, false, true),
  });
  const settings = fc.record({
    glob: fc.constantFrom('/*', '/x/*', '/*/*', '/*/[ab]'),
    prefix: fc.constantFrom('', '/p'),
    minEntries: fc.nat(3),
    prune: fc.constantFrom(true, true, false),
  });
  const messages = ({ errors, warnings }: Expanded): string[] =>
    [...errors, ...warnings].map(({ message }) => message).sort();

  await fc.assert(
    fc.property(fc.array(settings, { minLength: 1, maxLength: 2 }), fc.array(step), async (all, steps) => {
      const parents = all.map(({ glob, prune, ...more }, at) => parent(`r${at}`, glob, more, prune));
      const declared = [resource('plain'), ...parents];
      const [incremental, full] = [new Expander(declared), new Expander(declared)] as const;
      for (const expander of [incremental, full]) {
        expander.disk.links.set('/out/link', '/out/a').set('/out/reserved', '/reserved/file');
        await expander.update();
      }
      const made = new Map<string, Item>();
      for (const { batches, deletesAll, prunes, reloads } of steps) {
        const deletions = full.mirror.withPrefix(deletesAll).map((pair) => [pair.key, false] as const);
        const isNeeded = [deletions, ...batches].map((keys) => incremental.change(keys)).includes(true);
        if (reloads) incremental.expansion.invalidate();
        if (isNeeded || reloads) await incremental.update();
        for (const keys of [deletions, ...batches]) full.change(keys);
        full.expansion.invalidate();
        await full.update();

        expect([...incremental.files.values()].map(lineOf).sort()).toEqual(naiveFiles(declared, full, made));
        expect(incremental.files).toEqual(full.files);
        expect(messages(incremental.last)).toEqual(messages(full.last));

        for (const { dest } of [...full.files.values()].filter(({ absent }) => absent && prunes)) {
          made.delete(dest);
          for (const { expansion, files } of [incremental, full]) {
            expansion.forget(dest);
            files.delete(dest);
          }
        }
      }
    }),
    { numRuns: 300 },
  );
});

describe('with more items than the maximum', () => {
  const sites = (count: number) => Array.from({ length: count }, (_, at) => [`/sites/${at}`, true] as const);

  test('the known ones keep their files and can be pruned; new ones wait until there is room', async () => {
    const expander = new Expander([parent('web', '/sites/*')]);
    const apply = async (key: string, exists: boolean): Promise<void> => {
      expander.change([[key, exists]]);
      await expander.update();
    };
    expander.change(sites(MAX_ITEMS));
    await expander.update();

    await apply('/sites/x', true);
    const { errors } = expander.last;
    expect(errors).toMatchObject([
      { message: expect.stringContaining('more than 10000 items'), subtrees: ['/sites/x'] },
    ]);
    await apply('/sites/y', true);
    expect(expander.last.errors).toMatchObject([{ message: errors[0]?.message }]);
    expander.expansion.invalidate();
    await expander.update();
    expect(expander.files.size).toBe(MAX_ITEMS);

    await apply('/sites/0', false);
    expect(expander.last.resources.map(lineOf)).toEqual(['/out/0 web[/sites/0] absent']);
    await apply('/sites/y', false);
    expect(expander.last.errors).toEqual([]);
    expect(expander.files.has('/out/x')).toBe(true);
  });

  test('a new for_each makes no file', async () => {
    const expander = new Expander([parent('web', '/sites/*')]);
    expander.change(sites(MAX_ITEMS + 1));
    await expander.update();
    expect(expander.last).toMatchObject({ resources: [], errors: [{ subtrees: [''] }] });
  });
});

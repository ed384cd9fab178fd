import { describe, expect, test, vi } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { STARTS_WITH_OLD_FILES } from '../../../../support/messages.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { WEB } from '../support/service-pair.ts';

const TIMEOUT_MS = 10_000;

/** A renderer on the disk of `earlier`, whose source stays silent. */
async function withoutKeys({ files }: Rig, ...resources: readonly Resource[]): Promise<Rig> {
  const rig = new Rig({
    files: files.reboot('all'),
    source: sourceOf({ '/a': '2' }, 9),
    keysTimeoutMs: TIMEOUT_MS,
  });
  await rig.renderer.start();
  await rig.configure(...resources);
  return rig;
}

async function verdictOf(rig: Rig): Promise<string | undefined> {
  await rig.advance(TIMEOUT_MS);
  const line = () => rig.log.findLast((text) => text.includes('no keys have arrived'));
  await vi.waitUntil(line, { timeout: 30_000, interval: 1 });
  return line();
}

const isComplete = ({ events }: Rig): boolean => events.some(({ type }) => type === 'complete');
const rendered = (...resources: readonly Resource[]): Promise<Rig> =>
  new Rig({ source: sourceOf({ '/a': '1', '/sites/one': '' }) }).template('x', '$/a').start(...resources);

describe("a supervised command whose keys don't arrive", () => {
  test('may start with the files in place after the timeout, which change when the keys do arrive', async () => {
    const rig = await withoutKeys(await rendered(resource('x')), resource('x'));
    await rig.advance(TIMEOUT_MS - 1);
    expect(isComplete(rig)).toBe(false);
    expect(await verdictOf(rig)).toContain(STARTS_WITH_OLD_FILES);
    expect(isComplete(rig)).toBe(true);
    rig.source.sendSnapshot();
    await rig.renderer.idle();
    expect(rig.out('x')).toBe('2');
  });

  test('waits while conf.d has an error', async () => {
    const rig = await withoutKeys(await rendered(resource('x')), resource('x'));
    const problem = { ...resource('y').position, severity: 'error', message: 'unknown key' } as const;
    await rig.renderer.setConfiguration({ resources: [resource('x')], hooks: [], problems: [problem] });
    expect(await verdictOf(rig)).toContain('y.toml:1:1: unknown key');
    expect(isComplete(rig)).toBe(false);
  });

  test('waits while a file is missing', async () => {
    const rig = await withoutKeys(await rendered(resource('x')), resource('x'));
    await rig.files.remove('/out/x');
    expect(await verdictOf(rig)).toContain("/out/x doesn't exist");
    expect(isComplete(rig)).toBe(false);
    rig.files.put('/out/x', '1');
    await rig.advance(TIMEOUT_MS);
    await vi.waitUntil(() => isComplete(rig), { timeout: 30_000, interval: 1 });
  });

  test("doesn't start with a file that confetd has never rendered, unless that is paused", async () => {
    const rig = await withoutKeys(new Rig().template('x', '$/a'), resource('x'));
    rig.files.put('/out/x', 'welcome');
    expect(await verdictOf(rig)).toContain('nothing shows that confetd has rendered /out/x');
    expect(isComplete(rig)).toBe(false);
    await rig.renderer.controls.pause('/out/x', 0, 'me');
    await rig.advance(TIMEOUT_MS);
    await vi.waitUntil(() => isComplete(rig), { timeout: 30_000, interval: 1 });
  });

  test.each<Partial<Resource>>([{ checkCmd: 'check {{src}}' }, { verifyCmd: 'verify' }])(
    'waits while a file fails %j',
    async (more) => {
      const rig = await withoutKeys(await rendered(resource('x', more)), resource('x', more));
      rig.onRun = () => 1;
      expect(await verdictOf(rig)).toMatch(/waits for them: \/out\/x: .*exit 1/);
      expect(isComplete(rig)).toBe(false);
    },
  );

  test.each(['/state', undefined])(
    'never starts with half of a swap; state directory: %s',
    async (stateDirectory) => {
      const pair = ['x', 'y'].map((name) => resource(name, { groupName: 'pair', reloadCmd: 'reload' }));
      const settings = { stateDirectory, options: { startsCommand: true } };
      const found = new Set<string>();
      for (let step = 0, isFinished = false; !isFinished; step++) {
        const first = new Rig({ source: sourceOf({ '/a': '1' }), ...settings });
        await first
          .template('x', '$/a')
          .template('y', '$/a')
          .start(...pair);
        first.files.crashAt = first.files.steps + step;
        isFinished = await Promise.race([
          first.files.crashed.then(() => false),
          first.put({ '/a': '2' }).then(() => true),
        ]);
        const rig = new Rig({ files: first.files.reboot('all'), ...settings, keysTimeoutMs: TIMEOUT_MS });
        const crashed = `${rig.out('x')}${rig.out('y')}`;
        found.add(crashed);
        await rig.renderer.start();
        await rig.configure(...pair);
        const verdict = await verdictOf(rig);
        if (isComplete(rig)) expect(rig.out('x'), `after step ${step}, from ${crashed}`).toBe(rig.out('y'));
        else
          expect([stateDirectory, verdict]).toEqual([undefined, expect.stringContaining('was interrupted')]);
      }
      expect(found.size).toBeGreaterThan(2);
    },
  );

  test('needs the records and the files of the items of a for_each', async () => {
    const forEach = { glob: '/sites/*', root: '/sites', subtrees: ['/a'], prune: true };
    const sites = resource('x', { dest: '/out/{{name}}', subtrees: ['/sites', '/a'], forEach });
    const unknown = await withoutKeys(new Rig().template('x', '$/a'), sites);
    expect(await verdictOf(unknown)).toContain('no state directory shows');
    expect(await verdictOf(await withoutKeys(await rendered(sites), sites))).toContain('last good files');
    const lost = await withoutKeys(await rendered(sites), sites);
    await lost.files.remove('/out/one');
    expect(await verdictOf(lost)).toContain("/out/one doesn't exist");
  });
});

describe('a supervised command in a container whose image has the file', () => {
  function container(template: string, keys: Record<string, string>): Rig {
    const rig = new Rig({ source: sourceOf(keys), options: { startsCommand: true } });
    rig.files.put('/out/x', 'welcome');
    return rig.template('x', template);
  }

  test('starts with the rendered file, although one of its lists is empty', async () => {
    const rig = await container('$/a */deny/*', { '/a': '1' }).start(resource('x', WEB));
    expect([rig.out('x'), isComplete(rig)]).toEqual(['1 ', true]);
  });

  test.each<[string, string, Partial<Resource>]>([
    ['an empty store', '*/s/* */deny/*', {}],
    ['a missing key', '$/s/a */deny/*', {}],
    ['min_entries', '*/s/* */deny/*', { minEntries: 1 }],
  ])("waits while %s keeps the image's file in place", async (_cause, template, more) => {
    const rig = await container(template, {}).start(
      resource('x', { ...WEB, subtrees: ['/deny', '/s'], ...more }),
    );
    expect([rig.out('x'), isComplete(rig)]).toEqual(['welcome', false]);
    expect(rig.log.join('\n')).toContain("the supervised command doesn't start until /out/x is up to date");
    await rig.put({ '/s/a': '1' });
    expect([rig.out('x'), isComplete(rig)]).toEqual(['1 ', true]);
  });

  test('starts with a blocked file that confetd has rendered earlier', async () => {
    const guarded = resource('x', { subtrees: ['/a'], minEntries: 1 });
    const { files } = await rendered(guarded);
    const rig = await new Rig({ files: files.reboot('all'), source: sourceOf({}, 9) }).start(guarded);
    expect([rig.status('x').state, rig.out('x'), isComplete(rig)]).toEqual(['blocked', '1', true]);
  });
});

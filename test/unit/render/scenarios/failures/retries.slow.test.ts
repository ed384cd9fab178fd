import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { ANY, reasonPattern } from '../../../../support/reasons.ts';
import { systemError } from '../support/memory-files.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { both, pair, started, WEB } from '../support/service-pair.ts';

describe.each<[string, Partial<Resource>]>([
  ['a verify command', { verifyCmd: 'verify' }],
  ['the service', {}],
])('two files that %s accepts only if they match', (_who, settings) => {
  async function matching(): Promise<Rig> {
    const rig = await started({}, settings);
    rig.onRun = () => (rig.out('x') === rig.out('y') ? 0 : 1);
    rig.service.refuses = ({ x, y }) => x !== y;
    return rig;
  }

  test.each([
    ['/a', '/b'],
    ['/b', '/a'],
  ])('are applied when %s and then %s change, and the second change succeeds', async (first, second) => {
    const rig = await matching();
    expect((await rig.wait(await rig.put({ [first]: '2' }), 1)).errors).toHaveLength(1);
    const waiting = rig.wait(rig.source.put({ [second]: '2' }), 1_000);
    expect(await waiting).toMatchObject({ errors: [], timedOut: false });
    expect(rig.service.running).toEqual({ x: '2', y: '2' });
    expect(rig.statuses().map(({ state }) => state)).toEqual(['up_to_date', 'up_to_date']);
  });

  test('are applied if confetd restarts in between', async () => {
    const rig = await matching();
    await rig.put({ '/a': '2' });
    await rig.renderer.shutdown();
    rig.source.put({ '/b': '2' });
    const again = new Rig({ source: rig.source, service: rig.service, files: rig.files.reboot('all') });
    again.onRun = () => (again.out('x') === again.out('y') ? 0 : 1);
    await again.start(...pair(settings));
    expect(rig.service.running).toEqual({ x: '2', y: '2' });
  });
});

describe('the main file of a service', () => {
  /** The main file names the value of another file, which has to be in place. */
  async function withMain(): Promise<Rig> {
    const rig = new Rig({ source: sourceOf({ '/a': '1', '/b': '1' }) })
      .template('x', '$/a')
      .template('y', '$/b');
    rig.onRun = (command) => {
      const main = command.startsWith('check')
        ? rig.files.text(command.slice('check '.length))
        : rig.out('x');
      return Number(main) <= Number(rig.out('y')) ? 0 : 1;
    };
    await rig.start(
      resource('x', { ...WEB, checkCmd: 'check {{.src}}', combinedVerifyCmd: 'verify' }),
      resource('y', { ...WEB, verifyCmd: 'verify' }),
    );
    rig.ran.length = 0;
    return rig;
  }

  test('is verified instead of checked if it changes with a file that it needs', async () => {
    const rig = await withMain();
    await rig.put({ '/a': '2', '/b': '2' });
    expect([both(rig), rig.commands]).toEqual([['2', '2'], ['verify']]);
  });

  test('is checked before the swap if it changes alone, and follows the file that it needs', async () => {
    const rig = await withMain();
    await rig.put({ '/a': '2' });
    expect(rig.files.seen.get('/out/x')).toEqual(new Set(['1']));
    await rig.put({ '/b': '2' });
    await rig.advance(1_000);
    expect(both(rig)).toEqual(['2', '2']);
  });
});

describe('a broken file delays no other', () => {
  test('if both are made from the same key', async () => {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a').template('y', '$/a');
    await rig.start(...pair());
    await rig.template('x', 'bad $/a').configure(...pair());
    await rig.renderer.idle();
    for (const value of ['2', '3', '4']) {
      await rig.put({ '/a': value });
      expect(rig.service.running).toEqual({ x: '1', y: value });
    }
  });

  test('for long if both keep changing, and have never been tried apart', async () => {
    const rig = await started({}, { verifyCmd: 'verify' });
    rig.onRun = () => (rig.out('x')?.startsWith('bad') === true ? 1 : 0);
    for (let step = 0; step < 30; step++) {
      await rig.put({ '/a': `bad ${step}`, '/b': `${step}` });
      await rig.advance(100);
    }
    expect(rig.service.running).toEqual({ x: '1', y: '29' });
  });

  test('if it keeps changing while its check runs', async () => {
    const rig = await started({}, { checkCmd: 'check {{.dest}}' });
    await rig.put({ '/b': 'bad' });
    let checks = 0;
    rig.onRun = (command) => {
      const isStaged = rig.files.paths('/out').some((path) => rig.files.text(path)?.startsWith('broken'));
      if (command !== 'check /out/x' || !isStaged) return 0;
      if (++checks < 20 && rig.out('y') === '1') rig.source.put({ '/a': `broken ${checks}` });
      return 1;
    };
    await rig.put({ '/a': 'broken', '/b': '2' });
    expect([rig.out('y'), checks]).toEqual(['2', 2]);
  });

  test('if its swap fails', async () => {
    const rig = await started();
    rig.files.fail = (step, path) =>
      step === 'rename' && path === '/out/x' ? systemError('EPERM', path) : undefined;
    const { errors } = await rig.wait(await rig.put({ '/a': '2', '/b': '2' }), 1);
    expect(errors).toEqual([expect.stringMatching(/^\/out\/x: EPERM/)]);
    expect(rig.service.applied.slice(1)).toEqual(['change x=1 y=2']);
  });
});

describe('a rollback that cannot be written', () => {
  async function stalled(): Promise<Rig> {
    const rig = await started();
    rig.service.during = () => {
      rig.files.fail = (step, path) =>
        step === 'rename' && path === '/out/x' ? systemError('EIO', path) : undefined;
    };
    await rig.put({ '/a': 'bad' });
    rig.service.during = () => {};
    return rig;
  }

  test('blocks the other files of its group, says why, and releases them when it is done', async () => {
    const rig = await stalled();
    const { errors } = await rig.wait(await rig.put({ '/b': '2' }), 1);
    const blocked = reasonPattern({
      code: 'GroupBlocked',
      by: '/out/x',
      cause: { code: 'TemplateFailed', detail: ANY },
    });
    expect(errors).toEqual([expect.stringMatching(`^/out/y: blocked: ${blocked.source}`)]);
    rig.files.fail = () => undefined;
    await rig.advance(60_000);
    expect(rig.service.running).toEqual({ x: '1', y: '2' });
  });

  test('is replaced by another attempt when an operator accepts the file', async () => {
    const rig = await stalled();
    rig.service.refuses = () => false;
    await rig.renderer.controls.accept('/out/x');
    await rig.renderer.idle();
    expect([rig.service.running, rig.status('x').state]).toEqual([{ x: 'bad', y: '1' }, 'up_to_date']);
  });
});

test('a stalled rollback that an operator overrules still loads no file that fails its verification', async () => {
  const rig = await started({}, { verifyCmd: 'verify' });
  rig.onRun = () => {
    rig.files.fail = (step, path) =>
      step === 'rename' && path === '/out/x' ? systemError('EIO', path) : undefined;
    return 1;
  };
  await rig.put({ '/a': '2' });
  await rig.renderer.controls.accept('/out/x');
  await rig.renderer.idle();
  expect([rig.service.running, rig.status('x').state]).toEqual([{ x: '1', y: '1' }, 'failed']);
});

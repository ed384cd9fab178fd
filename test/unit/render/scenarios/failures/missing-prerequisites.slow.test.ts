import { describe, expect, test } from 'vitest';
import { type Rig, resource } from '../support/rig.ts';
import { pair, started, WEB } from '../support/service-pair.ts';

const VERIFIED = { verifyCmd: 'verify' };
const noFile = (path: string): string => `open() "${path}" failed (2: No such file or directory) in /out/x:1`;

/** The new content of x fails its verification with `output` unless `isPresent`. */
async function lacking(output: string, isPresent: (rig: Rig) => boolean = () => false) {
  const rig = await started({}, VERIFIED);
  const seen = { failures: 0 };
  rig.output = () => (rig.out('x') === 'new' ? output : '');
  rig.onRun = () => {
    if (rig.out('x') !== 'new' || isPresent(rig)) return rig.out('y') === 'invalid' ? 1 : 0;
    seen.failures++;
    return 1;
  };
  await rig.put({ '/a': 'new' });
  return { rig, seen };
}

async function pass(rig: Rig, minutes: number): Promise<void> {
  for (let step = 0; step < minutes * 4; step++) await rig.advance(15_000);
}

describe('a file that lacks something on the host', () => {
  test.each([
    ['a file', noFile('/out/a.crt'), (rig: Rig) => rig.files.put('/out/a.crt', '')],
    ['a directory', noFile('/logs/a.log'), (rig: Rig) => rig.files.makeDirectory('/logs')],
    [
      'a host name',
      'host not found in upstream "db:80"',
      (rig: Rig) => Object.assign(rig, { resolve: async () => ['10.0.0.1'] }),
    ],
  ])(
    'stays out while %s is missing, and is applied within a minute afterwards',
    async (_what, output, add) => {
      let isPresent = false;
      const { rig, seen } = await lacking(output, () => isPresent);
      await pass(rig, 10);
      expect([seen.failures, rig.status('x').state]).toEqual([1, 'failed']);
      // Each change of another file is worth one attempt, after which confetd goes on looking.
      for (const value of ['2', '3', 'invalid']) {
        await rig.put({ '/b': value });
        await pass(rig, 10);
      }
      expect([seen.failures, rig.status('x').state, rig.out('y')]).toEqual([4, 'failed', '3']);
      isPresent = true;
      await Promise.resolve(add(rig));
      await pass(rig, 1);
      expect(rig.service.running?.x).toBe('new');
    },
  );

  test('is tried once an hour, for an operator, and with new content', async () => {
    const { rig, seen } = await lacking(noFile('/out/a.crt'));
    await pass(rig, 65);
    expect(seen.failures).toBe(2);
    rig.renderer.controls.retry(undefined);
    await rig.renderer.idle();
    expect(seen.failures).toBe(3);
    await rig.put({ '/a': '2' });
    expect(rig.out('x')).toBe('2');
  });

  test('follows a managed file that the service knows under another path', async () => {
    const { rig } = await lacking(noFile('/container/y'), (one) => one.out('y') === '2');
    await rig.put({ '/b': '2' });
    await pass(rig, 1);
    expect(rig.out('x')).toBe('new');
  });

  test('is applied at once if it is written again, together with the missing file', async () => {
    const { rig } = await lacking(noFile('/container/y'), (one) => one.out('y') === '2');
    await rig.put({ '/a': '1' });
    await rig.put({ '/a': 'new', '/b': '2' });
    expect([rig.out('x'), rig.out('y')]).toEqual(['new', '2']);
  });

  test('stays out if the missing file has the same name in another directory', async () => {
    const { rig, seen } = await lacking(noFile('/certificates/x'));
    await pass(rig, 10);
    expect(seen.failures).toBe(1);
  });

  test('is tried together with the missing file if that fails without it', async () => {
    const { rig } = await lacking(noFile('/out/z'));
    rig.onRun = () => ((rig.out('x') === 'new') === (rig.out('z') !== undefined) ? 0 : 1);
    await rig.template('z', '$/b').configure(...pair(VERIFIED), resource('z', { ...WEB, ...VERIFIED }));
    await pass(rig, 1);
    expect([rig.out('x'), rig.out('z')]).toEqual(['new', '1']);
  });
});

import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { both, started } from '../support/service-pair.ts';
import { SPEC } from '../support/simulated-service.ts';

const service = { ...SPEC, deferrableCheck: 'parse' };
const MAIN: Partial<Resource> = { service, checkCmd: 'parse {{.src}}', combinedVerifyCmd: 'parse' };
const FRAGMENT: Partial<Resource> = { service, verifyCmd: 'parse' };

async function deferring(checks: 'beside' | 'never', resource: Partial<Resource>) {
  const rig = await started({}, resource);
  rig.service.checks = checks;
  rig.ran.length = 0;
  return rig;
}

describe("a recipe's check that the service defers", () => {
  test.each([MAIN, FRAGMENT])("isn't run for a runtime update", async (resource) => {
    const rig = await deferring('never', resource);
    await rig.put({ '/a': '2' });
    expect([rig.commands, rig.status('x').state]).toEqual([[], 'up_to_date']);
  });

  test('is run once for all files', async () => {
    const rig = await deferring('beside', FRAGMENT);
    await rig.put({ '/a': '2', '/b': '2' });
    expect([rig.commands, both(rig)]).toEqual([['parse'], ['2', '2']]);
  });

  test.each([MAIN, FRAGMENT])('has the files restored if it fails, without a reload', async (resource) => {
    const rig = await deferring('beside', resource);
    rig.onRun = () => (rig.out('x') === '2' ? 1 : 0);
    const { reloads } = rig.service;
    await rig.put({ '/a': '2' });
    expect([rig.out('x'), rig.service.reloads]).toEqual(['1', reloads]);
    expect(rig.status('x')).toMatchObject({ state: 'failed', lastError: expect.stringContaining('verify') });
  });

  test('gives later reloads more time only if it has passed', async () => {
    const rig = await deferring('beside', FRAGMENT);
    await rig.put({ '/a': '2' });
    expect(rig.service.changes.at(-1)?.checkMs).toBe(1);
    rig.onRun = () => (rig.out('x') === '3' ? 1 : 0);
    await rig.put({ '/a': '3' });
    // A file that still counts as failed would be checked first.
    await rig.put({ '/a': '2' });
    await rig.put({ '/a': '4' });
    expect(rig.service.changes.at(-1)?.checkMs).toBe(0);
  });

  test('has the files restored if confetd stops before it has run', async () => {
    const rig = await deferring('never', FRAGMENT);
    let stopped: Promise<void> | undefined;
    rig.service.during = () => {
      stopped ??= rig.renderer.shutdown(0);
      rig.clock.advance(0);
    };
    await rig.put({ '/a': '2' });
    await stopped;
    expect(rig.out('x')).toBe('1');
  });

  test("doesn't include the commands of a resource, even one with the same text", async () => {
    const rig = await deferring('never', { ...FRAGMENT, checkCmd: 'lint', ownCommands: ['lint', 'parse'] });
    await rig.put({ '/a': '2' });
    expect(rig.commands).toEqual(['lint', 'parse']);
  });
});

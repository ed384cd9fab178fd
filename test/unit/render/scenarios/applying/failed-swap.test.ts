import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { systemError } from '../support/memory-files.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { SPEC } from '../support/simulated-service.ts';

describe.each<[string, Partial<Resource>, string, RegExp]>([
  ['backup', { backup: 1 }, 'rename', /\/backup\//],
  ['rename', {}, 'rename', /^\/out\/x$/],
  ['write in place', { inPlace: true }, 'overwrite', /^\/out\/x$/],
])('a swap whose %s fails', (_name, settings, failingStep, failingPath) => {
  /** Applies the value 1, and fails with the value 2, also at the retries. */
  async function failed(more: Partial<Resource>): Promise<Rig> {
    const rig = new Rig({ source: sourceOf({ '/a': '1' }) }).template('x', '$/a');
    await rig.start(resource('x', { onDrift: 'report', ...settings, ...more }));
    rig.files.fail = (step, path) =>
      step === failingStep && failingPath.test(path) ? systemError('ENOSPC', path) : undefined;
    await rig.put({ '/a': '2' });
    for (let retry = 0; retry < 4; retry++) await rig.advance(60_000);
    expect(rig.out('x')).toBe('1');
    expect(rig.status('x')).toMatchObject({ state: 'failed', lastError: expect.stringContaining('ENOSPC') });
    expect(rig.files.paths('/out')).toEqual(['/out/x']);
    return rig;
  }

  async function repair(rig: Rig): Promise<void> {
    rig.files.fail = () => undefined;
    await rig.advance(600_000);
    expect(rig.out('x')).toBe('2');
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', lastError: '' });
  }

  test('runs neither verify_cmd nor reload_cmd, and is applied when the disk works again', async () => {
    const rig = await failed({ verifyCmd: 'verify', reloadCmd: 'reload' });
    expect(rig.commands).toEqual(['verify', 'reload']);
    await repair(rig);
    expect(rig.commands).toEqual(['verify', 'reload', 'verify', 'reload']);
  });

  test('reloads no service, and is applied when the disk works again', async () => {
    const rig = await failed({ service: SPEC });
    expect(rig.service.applied).toEqual(['change x=1']);
    await repair(rig);
    expect(rig.service.applied).toEqual(['change x=1', 'change x=2']);
  });
});

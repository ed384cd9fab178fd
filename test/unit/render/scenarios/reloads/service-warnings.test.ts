import { describe, expect, test, vi } from 'vitest';
import type { WarningSource } from '../../../../../src/services/types.ts';
import { NO_FINDINGS } from '../../../../support/configuration-inspector.ts';
import { started } from '../support/service-pair.ts';
import { SPEC } from '../support/simulated-service.ts';

const CHECK = 'web -t';

/** A service that warns of a file that contains `odd` when it is checked, and of one with `late` only when it reloads. */
async function warningService(hasBeenSeen = true) {
  const rig = await started(
    {},
    { service: { ...SPEC, deferrableCheck: CHECK }, verifyCmd: CHECK, checkUser: '' },
  );
  const causes = { check: 'odd', reload: 'late' };
  Object.assign(rig.service, {
    configuration: {
      ...NO_FINDINGS,
      checkContext: async () => ({ secrets: {} }),
      readWarnings: (_output: string, source: WarningSource) =>
        source === 'analysis'
          ? undefined
          : [causes.check, causes[source]]
              .filter((word, index) => (index === 0 || source === 'reload') && rig.out('x')?.includes(word))
              .map((text) => ({ text, path: undefined, fingerprint: text })),
    },
  });
  if (hasBeenSeen) {
    await rig.put({ '/a': 'plain' });
    await rig.advance(60_000);
  }
  rig.ran.length = 0;
  const warningsOf = async (keys: Record<string, string>) =>
    (await rig.wait(await rig.put(keys), 1)).warnings;
  return { rig, warningsOf, causes };
}

describe('the warnings of a service', () => {
  test('are reported once, whether they come from the check, the reload or both, and cost no parse', async () => {
    const { rig, warningsOf } = await warningService();
    expect(await warningsOf({ '/a': 'odd' })).toEqual(['/out/x: web warns: odd']);
    await rig.advance(60_000);
    expect(await warningsOf({ '/a': 'odd late' })).toEqual([
      '/out/x: web warns: odd',
      '/out/x: web warns: late',
    ]);
    await rig.advance(60_000);
    expect(await warningsOf({ '/b': '2' })).toEqual([]);
    await rig.advance(60_000);
    expect(rig.commands).toEqual([CHECK, CHECK, CHECK]);
  });

  test("are checked once more after somebody else's reload, and end with their cause", async () => {
    const { rig, warningsOf } = await warningService();
    const shown = () => rig.renderer.status().resources[0]?.status?.warnings;
    await warningsOf({ '/a': 'odd' });
    rig.service.restart();
    await rig.renderer.look('cheap');
    await rig.advance(60_000);
    expect([rig.commands, shown()?.length]).toEqual([[CHECK, CHECK], 1]);
    await warningsOf({ '/a': 'even' });
    expect(shown()).toEqual([]);
  });

  test.each(['odd', 'late'])(
    'are reported again for the same value, and for another one that causes them: %s',
    async (value) => {
      const { warningsOf } = await warningService();
      expect(await warningsOf({ '/a': value })).toHaveLength(1);
      expect(await warningsOf({ '/a': value })).toHaveLength(1);
      expect(await warningsOf({ '/a': `${value} 2` })).toHaveLength(1);
      expect(await warningsOf({ '/a': 'good' })).toEqual([]);
    },
  );

  test('of the first reload that confetd sees are blamed on no change, then or later', async () => {
    const { rig, warningsOf } = await warningService(false);
    expect(await warningsOf({ '/a': 'late' })).toEqual([]);
    await rig.advance(60_000);
    expect(await warningsOf({ '/a': 'late 2' })).toEqual([]);
  });

  test('are not new because they were beyond the end of a long log before', async () => {
    const { rig, warningsOf } = await warningService(false);
    const activate = rig.service.activate.bind(rig.service);
    vi.spyOn(rig.service, 'activate').mockImplementationOnce(async (...args) => ({
      ...(await activate(...args)),
      output: 'a proxy has stopped\n'.repeat(20),
    }));
    await warningsOf({ '/a': 'plain' });
    await rig.advance(60_000);
    expect(await warningsOf({ '/a': 'late' })).toEqual([]);
  });

  test('of a change that is rolled back are dropped', async () => {
    const { rig } = await warningService();
    await rig.put({ '/a': 'odd bad' });
    expect(rig.renderer.status().resources[0]?.status?.warnings).toEqual([]);
  });
});

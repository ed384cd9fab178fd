import { expect, test, vi } from 'vitest';
import { ConfetdError } from '../../../../../src/lib/errors.ts';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { NO_FINDINGS } from '../../../../support/configuration-inspector.ts';
import { started } from '../support/service-pair.ts';
import { SPEC } from '../support/simulated-service.ts';

const CONTEXT = {
  credentials: undefined,
  variables: {},
  inheritsVariables: false,
  directory: '/',
  args: [],
  secrets: {},
};
const RECIPE = { service: { ...SPEC, cleanupCmd: 'clean up' }, checkUser: 'www' };

async function withRecipe(more: Partial<Resource>) {
  const rig = await started({}, { ...RECIPE, ...more });
  const checkContext = vi.fn(async (_user: string) => CONTEXT);
  Object.assign(rig.service, { configuration: { ...NO_FINDINGS, checkContext } });
  rig.ran.length = 0;
  return { rig, checkContext };
}

test.each([{ checkCmd: 'examine' }, { verifyCmd: 'examine' }])(
  'cleans up after %j only if the change is refused',
  async (command) => {
    const { rig, checkContext } = await withRecipe(command);
    await rig.put({ '/a': '2' });
    expect(rig.commands).toEqual(['examine']);
    expect(checkContext.mock.calls).toEqual([['www']]);

    rig.ran.length = 0;
    const inPlace: unknown[] = [];
    rig.onRun = () => (inPlace.push(rig.out('x')) === 1 ? 1 : 0);
    await rig.put({ '/a': '3' });
    // A check that fails is repeated with the previous file.
    expect([rig.commands, inPlace.at(-1)]).toEqual([['examine', 'examine', 'clean up'], '2']);
  },
);

test.each([{ checkCmd: 'examine' }, { verifyCmd: 'examine' }])(
  'keeps the file if %j has no context',
  async (command) => {
    const { rig, checkContext } = await withRecipe(command);
    checkContext.mockRejectedValue(new ConfetdError('config', 'no environment file'));
    const { errors } = await rig.wait(await rig.put({ '/a': '2' }), 1);
    expect(JSON.stringify(errors)).toContain('no environment file');
    expect([rig.commands, rig.out('x')]).toEqual([[], '1']);
  },
);

test("runs a resource's own command without the context of the service", async () => {
  const { rig, checkContext } = await withRecipe({ checkCmd: 'own', ownCommands: ['own'] });
  await rig.put({ '/a': '2' });
  expect([rig.commands, checkContext.mock.calls]).toEqual([['own'], []]);
});

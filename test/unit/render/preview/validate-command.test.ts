import { expect, test } from 'vitest';
import { REASONS } from '../../../../src/render/model/reasons/table.ts';
import { Previewer } from '../../../../src/render/preview/previewer.ts';
import type { Sandbox } from '../../../../src/render/preview/sandbox/types.ts';
import { abridgeItems, checkOutput } from '../../../../src/render/preview/validate-command.ts';
import { Rig, resource, sourceOf } from '../scenarios/support/rig.ts';

/** Validates 300 sites, whose verify command finds an error in one of them. */
async function validate(template: string) {
  const sites = Array.from({ length: 300 }, (_, index) => [`/sites/${100 + index}`, 'x']);
  const { deps, source } = new Rig({ source: sourceOf(Object.fromEntries(sites)) }).template(
    'site',
    template,
  );
  const sandbox: Sandbox = async () => [
    { type: 'ran', ok: false, exit: { type: 'exited', code: 1 }, output: 'bad in /out/250:1', durationMs: 1 },
  ];
  const { signal } = new AbortController();
  const forEach = { glob: '/sites/*', root: '/sites', subtrees: [''], prune: true };
  const { problems } = await checkOutput(
    new Previewer({ deps, confdir: '/c', strict: false, signal, sandbox }),
    [resource('site', { dest: '/out/{{name}}', subtrees: [''], forEach, verifyCmd: 'verify' })],
    { path: 'keys.yaml', keys: await source.load(), runsCheckCommands: true },
  );
  return abridgeItems(problems).map(({ message }) => message);
}

test('equal errors name their items, in a few lines', async () => {
  expect(await validate('$/missing')).toEqual([
    ...[100, 101, 102].map((name) => expect.stringContaining(`item "/sites/${name}", /out/${name}: `)),
    expect.stringMatching(/^the same for 297 more items: "\/sites\/103", .{0,200}$/),
  ]);
});

test.each([
  ['needs it', 'main:8: failed to open pattern file </out/map>', []],
  ['fails for another reason', 'main:3: unknown keyword', ['/out/main']],
])('beside a template that fails, a file whose check %s', async (_, output, blamed) => {
  const { deps, source } = new Rig({ source: sourceOf({ '/a': '1' }) })
    .template('main', 'ok')
    .template('map', '$/missing');
  const sandbox: Sandbox = async () => [
    { type: 'ran', ok: false, exit: { type: 'exited', code: 1 }, output, durationMs: 1 },
  ];
  const { signal } = new AbortController();
  const { problems } = await checkOutput(
    new Previewer({ deps, confdir: '/c', strict: false, signal, sandbox }),
    [
      resource('main', { dest: '/out/main', subtrees: [''], verifyCmd: 'verify' }),
      resource('map', { dest: '/out/map', subtrees: [''] }),
    ],
    { path: 'keys.yaml', keys: await source.load(), runsCheckCommands: true },
  );
  expect(problems.filter(({ isExpected }) => !isExpected).map(({ message }) => message)).toEqual([
    ...blamed.map((dest) => expect.stringContaining(`${dest}: ${REASONS.VerifyFailed.summary}`)),
    expect.stringContaining('/missing'),
  ]);
  expect(problems.filter(({ isExpected }) => isExpected).map(({ message }) => message)).toEqual(
    blamed.length === 0 ? ['/out/main is unchecked until /out/map can be rendered'] : [],
  );
});

test('a command that examines all items is reported with the one that it names', async () => {
  expect(await validate('ok')).toEqual([
    expect.stringContaining(`item "/sites/250", /out/250: ${REASONS.VerifyFailed.summary}`),
  ]);
});

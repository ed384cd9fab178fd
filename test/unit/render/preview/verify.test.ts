import { expect, it } from 'vitest';
import type { SandboxResult } from '../../../../src/render/preview/sandbox/types.js';
import { verifyInSandbox } from '../../../../src/render/preview/verify.js';
import { Rig, resource } from '../engine/rig.js';

const exited = (code: number): SandboxResult & { type: 'ran' } => ({
  type: 'ran',
  ok: code === 0,
  exit: { type: 'exited', code },
  output: `exit ${code}`,
  durationMs: 1,
});
const TIMED_OUT: SandboxResult = { ...exited(1), exit: { type: 'timedOut', timeoutMs: 1 } };

it.each<[string, readonly SandboxResult[], readonly SandboxResult[], unknown]>([
  ['the commands pass', [exited(0), exited(0)], [], 'passed'],
  ['one fails only with the new files', [exited(0), exited(1)], [exited(0)], exited(1)],
  ['it fails with the previous files too', [exited(0), exited(1)], [exited(1)], 'unavailable'],
  [
    'one fails with any files, and one with the new',
    [exited(1), exited(2)],
    [exited(1), exited(0)],
    exited(2),
  ],
  ['one times out', [exited(0), TIMED_OUT], [exited(0)], 'unavailable'],
  ['one lacks privileges', [exited(0), { ...exited(1), type: 'denied' }], [exited(0)], 'unavailable'],
  ['there is no sandbox', [], [], 'unavailable'],
])('the verdict of the sandbox if %s', async (_case, withNew, withPrevious, expected) => {
  const files = ['a', 'b'].map((name) => ({
    resource: resource(name, { verifyCmd: `verify ${name}` }),
    content: Buffer.from('new'),
    previous: Buffer.from('previous'),
    revision: 2,
  }));
  const verdict = await verifyInSandbox(new Rig().deps, files, new AbortController().signal, async (shown) =>
    shown.every(({ content }) => String(content) === 'new') ? withNew : withPrevious,
  );
  expect(verdict).toEqual(expected);
});

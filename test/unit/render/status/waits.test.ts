import { expect, test } from 'vitest';
import { FileSet } from '../../../../src/render/desired/file/file-set.ts';
import { type WaitedFiles, Waits } from '../../../../src/render/status/waits.ts';
import { createMirror } from '../../templates/support.ts';
import { Rig } from '../scenarios/support/rig.ts';

const NO_FILES: WaitedFiles = {
  files: new FileSet(),
  scheduleOf: () => expect.unreachable(),
  assess: () => expect.unreachable(),
  awaitingRedefinition: () => [],
};

test.each([
  ['after', true],
  ['before', false],
])('a wait whose source is lost %s its revision has arrived is answered: %s', async (_when, isAnswered) => {
  const { clock } = new Rig();
  const keys = { known: 1, isConnected: isAnswered };
  const waits = new Waits(clock, NO_FILES, {
    mirror: () => createMirror({}),
    knownRevision: () => keys.known,
    hasArrived: () => keys.isConnected,
  });
  const report = waits.wait({ revision: 2, timeoutMs: 1_000 });
  // The items of a for_each become known only now.
  Object.assign(keys, { known: 2, isConnected: false });
  waits.update();
  clock.advance(1_000);
  expect((await report).timedOut).toBe(!isAnswered);
});

test('a wait that begins after the shutdown is answered at once', async () => {
  const waits = new Waits(new Rig().clock, NO_FILES, {
    mirror: () => createMirror({}),
    knownRevision: () => 1,
    hasArrived: () => false,
  });
  void waits.close();
  const report = waits.wait({ revision: 2, timeoutMs: 1_000 });
  expect(await Promise.race([report, Promise.resolve().then(() => 'open')])).toMatchObject({
    timedOut: true,
  });
});

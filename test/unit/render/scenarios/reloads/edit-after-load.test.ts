import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import type { WaitOptions } from '../../../../../src/render/status/waits.ts';
import { judgeChange } from '../../../../support/judged-wait.ts';
import type { Rig } from '../support/rig.ts';
import { started } from '../support/service-pair.ts';
import { SPEC } from '../support/simulated-service.ts';

const REPORT: Partial<Resource> = { onDrift: 'report' };
const SUPERVISED: Partial<Resource> = { service: { ...SPEC, isSupervised: true } };

const edit = (rig: Rig): void => rig.files.put('/out/x', `${rig.out('x')} and an ID`);

async function problemsOf(rig: Rig, revision: number, options: WaitOptions = {}) {
  const { problems, timedOut } = await rig.renderer.wait(revision, 1_000, { keys: ['/a'], ...options });
  expect(timedOut).toBe(false);
  return problems.map(({ reason }) => reason?.code);
}

describe('an edit after the service has loaded a change', () => {
  async function editedAfterChange(settings: Partial<Resource>) {
    const rig = await started({}, settings);
    const revision = await rig.put({ '/a': '2' });
    edit(rig);
    return { rig, revision };
  }

  test('doesn\'t fail the wait for that change with on_drift = "report", even a strict one', async () => {
    const { rig, revision } = await editedAfterChange(REPORT);
    const response = judgeChange(await rig.renderer.wait(revision, 1_000, { keys: ['/a'] }));
    expect([response.verdict?.findings, rig.service.running?.x]).toEqual([[], '2']);
    expect(rig.status('x').state).toBe('blocked');
  });

  test('fails that wait with on_drift = "repair"', async () => {
    const { rig, revision } = await editedAfterChange({});
    expect(await problemsOf(rig, revision)).toEqual(['Modified']);
  });

  test.each<[string, (revision: number) => WaitOptions]>([
    ['all files', () => ({ includesEarlier: true })],
    ['a repeated change', (revision) => ({ since: revision + 1 })],
    ['a repeated change of too many keys to name', () => ({ since: 1, keys: [] })],
  ])('fails a wait for %s', async (_what, optionsFor) => {
    const { rig, revision } = await editedAfterChange(REPORT);
    expect(await problemsOf(rig, revision, optionsFor(revision))).toEqual(['Modified']);
  });

  test("fails a later change that doesn't write the file", async () => {
    const rig = await started({}, REPORT);
    await rig.put({ '/a': '2' });
    const revision = await rig.put({ '/a': '2' });
    edit(rig);
    expect(await problemsOf(rig, revision)).toEqual(['Modified']);
  });
});

test('an edit fails the wait if the service is stopped, and would start with it', async () => {
  const rig = await started({}, REPORT);
  rig.service.status = 'is stopped';
  const revision = await rig.put({ '/a': '2' });
  edit(rig);
  expect(await problemsOf(rig, revision)).toEqual(['Modified']);
});

describe('an edit during the reload', () => {
  test('fails the wait, because the service may have loaded it', async () => {
    const rig = await started({}, REPORT);
    rig.service.during = () => edit(rig);
    expect(await problemsOf(rig, await rig.put({ '/a': '2' }))).toEqual(['Modified']);
  });

  test("is taken for a supervised program's own", async () => {
    const rig = await started({}, { ...REPORT, ...SUPERVISED });
    rig.service.during = () => edit(rig);
    const { reloads } = rig.service;
    for (const value of ['2', '3']) expect(await problemsOf(rig, await rig.put({ '/a': value }))).toEqual([]);
    await rig.advance(60_000);
    expect([rig.out('x'), rig.service.reloads - reloads]).toEqual(['3 and an ID', 2]);
  });
});

describe('a file with a reload_cmd', () => {
  const COMMAND: Partial<Resource> = { service: undefined, reloadCmd: 'reload' };

  test.each<[string, (revision: number) => WaitOptions]>([
    ['a repeated change', (revision) => ({ since: revision + 1 })],
    ['a repeated change of too many keys to name', () => ({ since: 1, keys: [] })],
  ])('fails a wait for %s if it has been edited', async (_what, optionsFor) => {
    const rig = await started({}, COMMAND);
    const revision = await rig.put({ '/a': '2' });
    edit(rig);
    expect(await problemsOf(rig, revision, optionsFor(revision))).toEqual(['Modified']);
  });

  test('fails the wait for its change if it is edited before the command runs', async () => {
    const rig = await started({}, COMMAND);
    rig.files.fail = (step) => {
      if (step === 'sync directory' && rig.out('x') === '2') edit(rig);
      return undefined;
    };
    expect(await problemsOf(rig, await rig.put({ '/a': '2' }))).toEqual(['Modified']);
  });

  test('may be rewritten by that command, also if the same value is put again', async () => {
    const rig = await started({}, COMMAND);
    rig.onRun = () => {
      edit(rig);
      return 0;
    };
    for (const value of ['2', '2']) expect(await problemsOf(rig, await rig.put({ '/a': value }))).toEqual([]);
    expect(rig.out('x')).toBe('2 and an ID');
  });
});

import { describe, expect, test } from 'vitest';
import { NIGHTLY } from '../../../../support/nightly.ts';
import { MemoryFiles, type Survivors } from '../support/memory-files.ts';
import { type ManualSource, Rig, resource, sourceOf } from '../support/rig.ts';
import { SimulatedService, SPEC } from '../support/simulated-service.ts';

const SURVIVORS: readonly [string, Survivors][] = [
  ['the process is killed', 'all'],
  ['the power fails', () => false],
  ['the power fails, the files had reached the disk', (directory) => directory === '/out'],
  ['the power fails, the state had reached the disk', (directory) => directory === '/state'],
];

const RESOURCES = [resource('x', { service: SPEC }), resource('y', { service: SPEC, verifyCmd: 'verify' })];

const rigOf = (files: MemoryFiles, source: ManualSource, service: SimulatedService): Rig =>
  new Rig({ files, source, service });

const both = (rig: Rig): string => `${rig.out('x')} ${rig.out('y')}`;

// Each takes seconds.
describe.each(NIGHTLY ? SURVIVORS : SURVIVORS.slice(0, 2))('a service when %s', (_name, survivors) => {
  test.each([
    ['that it takes', 'new', 'new', 'new'],
    ['that it refuses', 'bad', 'bad', 'old'],
    ['that it takes, but that was undone meanwhile', 'new', 'old', 'old'],
    ['that it refuses, but that was undone meanwhile', 'bad', 'old', 'old'],
  ])(
    'at any step of a change %s: it runs with the files that are there after the next start',
    async (_what, value, later, end) => {
      for (let step = 0; ; step++) {
        const files = new MemoryFiles(['/c/templates', '/out', '/state']);
        const source = sourceOf({ '/a': 'old' });
        const service = new SimulatedService();
        service.endsWhenBad = true;
        for (const name of ['x', 'y']) files.put(`/c/templates/${name}.hbs`, '$/a');
        await (await rigOf(files, source, service).start(...RESOURCES)).renderer.shutdown();
        source.put({ '/a': value });
        files.crashAt = files.steps + step;
        const finished = await Promise.race([
          files.crashed.then(() => false),
          rigOf(files, source, service)
            .start(...RESOURCES)
            .then(() => true),
        ]);

        // Without its source, confetd leaves nothing half done.
        const survived = files.reboot(survivors);
        const lonely = rigOf(survived, source, service);
        await lonely.renderer.start();
        await lonely.configure(...RESOURCES);
        await lonely.renderer.idle();
        expect(['old old', `${value} ${value}`], `after step ${step}`).toContain(both(lonely));
        await lonely.renderer.shutdown();

        if (later !== value) source.put({ '/a': later });
        const rig = await rigOf(survived, source, service).start(...RESOURCES);
        expect(both(rig), `after step ${step}`).toBe(`${end} ${end}`);
        expect(service.running, `after step ${step}`).toEqual({ x: end, y: end });
        expect(rig.status('x'), `after step ${step}`).toMatchObject({
          state: later === end ? 'up_to_date' : 'failed',
          // Either file could be the reason, so both are tried again, one after the other.
          pending: later === end ? '' : expect.stringMatching(/^retry in \d+s$/),
        });
        expect(survived.paths('/out')).toEqual(['/out/x', '/out/y']);
        expect(survived.stateOfFiles()).toHaveLength(2);
        // Each of the three starts may offer the change.
        expect(service.applied.filter((one) => one.includes('bad')).length).toBeLessThanOrEqual(3);

        // Everything is settled: another start only offers a rejected change once more, and rolls it back.
        const settled = service.applied.length;
        await rigOf(survived.reboot('all'), source, service).start(...RESOURCES);
        expect(service.applied.length, `after step ${step}`).toBe(settled + (later === end ? 0 : 2));
        expect(service.running, `after step ${step}`).toEqual({ x: end, y: end });
        if (finished) {
          expect(step).toBeGreaterThan(30);
          break;
        }
      }
    },
  );
});

test('a restart that had begun when confetd was killed is completed by the next start', async () => {
  const files = new MemoryFiles(['/c/templates', '/out', '/state']);
  const source = sourceOf({ '/a': 'old' });
  const service = new SimulatedService();
  const told: (boolean | undefined)[] = [];
  const apply = service.apply.bind(service);
  service.isRestartedFor = () => true;
  service.apply = (change, signal) => {
    told.push(change.isRestarting);
    return apply(change, signal);
  };
  for (const name of ['x', 'y']) files.put(`/c/templates/${name}.hbs`, '$/a');
  await rigOf(files, source, service).start(...RESOURCES);
  files.fail = (step) => {
    if (step === 'apply') files.crashAt = 0;
    return undefined;
  };
  source.put({ '/a': 'new' });
  await files.crashed;
  const rig = await rigOf(files.reboot('all'), source, service).start(...RESOURCES);
  await rig.put({ '/a': 'newer' });
  expect(told).toEqual([false, false, true, false]);
  expect(service.running).toEqual({ x: 'newer', y: 'newer' });
});

test('a restart that has failed after the stop is completed by the next start', async () => {
  const files = new MemoryFiles(['/c/templates', '/out', '/state']);
  const source = sourceOf({ '/a': 'old' });
  const service = new SimulatedService();
  const apply = service.apply.bind(service);
  for (const name of ['x', 'y']) files.put(`/c/templates/${name}.hbs`, '$/a');
  const rig = await rigOf(files, source, service).start(...RESOURCES);
  service.isRestartedFor = ({ purpose }) => purpose === 'change';
  service.apply = async ({ purpose }) => {
    const notified = purpose === 'change';
    return { status: 'rejected', reason: 'too many open files', output: '', notified, steps: [] };
  };
  await rig.put({ '/a': 'new' });
  await rig.renderer.shutdown();
  const told: (boolean | undefined)[] = [];
  service.isRestartedFor = () => false;
  service.apply = (change, signal) => {
    told.push(change.isRestarting);
    return apply(change, signal);
  };
  await (await rigOf(files.reboot('all'), source, service).start(...RESOURCES)).put({ '/a': 'newer' });
  expect([told[0], told.at(-1)]).toEqual([true, false]);
});

import type { RenderDeps } from '../../../src/render/engine/index.js';
import type { Process } from './process.js';
import type { World } from './world.js';

/** `blind`: it passes everything, as if the commands didn't see the new files there. */
export const SANDBOXES = ['absent', 'absent', 'working', 'working', 'blind'] as const;
const VERDICTS = ['passed', 'failed', 'unavailable'] as const;

/** Verifies files without a change to the host. While `world.isSandboxWrong`, its verdicts are random. */
export function sandboxOf(world: World, process: Process): RenderDeps['verifyInSandbox'] {
  if (world.sandbox === 'absent') return undefined;
  const dice = world.fork();

  function verdictOf(contents: ReadonlyMap<string, string | undefined>): (typeof VERDICTS)[number] {
    if (world.isSandboxWrong) return dice.pick(VERDICTS);
    if (world.sandbox === 'blind') return 'passed';
    const dests = [...contents.keys()];
    const { program } = world.file(dests[0] ?? '');
    if (program === undefined || program.fault === 'failing' || program.fault === 'hanging')
      return 'unavailable';
    const files = program.kind === 'none' ? dests.map((dest) => world.file(dest)) : program.files(dests);
    if (program.verifies(files.map(({ dest, text }) => (contents.has(dest) ? contents.get(dest) : text))))
      return 'passed';
    return program.verifies(files.map(({ text }) => text)) ? 'failed' : 'unavailable';
  }

  return (files, signal) =>
    process.call('sandbox', async () => {
      const contents = new Map(files.map(({ resource, content }) => [resource.dest, content?.toString()]));
      const dests = [...contents.keys()].join(' ');
      world.checks.rates.onAttempt(`sandbox for ${dests}`);
      await process.delay(dice.duration(10, 500), signal);
      const verdict = signal.aborted ? 'unavailable' : verdictOf(contents);
      world.trace.add('run', `sandbox for ${dests}: ${verdict}`);
      world.count(`${verdict} sandboxed checks`);
      if (verdict === 'passed') world.checks.rejections.onInput();
      return verdict === 'failed' ? { exit: { type: 'exited', code: 1 }, output: 'invalid' } : verdict;
    });
}

import type { Sandbox, SandboxCommand, SandboxResult } from '../../../src/render/preview/sandbox/types.ts';
import { hasDefect } from './content.ts';
import type { Text } from './managed-file.ts';
import type { Process } from './process.ts';
import type { World } from './world.ts';

/** Runs the checks of `commands.ts` on proposed files. The model learns nothing from them: the daemon has to run its own. */
export function simulatedSandbox(world: World, process: Process): Sandbox {
  function passes({ command, dests }: SandboxCommand, proposed: ReadonlyMap<string, Text>): boolean {
    const textOf = (dest: string): Text => (proposed.has(dest) ? proposed.get(dest) : world.file(dest).text);
    const { program } = world.file(dests[0] ?? '');
    if (program === undefined || program.fault === 'failing') return false;
    if (String(command).startsWith('check')) return !dests.some((dest) => hasDefect(textOf(dest), '!check'));
    // Lone files have nothing to do with each other, so their command judges each one by itself.
    if (program.kind === 'none') return dests.every((dest) => program.verifies([textOf(dest)]));
    return program.verifies(program.files(dests).map(({ dest }) => textOf(dest)));
  }

  return async (files, commands, signal) => {
    await process.delay(world.latencyMs(), signal);
    const proposed = new Map(files.map(({ dest, content }) => [dest, content?.toString()]));
    return commands.map((command): SandboxResult => {
      const ok = passes(command, proposed);
      const exit = { type: 'exited', code: ok ? 0 : 1 } as const;
      return { type: 'ran', ok, exit, output: ok ? '' : 'invalid', durationMs: 0 };
    });
  };
}

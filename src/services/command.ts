import { type CommandSpec, describeExit, type RunCommand } from '../lib/subprocess/index.ts';
import { runForFiles } from './check/run.ts';
import type { Service } from './service.ts';
import type { ServiceChange, ServiceResult } from './types.ts';

/** A `reload_cmd` as a service. Its exit code is the only proof, and nothing else is known about what it reloads. */
export function commandService(run: RunCommand, command: CommandSpec, timeoutMs: number): Service {
  async function reload({ files, revision = 0 }: ServiceChange, signal: AbortSignal): Promise<ServiceResult> {
    const target = { dests: files.map(({ dest }) => dest), revision };
    const { ok, exit, output, durationMs } = await runForFiles(run, command, target, { timeoutMs, signal });
    const reason = describeExit(exit);
    const steps = [{ type: 'reload', ok, text: reason, durationMs }] as const;
    return { status: ok ? 'active' : 'rejected', reason, output, notified: true, steps, exit };
  }

  return {
    health: async () => ({ status: 'unknown', reason: "a reload_cmd doesn't show whether its service runs" }),
    prepare: async () => ({ method: 'reload', pressure: undefined, conflicts: new Map() }),
    activate: (change, { signal }) => reload(change, signal),
  };
}

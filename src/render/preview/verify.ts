// Lets the daemon try files again that have failed their verification, without putting them in place.
import type { CommandResult } from '../../lib/subprocess/index.js';
import type { RenderDeps, RetriedFile, SandboxVerdict } from '../engine/index.js';
import { planVerification, withContexts, withOwners } from './checks.js';
import { runInNamespaces } from './sandbox/namespaces.js';
import type { Sandbox, SandboxCommand, SandboxResult } from './sandbox/types.js';

type Deps = Pick<RenderDeps, 'run' | 'files' | 'accounts' | 'services'>;

/** See `RenderDeps.verifyInSandbox`. `sandbox` replaces that of the host in tests. */
export async function verifyInSandbox(
  deps: Deps,
  files: readonly RetriedFile[],
  signal: AbortSignal,
  sandbox = namespacesOnly(deps),
): Promise<SandboxVerdict> {
  const run = async (version: 'content' | 'previous', commands: readonly SandboxCommand[]) => {
    const shown = files.map((file) => ({ ...file, content: file[version], isSensitive: true }));
    return sandbox(await withOwners(shown, deps.accounts), commands, signal);
  };
  const swapped = files.map((file) => ({ file, revision: file.revision, isChecked: false }));
  const planned = await withContexts(planVerification(swapped), deps.services);
  const commands = planned.filter((command) => 'command' in command);
  if (commands.length === 0 || commands.length < planned.length) return 'unavailable';

  const results = await run('content', commands);
  if (commands.every((_command, index) => hasPassed(results[index]))) return 'passed';
  const failed = commands.flatMap((command, index) => {
    const result = results[index];
    return hasFailed(result) ? { command, result } : [];
  });
  if (failed.length === 0) return 'unavailable';
  // A command may need what the sandbox lacks, such as the socket of a service. Then it fails with any files.
  const controls = await run(
    'previous',
    failed.map(({ command }) => command),
  );
  return failed.find((_failure, index) => hasPassed(controls[index]))?.result ?? 'unavailable';
}

/** Verify commands read the destinations, so copies in another directory are of no use to them. */
function namespacesOnly(deps: Deps): Sandbox {
  return async (files, commands, signal) => {
    const attempt = await runInNamespaces(deps, files, commands, { emulatesRoot: false }, signal);
    return 'results' in attempt ? attempt.results : [];
  };
}

function hasPassed(result: SandboxResult | undefined): boolean {
  return result?.type === 'ran' && result.ok;
}

/** A command that was killed or has timed out says nothing about the files. */
function hasFailed(result: SandboxResult | undefined): result is SandboxResult & CommandResult {
  return result?.type === 'ran' && !result.ok && result.exit.type === 'exited';
}

import { basename, dirname, join } from 'node:path';
import { StringDecoder } from 'node:string_decoder';
import { maskCredentials } from '../../../lib/credentials/index.ts';
import { helperCommand, helperVariables, systemCode } from '../../../lib/index.ts';
import { describeExit } from '../../../lib/subprocess/index.ts';
import type { RenderFiles } from '../../disk/index.ts';
import type { RenderDeps } from '../../wiring.ts';
import {
  type HelperFile,
  type HelperJob,
  OUT_OF_TIME,
  READY,
  type SandboxCommand,
  type SandboxFile,
  type SandboxOptions,
  type SandboxResult,
} from './types.ts';

const NAMESPACES = ['--mount', '--pid', '--ipc', '--uts', '--fork', '--kill-child'];
/** Not `--map-root-user`: a service that takes itself for root would switch to an account that isn't mapped. */
const USER_NAMESPACE = ['--user', '--map-current-user', '--keep-caps'];

const SETUP_TIMEOUT_MS = 20_000;
/** For each command, besides its own timeout: the time to kill it. */
const COMMAND_OVERHEAD_MS = 5_000;
const MAX_TIMEOUT_MS = 24 * 60 * 60_000;

/** Runs the commands in throwaway namespaces, or returns why there are none. Fails if a destination can't be resolved. */
export async function runInNamespaces(
  deps: Pick<RenderDeps, 'run' | 'files'>,
  files: readonly SandboxFile[],
  commands: readonly SandboxCommand[],
  { emulatesRoot }: SandboxOptions,
  signal: AbortSignal,
): Promise<{ readonly results: readonly SandboxResult[] } | { readonly unavailable: string }> {
  const placed: HelperFile[] = [];
  for (const { dest, content, mode, uid, gid } of files)
    placed.push({
      path: await resolveDest(dest, deps.files),
      base64: content?.toString('base64'),
      mode,
      uid,
      gid,
    });
  const job: HelperJob = { files: placed, commands, emulatesRoot };
  // The helper may run a command twice.
  const totalMs = commands.reduce((sum, { timeoutMs }) => sum + 2 * (timeoutMs + COMMAND_OVERHEAD_MS), 0);
  let isReady = false;
  const answers: string[] = [];
  const complete = Promise.withResolvers<undefined>();
  const decoder = new StringDecoder();
  let partial = '';
  const onOutput = (chunk: Buffer): void => {
    const lines = (partial + decoder.write(chunk)).split('\n');
    partial = lines.pop() ?? '';
    isReady ||= lines.includes(READY);
    // Only the helper writes here, but Node.js may add warnings.
    answers.push(...lines.filter((line) => line.startsWith('{')));
    if (isReady && answers.length === commands.length) complete.resolve(undefined);
  };
  const namespaces = [...(deps.files.isRoot ? [] : USER_NAMESPACE), ...NAMESPACES];
  const running = deps.run(['unshare', ...namespaces, '--', ...helperCommand('sandbox-helper')], {
    input: JSON.stringify(job),
    env: helperVariables(),
    onOutput,
    timeoutMs: Math.min(SETUP_TIMEOUT_MS + totalMs, MAX_TIMEOUT_MS),
    // The first process of a PID namespace ignores SIGTERM.
    killGraceMs: 0,
    signal,
  });
  // After its last result, the helper exits by itself. Taking down the namespaces takes longer than most checks.
  const ended = await Promise.race([complete.promise, running]);
  const results = answers
    .map((line) => JSON.parse(line) as SandboxResult)
    // The helper doesn't know this process's credentials.
    .map((result) =>
      result.type === 'ran' ? { ...result, output: maskCredentials(result.output) } : result,
    );
  if (ended === undefined) return { results };
  const { exit, output } = ended;
  if (!isReady && !signal.aborted) {
    // BusyBox's unshare lacks some of the options, and prints its help.
    if (exit.type === 'notFound' || output.includes('BusyBox'))
      return { unavailable: 'it needs unshare from util-linux' };
    return { unavailable: output.trimEnd().split('\n').at(-1) || describeExit(exit) };
  }
  const reason = signal.aborted ? OUT_OF_TIME : `the sandbox has ended early: ${describeExit(exit)}`;
  return { results: commands.map((_command, index) => results[index] ?? { type: 'unfinished', reason }) };
}

/** Follows links by the daemon's rules, so that no other account can have a proposed file replace a program. */
async function resolveDest(path: string, files: Pick<RenderFiles, 'resolve'>): Promise<string> {
  try {
    return await files.resolve(path);
  } catch (error) {
    // An ordinary account may not be able to enter the directory.
    if (!['ENOENT', 'EACCES'].includes(systemCode(error) ?? '') || path === dirname(path)) throw error;
    return join(await resolveDest(dirname(path), files), basename(path));
  }
}

import { basename, dirname } from 'node:path';
import type { Exit } from '../../../src/lib/subprocess/exit.ts';
import type { CommandOptions, RunCommand } from '../../../src/lib/subprocess/types.ts';
import { mainFileOf } from './confd.ts';
import { hasDefect } from './content.ts';
import type { Process } from './process.ts';
import type { Program } from './program.ts';
import type { World } from './world.ts';

interface Command {
  readonly kind: 'check' | 'verify' | 'reload';
  readonly program: Program | undefined;
  /** Does the work at one instant, and returns whether it has succeeded. */
  readonly perform: () => boolean;
}

/** Runs the commands of the simulated conf.d, and the check of nginx's recipe. */
export function commandRunner(world: World, process: Process): RunCommand {
  const dice = world.fork();

  async function execute({ kind, program, perform }: Command, options: CommandOptions): Promise<Exit> {
    const { timeoutMs, signal } = options;
    await process.delay(dice.duration(1, 200), signal);
    const fault = program?.fault;
    const isPrevented =
      signal?.aborted === true ||
      fault === (kind === 'reload' ? 'unreachable' : 'failing') ||
      (fault === 'hanging' && dice.chance(0.5));
    const ok = await process.effect(() => !isPrevented && perform());
    await process.delay(fault === 'hanging' ? timeoutMs : dice.duration(1, 200), signal);
    return process.effect((): Exit => {
      if (signal?.aborted === true) return { type: 'cancelled' };
      return fault === 'hanging' ? { type: 'timedOut', timeoutMs } : { type: 'exited', code: ok ? 0 : 1 };
    });
  }

  return (spec, options) => {
    const words = [spec].flat().flatMap((part) => part.replaceAll("'", '').split(/ +/));
    const named = options.env?.CONFETD_DEST?.split('\n') ?? [];
    const command = interpret(world, words, named);
    const { kind, program } = command;
    return process.call(words.join(' '), async () => {
      const beganMs = world.clock.monotonicMs();
      world.checks.rates.onAttempt(
        `${kind} of ${kind === 'check' ? options.env?.CONFETD_DEST : program?.name}`,
      );
      const end = kind === 'reload' && program ? world.checks.reloads.begin(program) : undefined;
      const exit = await execute(command, options);
      const ok = exit.type === 'exited' && exit.code === 0;
      world.trace.add('run', `${words.join(' ')}: ${exit.type === 'exited' ? exit.code : exit.type}`);
      world.count(ok ? 'commands' : 'failed commands');
      if (!ok) world.checks.files.onFailure();
      const concerned = [...named.map((dest) => world.file(dest)), ...(program?.files() ?? [])];
      if (!ok) world.causes.note(kind === 'reload' ? 'failed reload' : 'failed check', concerned);
      if (!ok && kind !== 'reload') world.checks.reloads.onCheckFailed(named);
      end?.(ok);
      if (kind === 'verify') {
        world.checks.files.onVerificationEnd(program?.files(named) ?? []);
        const batch = named.map((dest) => world.file(dest));
        for (const file of batch) file.verifiedWith = batch;
      }
      return { ok, exit, output: ok ? '' : 'invalid', durationMs: world.clock.monotonicMs() - beganMs };
    });
  };
}

/** `named` are the files that confetd runs the command for. */
function interpret(world: World, words: readonly string[], named: readonly string[]): Command {
  const { disk, checks } = world;
  const [verb, first = '', second = ''] = words;
  if (verb === 'check') {
    const file = world.file(second);
    const perform = (): boolean => {
      const text = disk.text(first);
      if (text === undefined || hasDefect(text, '!check')) return false;
      checks.files.onChecked(file, text);
      return true;
    };
    return { kind: 'check', program: file.program, perform };
  }
  const path = words[words.indexOf('-c') + 1] ?? '';
  const program = world.program(verb === 'nginx' ? basename(dirname(path)) : first);
  if (verb === 'reload') {
    const perform = (): boolean => {
      checks.reloads.onReload(program, named);
      return program.reloadByCommand(named);
    };
    return { kind: 'reload', program, perform };
  }
  // nginx checks a staged main file together with the other files that are in place.
  const main = mainFileOf(program.name);
  const isStaged = verb === 'nginx' && path !== main;
  const perform = (): boolean => {
    const files = program.kind === 'none' ? named.map((dest) => world.file(dest)) : program.files(named);
    if (!isStaged) for (const file of files) checks.files.onVerifying(file);
    if (
      !program.verifies(files.map(({ dest, text }) => (isStaged && dest === main ? disk.text(path) : text)))
    )
      return false;
    if (isStaged) checks.files.onVerified(world.file(main), disk.text(path));
    else for (const file of files) checks.files.onVerified(file, file.text);
    return true;
  };
  return { kind: isStaged ? 'check' : 'verify', program, perform };
}

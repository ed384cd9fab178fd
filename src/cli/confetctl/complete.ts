import type { FlagSet } from '../../lib/flags/index.js';
import { findFlag } from '../../lib/flags/index.js';
import { type CommandEntry, type CommandSet, findCommand } from '../command-set.js';
import type { Invocation } from './command.js';

type Commands = CommandSet<CommandEntry<Invocation>>;

/**
 * What may follow at the cursor, one per line: the word, a tab and its description. The last of the words is the one at
 * the cursor, and may be empty.
 */
export async function complete(set: Commands, typed: readonly string[]): Promise<string> {
  const words = withoutSplits(typed);
  const current = words.at(-1) ?? '';
  const before = words.slice(0, -1);
  const { name = '', words: started } = findCommand(set, before);
  const command = await set.commands[name]?.load();
  const flags: FlagSet = { ...set.flags, ...command?.flags };
  const offered = before.includes('--')
    ? []
    : (valuesOf(flags, before.at(-1) ?? '', current) ??
      (current.startsWith('-') ? flagsOf(flags) : command === undefined ? commandsAfter(set, started) : []));
  return offered
    .filter(([word]) => word.startsWith(current))
    .map(([word, description]) => `${word}\t${description}\n`)
    .join('');
}

type Offer = readonly [word: string, description: string];

/** bash passes `--flag=value` as three words. */
function withoutSplits(words: readonly string[]): string[] {
  const joined: string[] = [];
  for (const [at, word] of words.entries()) {
    const last = joined.at(-1);
    const belongs = word === '=' || (words[at - 1] === '=' && at > 1);
    if (belongs && last?.startsWith('--')) joined[joined.length - 1] = last + word;
    else joined.push(word);
  }
  return joined;
}

/** The values of a flag that is before the cursor or is being given as `--flag=value`; undefined if there is none. */
function valuesOf(flags: FlagSet, previous: string, current: string): Offer[] | undefined {
  const [, attached] = /^(--[^=]+=)/.exec(current) ?? [];
  if (attached === undefined && !previous.startsWith('-')) return undefined;
  const spec = findFlag(flags, attached?.slice(0, -1) ?? previous);
  if (spec === undefined || (spec.kind === 'boolean' && attached === undefined)) return undefined;
  const values = spec.kind === 'boolean' ? ['true', 'false'] : (spec.suggestions ?? []);
  return values.map((value) => [`${attached ?? ''}${value}`, spec.usage]);
}

function flagsOf(flags: FlagSet): Offer[] {
  return Object.entries(flags)
    .filter(([, { hidden }]) => hidden !== true)
    .map(([name, { usage }]) => [`--${name}`, usage]);
}

/** The next words of all commands that begin with the given words. */
function commandsAfter({ commands }: Commands, started: readonly string[]): Offer[] {
  const offers = new Map<string, string>();
  for (const [name, { summary }] of Object.entries(commands)) {
    const words = name.split(' ');
    const next = words[started.length];
    if (next === undefined || started.some((word, at) => words[at] !== word)) continue;
    offers.set(next, words.length > started.length + 1 ? `${next} commands` : summary);
  }
  return [...offers];
}

import { argumentOf, type Line, type Variables } from '../../../../lib/syntax/index.ts';
import { inheritance, isBackend, isBackendServer, nameOf, type Section, type Source } from './document.ts';
import { expand } from './listeners.ts';

const MAX_TEMPLATE_SERVERS = 65_536;

/** A `backend` or `listen` section, with what it inherits. */
export interface DeclaredBackend {
  readonly name: string;
  readonly section: Section;
  /** The directives of its `defaults` sections. */
  readonly inherited: readonly Line[];
}

/** A server as its words describe it. Unlike `Server`, it may have a host name, variables and any keyword. */
export interface DeclaredServer {
  readonly name: string;
  readonly endpoint: string;
  /** The words after the endpoint, those of `default-server` first. */
  readonly words: readonly string[];
  /** Whether it comes from a `server-template` without `resolvers`, and so gets its address through the runtime API. */
  readonly isSlot: boolean;
}

export interface ServerTraits {
  readonly isDisabled: boolean;
  /** Whether the server is enabled and has weight. */
  readonly isInService: boolean;
  readonly isBackup: boolean;
  /** Whether the server has checks, or tracks those of another one. */
  readonly isChecked: boolean;
}

/** `words` are those after the endpoint. Of an option and its opposite, the last one counts. */
export function traitsOfServer(words: readonly string[]): ServerTraits {
  const isOn = (on: string, off: string): boolean => words.lastIndexOf(on) > words.lastIndexOf(off);
  const isDisabled = isOn('disabled', 'enabled');
  return {
    isDisabled,
    isInService: !isDisabled && Number(argumentOf(words, 'weight')) !== 0,
    isBackup: isOn('backup', 'no-backup'),
    isChecked: isOn('check', 'no-check') || words.includes('track'),
  };
}

export function declaredBackends(sources: readonly Source[]): readonly DeclaredBackend[] {
  return [...inheritance(sources)]
    .filter(([section]) => isBackend(section))
    .map(([section, parents]) => ({
      name: nameOf(section),
      section,
      inherited: parents.flatMap((parent) => parent.section.directives),
    }));
}

/** The line with this keyword that applies to a backend. */
export function settingOf({ section, inherited }: DeclaredBackend, keyword: string): Line | undefined {
  const matches = ({ words }: Line): boolean => words[0] === keyword;
  return section.directives.findLast(matches) ?? inherited.findLast(matches);
}

export function* declaredServers(
  { section, inherited }: DeclaredBackend,
  variables?: Variables,
): Generator<DeclaredServer> {
  const defaults: string[] = [];
  for (const written of [...inherited, ...section.lines]) {
    const line = variables === undefined ? written : expand(written, variables);
    if (line.words[0] === 'default-server') defaults.push(...line.words.slice(1));
    else if (isBackendServer(section, line)) {
      const [, name = '', endpoint = '', ...own] = line.words;
      yield { name, endpoint, words: [...defaults, ...own], isSlot: false };
    } else if (line.words[0] === 'server-template') {
      const [, prefix, range = '', endpoint = '', ...own] = line.words;
      const words = [...defaults, ...own];
      const [last = 0, first = 1] = range.split('-').map(Number).reverse();
      const count = Math.min(last - first + 1, MAX_TEMPLATE_SERVERS);
      for (let index = 0; index < count; index++)
        yield { name: `${prefix}${first + index}`, endpoint, words, isSlot: !words.includes('resolvers') };
    }
  }
}

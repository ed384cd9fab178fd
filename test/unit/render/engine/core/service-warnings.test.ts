import { describe, expect, it } from 'vitest';
import {
  type FoundWarning,
  type KnownWarning,
  updateWarnings,
  type WarningsInput,
} from '../../../../../src/render/engine/core/service-warnings.js';

const warning = (id: string, more: Partial<FoundWarning> = {}): FoundWarning => ({
  id,
  count: 1,
  text: id,
  path: undefined,
  quoted: [],
  ...more,
});

/** The warnings of a service over several changes. */
class History {
  #known: ReadonlyMap<string, readonly KnownWarning[]> = new Map();
  #revision = 0;

  /** `files` are the new contents. Returns what is shown, as `DEST: TEXT since REVISION`. */
  change(files: Record<string, string | null>, found: FoundWarning[], more: Partial<WarningsInput> = {}) {
    const next = updateWarnings({
      known: this.#known,
      found,
      changed: Object.entries(files).map(([dest, text]) => ({
        dest,
        content: text === null ? undefined : Buffer.from(text),
      })),
      keeper: '/main',
      source: 'check',
      service: 'nginx',
      revision: ++this.#revision,
      isKnownComplete: true,
      ...more,
    });
    this.#known = new Map([...next].filter(([dest]) => files[dest] !== null));
    return [...next].flatMap(([dest, all]) =>
      all.filter(({ text }) => text !== '').map(({ text, revision }) => `${dest}: ${text} since ${revision}`),
    );
  }
}

describe('updateWarnings', () => {
  it('keeps a warning with its file and revision, updates its text, and drops it when it ends', () => {
    const history = new History();
    expect(history.change({ '/a': '' }, [warning('w')])).toEqual(['/a: w since 1']);
    expect(history.change({ '/b': '' }, [warning('w', { text: 'moved' })])).toEqual(['/a: moved since 1']);
    expect(history.change({ '/b': '' }, [])).toEqual([]);
    expect(history.change({ '/b': '' }, [warning('w')])).toEqual(['/b: w since 4']);
  });

  it('never shows a warning that was found without a change', () => {
    const history = new History();
    expect(history.change({}, [warning('w')])).toEqual([]);
    expect(history.change({ '/a': '' }, [warning('w')])).toEqual([]);
  });

  it("takes a warning about another file for an old one, but only at the service's first change", () => {
    const found = [warning('other', { path: '/other' }), warning('own', { path: '/enabled/a' })];
    expect(new History().change({ '/a': '' }, found, { isKnownComplete: false })).toEqual([
      '/a: own since 1',
    ]);
    expect(new History().change({ '/a': '' }, found)).toHaveLength(2);
  });

  it('shows a warning with the files that it names or quotes, or else with all changed ones', () => {
    const found = [warning('named', { path: '/a' }), warning('quoted', { quoted: ['y'] }), warning('any')];
    expect(new History().change({ '/a': 'x', '/b': 'y' }, found).sort()).toEqual([
      '/a: any since 1',
      '/a: named since 1',
      '/b: any since 1',
      '/b: quoted since 1',
    ]);
  });

  it('counts a repetition as new, and ends it for the file that is corrected', () => {
    const history = new History();
    history.change({ '/a': '' }, [warning('w')]);
    expect(history.change({ '/b': '' }, [warning('w', { count: 2 })])).toEqual([
      '/a: w since 1',
      '/b: w since 2',
    ]);
    expect(history.change({ '/a': '' }, [warning('w')])).toEqual(['/b: w since 2']);
  });

  it('still knows a warning after its file is removed', () => {
    const history = new History();
    history.change({ '/a': '' }, [warning('w')]);
    expect(history.change({ '/a': null }, [warning('w')])).toEqual([]);
    expect(history.change({ '/b': '' }, [warning('w')])).toEqual([]);
  });

  it('leaves a warning of the reload to the next reload', () => {
    const history = new History();
    history.change({ '/a': '' }, [warning('w')], { source: 'reload' });
    expect(history.change({ '/a': '' }, [])).toEqual(['/a: w since 1']);
    expect(history.change({ '/a': '' }, [], { source: 'reload' })).toEqual([]);
  });
});

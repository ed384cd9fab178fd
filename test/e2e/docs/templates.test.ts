import { describe, expect, test } from 'vitest';
import type { Language } from '../../../docs/generator/examples.ts';
import { goFunctions } from '../../../src/templates/engines/gotemplate/functions.ts';
import { isKeyword } from '../../../src/templates/engines/gotemplate/parse/tokens.ts';
import { functions } from '../../../src/templates/functions/registry.ts';
import { renderError } from '../../unit/templates/support.ts';
import { blockNames, type Entry, type Example, readPairedExamples, signatures } from './template-page.ts';
import { fixture, markdown, render, renderSetup } from './template-page-render.ts';

async function outcome(language: Language, text: string, { info }: Example): Promise<Example['outcome']> {
  try {
    return { type: 'out', text: await render(language, text, renderSetup(info)) };
  } catch (error) {
    return { type: 'err', text: error instanceof Error ? error.message : String(error) };
  }
}

describe.each([
  ['docs/reference/templates.md', readPairedExamples(markdown)],
  ['template-examples.md', fixture.examples],
])('every example in %s renders as shown', (_name, examples) => {
  const cases = examples.flatMap((example) =>
    example.sources.map(({ language, text }) => [example.line, language, text, example] as const),
  );
  test.each(cases)('line %i, %s: %s', async (_, language, text, example) => {
    const got = await outcome(language, text, example);
    const { type, text: expected } = example.outcome;
    // The page shows only the end of an error, without the file and position.
    if (type === 'err' && got.type === 'err' && got.text.endsWith(`: ${expected}`)) return;
    expect(got).toEqual(example.outcome);
  });
});

/** Returns the code inside a template's tags, with string literals emptied. */
function extractCode(source: string): string {
  return (source.match(/\{\{.*?\}\}/gs) ?? []).join(' ').replace(/"(?:\\.|[^"\\])*"|`[^`]*`|'[^']*'/g, '""');
}

const isBlockEntry = ({ heading }: Entry): boolean => heading.startsWith('{{');

describe('the fixture itself', () => {
  const names = fixture.fences.map(({ info }) => info.split(' ')[1] ?? '');

  test('every code block is of a kind that is tested', () => {
    const outputs = names.flatMap((name) => (/\.(hbs|tmpl)$/.test(name) ? [name.replace(/\.\w+$/, '')] : []));
    const known = ({ info }: { info: string }): boolean => {
      const [language = '', name = ''] = info.split(' ');
      if (name === '' || language === 'text') return info === '' || language === 'text';
      if (language === 'hbs' || language === 'gotemplate') {
        return name.endsWith(language === 'hbs' ? '.hbs' : '.tmpl');
      }
      return outputs.includes(name);
    };
    expect(fixture.fences.filter((fence) => !known(fence)).map(({ line, info }) => ({ line, info }))).toEqual(
      [],
    );
    expect(new Set(names.filter((name) => name.includes('.'))).size).toBe(
      names.filter((name) => name.includes('.')).length,
    );
  });
});

const functionEntries = fixture.entries.filter((entry) => !isBlockEntry(entry));
const documented = functionEntries.flatMap(({ heading }) => signatures(heading));

describe('every function has examples in the fixture', () => {
  const known = new Set([...functions.keys(), ...goFunctions.keys(), 'and', 'or']);

  test('none is missing, unknown or duplicated', () => {
    const names = documented.map(({ name }) => name);
    expect(names.toSorted()).toEqual([...known].toSorted());
    expect(new Set(names).size).toBe(names.length);
  });

  test.each(documented.map((signature) => [signature.name, signature] as const))(
    '%s has the arity in its heading',
    (name, { min, max }) => {
      const { arity } = functions.get(name) ?? {};
      const fixed = goFunctions.get(name)?.fixed.length ?? min;
      expect(arity ?? { min: fixed, max: Number.POSITIVE_INFINITY }).toEqual({ min, max });
    },
  );

  test.each(functionEntries.map((entry) => [entry.heading, entry] as const))(
    '%s: every function has an example in both languages, or a reason why not',
    (heading, { prose, examples }) => {
      const sources = examples
        .flatMap((example) => example.sources)
        .map(({ language, text }) => ({ language, code: extractCode(text) }));
      for (const { name } of signatures(heading)) {
        const called = new RegExp(`(?<![\\w"./$@])${name}(?![\\w"/])`);
        for (const [language, exists, label] of [
          ['hbs', functions.has(name), 'Handlebars'],
          ['go', goFunctions.has(name), 'Go'],
        ] as const) {
          const shown = sources.some((source) => source.language === language && called.test(source.code));
          const reason = new RegExp(`Not in ${label}: \\S`).test(prose);
          expect({ name, language, shown, reason }).toEqual({ name, language, shown: !reason, reason });
          if (!exists) expect({ name, language, reason }).toEqual({ name, language, reason: true });
        }
      }
    },
  );
});

describe('every block and action is documented', () => {
  const blocks = fixture.entries.filter(isBlockEntry);
  const names = blocks.flatMap(({ heading }) => blockNames(heading));
  const actions = ['block', 'break', 'continue', 'define', 'else', 'end', 'if', 'range', 'template', 'with'];

  test('in Handlebars', () => {
    const found = names.filter(({ language }) => language === 'hbs').map(({ name }) => `#${name}`);
    expect(found.toSorted()).toEqual(['#each', '#if', '#unless', '#with']);
  });

  test('in Go', () => {
    expect(actions.every(isKeyword)).toBe(true);
    const found = names.filter(({ language }) => language === 'go').map(({ name }) => name);
    expect(found.toSorted()).toEqual(actions);
  });

  test.each(names)('the page shows $name ($language)', ({ language, name }) => {
    expect(markdown).toContain(`{{${language === 'hbs' ? '#' : ''}${name}`);
  });

  test.each(blocks.map((entry) => [entry.heading, entry] as const))(
    '%s: each has an example',
    (heading, { examples }) => {
      const sources = examples.flatMap((example) => example.sources);
      for (const { language, name } of blockNames(heading)) {
        const used = new RegExp(`\\{\\{-? ?${language === 'hbs' ? '#' : ''}${name}[ }]`);
        const shown = sources.some((source) => source.language === language && used.test(source.text));
        expect({ language, name, shown }).toEqual({ language, name, shown: true });
      }
    },
  );
});

test('every variable that begins with @ is on the page', async () => {
  const errorText = await renderError('{{@nothing}}');
  const known = errorText.slice(errorText.indexOf('there are ')).match(/@[\w-]+/g) ?? [];
  expect(known.length).toBeGreaterThan(8);
  for (const name of known) expect(markdown).toContain(`\`${name}\``);
});

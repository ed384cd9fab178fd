import { describe, expect, test } from 'vitest';
import { render, renderError } from '../../support.ts';
import * as go from '../gotemplate/support.ts';

/** Both are rounded to the same float. */
const ID = '1519540354020417537';
const NEXT = '1519540354020417538';

describe.each(['json', 'fromJson', 'parseJSON', 'parseYAML'])('a long whole number from %s', (parser) => {
  const keys = {
    '/j': `{"id":${ID},"next":${NEXT},"same":${ID}.0,"minus":-${ID},"e":1e18,"round":${10n ** 18n},"port":80,"unused":${'7'.repeat(617)}}`,
  };
  const within = (body: string) => `{{#with (${parser} j)}}${body}{{/with}}`;

  test.each([
    ['{{id}} {{{id}}} {{same}} {{minus}} {{add port 1}}', `${ID} ${ID} ${ID} -${ID} 81`],
    ['{{toJson (list id)}} {{toYaml (list id)}} {{toTOML (dict "a" id)}}', `[${ID}] - ${ID} a = ${ID}`],
    ['{{printf "%d %s %v" id id id}} {{html id}} {{quote (print id)}}', `${ID} ${ID} ${ID} ${ID} "${ID}"`],
    ['{{#if id}}{{default 1 id}}{{/if}} {{#with id}}{{parseFloat this}}{{/with}}', `${ID} ${ID}`],
    ['{{eq id next}} {{eq id 1}} {{ge id next}} {{has id (list next)}}', 'false false false false'],
    [`{{eq id (fromJson "${ID}")}} {{lt id next}} {{gt id port}} {{eq e round}}`, 'true true true true'],
    ['{{join (uniq (list id next same)) ","}}', `${ID},${NEXT}`],
    ['{{#each (sortBy "n" (list (dict "n" next) (dict "n" id)))}}{{n}};{{/each}}', `${ID};${NEXT};`],
    [`{{lookup (dict "${ID}" "found") id}}`, 'found'],
  ])('keeps its digits in %s', async (body, text) => {
    expect(await render(within(body), { keys })).toBe(text);
  });

  test.each([
    ['{{mod id 2}}', 'exceeds 2^53'],
    ['{{int id}}', 'out of range'],
    ['{{atoi id}}', 'out of range'],
    ['{{max id 1}}', 'out of range'],
    ['{{printf "%.0f" id}}', "doesn't fit"],
    [`{{printf "%.0f" "${ID}"}}`, "doesn't fit"],
    [`{{eq id "${ID}"}}`, 'fromJson'],
  ])('is an error in %s', async (body, message) => {
    expect(await renderError(within(body), { keys })).toContain(message);
  });

  test('is an error if it is too long to convert', async () => {
    const j = `{"id":${'7'.repeat(5001)}}`;
    expect(await renderError(within('{{id}}'), { keys: { '/j': j } })).toContain('number');
  });

  test('stays a float in Go', async () => {
    const source = `{{(${parser} (getv "/j")).id}}`;
    expect(await go.render(source, { keys: { '/j': `{"id":${ID}}` } })).toBe('1.5195403540204175e+18');
  });
});

test('digits in strings, names and fractions are left alone', async () => {
  const j = String.raw`["${ID}","\"${ID}\\",${ID},{"${ID}":0.30000000000000004,"__proto__":${ID}},9007199254740993]`;
  expect(await render('{{toJson (jsonArray j)}}', { keys: { '/j': j } })).toBe(j);
});

test('YAML has long numbers also in hexadecimal, and as names', async () => {
  const y = `{${ID}: 0x${BigInt(ID).toString(16)}, ${NEXT}: +1}`;
  expect(await render('{{toJson (parseYAML y)}}', { keys: { '/y': y } })).toBe(`{"${ID}":${ID},"${NEXT}":1}`);
});

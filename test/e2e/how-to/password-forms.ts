// The table of docs/how-to/access.md that says how to write a password for each program.
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { renderExample } from '../../../docs/generator/examples.ts';
import type { Syntax } from '../../../src/lib/syntax/index.ts';

export interface PasswordForm {
  readonly program: string;
  readonly place: string;
  readonly template: string;
  /** Texts that a password must not contain. */
  readonly excluded: readonly string[];
}

/** Whether the program has `password`, if its file has `text`. */
export type PasswordTrial = (text: string, password: string) => Promise<boolean>;

const [, section = ''] =
  /^### Passwords with punctuation\n(.*?)(?:^#|(?!.))/ms.exec(
    readFileSync('docs/how-to/access.md', 'utf8'),
  ) ?? [];

export const FORMS: readonly PasswordForm[] = section
  .split('\n')
  .filter((line) => line.startsWith('| '))
  .slice(1)
  .map((line) => {
    const [, program = '', place = '', code = '', limits = ''] = line.split('|').map((cell) => cell.trim());
    const excluded = [...limits.matchAll(/`(.+?)`/g)].map(([, text = '']) => text);
    return { program, place, template: code.slice(1, -1), excluded };
  });

/** All punctuation, what programs expand or unescape, and an end that may take the closing quote with it. */
const PASSWORDS = [
  'a!"#$%&\'()*+,-./:;<=>?@[\\]^_`{|}~z',
  String.raw`#a #b ;$HOME $1 %h %% %[src] \n \\ \" '' "" x`,
  '\'a"\\',
];

export function formsOf(name: string): readonly PasswordForm[] {
  const forms = FORMS.filter(({ program }) => program.startsWith(`${name} `));
  if (forms.length === 0) throw new Error(`the table has no row for ${name}`);
  return forms;
}

/** The syntax and the start of the line, for the places in which confetd knows them. */
const CONTEXTS: Readonly<Record<string, readonly [Syntax, string]>> = {
  '`proxy_set_header`': ['nginx', 'proxy_set_header Secret '],
  '`insecure-password`': ['haproxy', 'user ann insecure-password '],
  '`set-header`': ['haproxy', 'http-request set-header Secret '],
};

export async function renderForm({ place, template }: PasswordForm, password: string): Promise<string> {
  const [syntax, start] = CONTEXTS[place] ?? ['lines', ''];
  const line = await renderExample('hbs', start + template, { keys: { '/P': password }, syntax }, {});
  return line.slice(start.length);
}

export async function expectPasswordsArrive(form: PasswordForm, trial: PasswordTrial): Promise<void> {
  for (const whole of PASSWORDS) {
    const password = form.excluded.reduce((rest, text) => rest.replaceAll(text, ''), whole);
    expect(await trial(await renderForm(form, password), password), password).toBe(true);
  }
  // The trial has to notice a changed password.
  expect(await trial(await renderForm(form, 'one'), 'other')).toBe(false);
}

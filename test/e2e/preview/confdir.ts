import type { Result } from '../../support/child.ts';
import { runConfetd, scratch, writeFiles } from '../../support/daemon.ts';

const HBS = '{{#each (gets "/*") as |pair|}}{{base pair.key}}={{pair.value}}\n{{/each}}';

/** Creates a configuration directory with one resource for /app and a for_each over /sites/*. */
export function confdir(extra: Readonly<Record<string, string>> = {}): string {
  const directory = scratch();
  writeFiles(directory, {
    'templates/app.hbs': HBS,
    'templates/site.tmpl': '{{getenv "CONFETD_NAME"}}: {{getv (printf "/%s" (getenv "CONFETD_NAME"))}}\n',
    'conf.d/app.toml': `[template]\nsrc = "app.hbs"\ndest = "${directory}/app.out"\nprefix = "/app"\n`,
    'conf.d/sites.toml': [
      '[template]',
      'src = "site.tmpl"',
      `dest = "${directory}/{{name}}.site"`,
      'prefix = "/sites"',
      'for_each = "/*"',
      '',
    ].join('\n'),
    'keys.yaml': 'app:\n  port: 80\nsites:\n  one: first\n  two: second\n',
    ...extra,
  });
  return directory;
}

export const render = (directory: string, ...args: readonly string[]): Promise<Result> =>
  runConfetd(['render', '--confdir', directory, ...args], { cwd: directory });

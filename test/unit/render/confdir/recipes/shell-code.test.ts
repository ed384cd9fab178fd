import { describe, expect, test } from 'vitest';
import { shippedScripts } from '../../../../support/recipe-scripts.ts';

/** The start of an argument, up to an expansion or an escape in it. */
const EXPANSION = String.raw`(?:'[^'\n]*'|"[^"$\`\n]*"|[^'"$\`\n;&|)}#])*?(?:"[^"\n]*?)?[$\`]`;

/** Ways in which shell code interprets data. ShellCheck accepts most of them. */
const RULES = [
  {
    // dash's echo expands backslashes, and \c ends its output.
    advice: `write printf '%s\\n' instead of echo`,
    pattern: new RegExp(String.raw`\becho ${EXPANSION}`),
    bad: ['echo "$a" | cat', 'echo $a', `echo "it's $(id)"`, `echo 'a' "b" "$c"`, 'echo `id`'],
    good: ['echo "a"; cat "$b"', `echo "it's" | grep "$b"`, 'echo a\ncat "$b"'],
  },
  {
    advice: 'pass data to printf as an argument',
    pattern: /\bprintf (?:"[^"]*|[^\s'"]*)\$/,
    bad: ['printf "a $b"', 'printf $a'],
    good: [`printf '%s' "$a"`],
  },
  { advice: 'write read -r', pattern: /\bread (?!-r )\w+(?: \w+)*(?:;| \|\|)/, bad: ['read a b;'], good: [] },
  {
    advice: 'pass data to awk in ENVIRON, because -v expands backslashes',
    pattern: /\bawk\b[^'\n]*-v \w+="?\$/,
    bad: ['awk -v a="$b"'],
    good: ['awk -v a=1 "$b"'],
  },
  {
    advice: 'keep data out of the program of sed',
    pattern: /\bsed (?:-\w+ )*"[^"]*\$/,
    bad: ['sed -n "s/$a//p"'],
    good: [`sed 's/a$//' "$b"`],
  },
  {
    advice: 'write -e before a pattern that may begin with a dash',
    pattern: /\bgrep (?:-\w*[^\Wef] )*"\$(?!@)/,
    bad: ['grep -qF "$a"', 'grep "$a"'],
    good: ['grep -qF -e "$a"', 'grep -Ff "$a"'],
  },
  { advice: 'do without eval', pattern: /\beval /, bad: ['eval "$a"'], good: [] },
  {
    advice: 'write set -f before words are split, so that none is taken for a glob',
    pattern: /(?<!^set -f$[\s\S]*)(?:\bfor \w+ in \$|shellcheck disable=SC20[48]6|^\$\()/m,
    bad: ['for a in $b; do', 'for a in $(ls); do', '# shellcheck disable=SC2086'],
    good: ['set -f\nfor a in $b; do', 'for a in "$b"/*; do'],
  },
];

describe.each(RULES)("shell code doesn't interpret data: $advice", ({ pattern, bad, good }) => {
  test('the rule tells bad code from good code', () => {
    expect([...bad, ...good].filter((text) => pattern.test(text))).toEqual(bad);
  });

  test('recipes, starters and samples follow it', () => {
    const found = shippedScripts().flatMap(({ name, text }) =>
      [...(pattern.exec(text) ?? [])].map((match) => `${name}: ${match}`),
    );
    expect(found).toEqual([]);
  });
});

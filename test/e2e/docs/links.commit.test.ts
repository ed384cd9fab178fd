import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { expect, test } from 'vitest';

const pages = execFileSync('git', ['ls-files', '*.md'], { encoding: 'utf8' }).trim().split('\n');

/** The target of a Markdown link, or of a picture in HTML. */
const LINK = /(?<=\]\()[^)\s]+(?=\))|(?<=<(?:img|source)\b[^>]* src(?:set)?=")[^"]+/g;

/** Returns the text of a page without code blocks, and without brackets in inline code. */
function readProse(page: string): string {
  return readFileSync(page, 'utf8')
    .replace(/^( *)(`{3,})[^`\n]*\n[\s\S]*?\n\1\2$/gm, '')
    .replace(/(`+)[^`]+\1/g, (code) => code.replaceAll(/[[\]]/g, ''));
}

/** The anchors of a page's headings, as GitHub names them. */
function readAnchors(page: string): ReadonlySet<string> {
  const anchors = new Set<string>();
  for (const [, heading = ''] of readProse(page).matchAll(/^#+ (.*)$/gm)) {
    const name = heading
      .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\-_ ]/gu, '')
      .replaceAll(' ', '-');
    let anchor = name;
    for (let more = 1; anchors.has(anchor); more++) anchor = `${name}-${more}`;
    anchors.add(anchor);
  }
  return anchors;
}

test.each(pages)('%s: every link points to an existing file and heading', (page) => {
  const broken: string[] = [];
  for (const [link] of readProse(page).matchAll(LINK)) {
    if (/^\w+:/.test(link)) continue;
    const [path = '', anchor] = link.split('#');
    const target = path === '' ? page : normalize(join(dirname(page), path));
    if (!existsSync(target) || (anchor !== undefined && !readAnchors(target).has(anchor))) broken.push(link);
  }
  expect(broken).toEqual([]);
});

test('every page that a message, an alert, the web page or a comment names exists', () => {
  const search = [
    'grep',
    '-ohE',
    'docs/[[:alnum:]_./-]+\\.md(#[[:alnum:]_-]+)?',
    'src',
    'packaging',
    'examples',
  ];
  const named = new Set(execFileSync('git', search, { encoding: 'utf8' }).trim().split('\n'));
  expect(named).toContain('docs/reference/states.md');
  const missing = [...named].filter((link) => {
    const [page = '', anchor] = link.split('#');
    return !existsSync(page) || (anchor !== undefined && !readAnchors(page).has(anchor));
  });
  expect(missing).toEqual([]);
});

test('no page has the markers of a merge conflict', () => {
  expect(pages.filter((page) => /^(<{7}|>{7}) /m.test(readFileSync(page, 'utf8')))).toEqual([]);
});

import { stripVTControlCharacters } from 'node:util';

/** Renders a terminal session as an SVG that is animated with CSS alone. The last frame shows all text. */

export const PROMPT = '$ ';

/** Output that appears at once, or a command that is typed after its prompt. */
export interface Step {
  /** The index of the terminal that shows it. */
  readonly pane: number;
  readonly lines: readonly string[];
  readonly isTyped?: boolean;
}

const FONT_SIZE = 13;
const COLUMN = 7.8;
const ROW = 18;
const MARGIN = 14;
const TITLE = 26;
const TYPING_SECONDS = 0.03;
const PAUSE_SECONDS = 0.7;
/** The pause after a command's output, so that viewers can read it. */
const READING_SECONDS = 3;

const STYLE = `
text { font: ${FONT_SIZE}px ui-monospace, SFMono-Regular, Menlo, Consolas, "DejaVu Sans Mono", monospace; white-space: pre; fill: #d5dbe3 }
.s1 { font-weight: bold } .s31 { fill: #ff8f8a } .s32 { fill: #7ee08a } .s36 { fill: #76d3e0 } .title { fill: #9aa4b2 }
.screen { fill: #14181f; stroke: #566070 }
.cover { fill: #14181f; transform: scaleX(0); transform-box: fill-box; transform-origin: right }
@media (prefers-reduced-motion: no-preference) {
  .step { animation: appear 1ms backwards }
  .cover { animation: type linear backwards }
}
@keyframes appear { from { visibility: hidden } }
@keyframes type { from { transform: scaleX(1) } }`;

const escaped = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

/** Draws a line, with the colors of its `ESC [ NUMBER m` sequences. */
function drawLine(line: string, x: number, y: number): string {
  const columns = stripVTControlCharacters(line).length;
  const parts = line.split('\u001b[').map((part, at) => {
    const [, style = '', text = part] = (at > 0 && /^(\d+)m(.*)$/.exec(part)) || [];
    // 22 and 39 reset the weight and the color.
    return ['', '22', '39'].includes(style) || text === ''
      ? escaped(text)
      : `<tspan class="s${style}">${escaped(text)}</tspan>`;
  });
  if (stripVTControlCharacters(line).trim() === '') return '';
  // textLength makes the width independent of the font.
  return `<text x="${x}" y="${y}" textLength="${(columns * COLUMN).toFixed(1)}">${parts.join('')}</text>\n`;
}

export function terminalSvg(label: string, titles: readonly string[], steps: readonly Step[]): string {
  const countLines = (pane: number): number =>
    steps.filter((step) => step.pane === pane).reduce((sum, { lines }) => sum + lines.length, 0);
  const lengths = steps.flatMap(({ lines }) => lines).map((line) => stripVTControlCharacters(line).length);
  const width = Math.ceil(Math.max(...lengths) * COLUMN + 2 * MARGIN);
  const heights = titles.map((_, pane) => TITLE + countLines(pane) * ROW + MARGIN);
  const tops = heights.map((_, pane) => heights.slice(0, pane).reduce((sum, height) => sum + height + 8, 1));
  const baselines = tops.map((top) => top + TITLE + ROW);
  let seconds = PAUSE_SECONDS;

  const screens = titles.map((title, pane) => {
    const top = tops[pane] ?? 0;
    return `<rect class="screen" x="1" y="${top}" width="${width - 2}" height="${heights[pane]}" rx="6"/>
<text class="title" x="${MARGIN}" y="${top + ROW}">${escaped(title)}</text>\n`;
  });
  const drawn = steps.map(({ pane, lines, isTyped = false }, at) => {
    const y = baselines[pane] ?? 0;
    baselines[pane] = y + lines.length * ROW;
    const begin = seconds.toFixed(2);
    const text = lines.map((line, row) => drawLine(line, MARGIN, y + row * ROW)).join('');
    const typed = isTyped ? (lines[0]?.length ?? 0) - PROMPT.length : 0;
    const duration = typed * TYPING_SECONDS;
    if (isTyped) seconds += duration + PAUSE_SECONDS;
    else if (steps[at + 1]?.isTyped) seconds += READING_SECONDS;
    // A rectangle that uncovers the text column by column, to simulate typing.
    const cover = isTyped
      ? `<rect class="cover" x="${MARGIN + PROMPT.length * COLUMN}" y="${y - ROW + 4}" width="${(typed * COLUMN).toFixed(1)}" height="${ROW}" style="animation-delay:${begin}s;animation-duration:${duration.toFixed(2)}s;animation-timing-function:steps(${typed})"/>\n`
      : '';
    return `<g class="step" style="animation-delay:${begin}s">\n${text}${cover}</g>\n`;
  });
  const height = (tops.at(-1) ?? 0) + (heights.at(-1) ?? 0) + 1;
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" role="img" aria-label="${escaped(label)}">
<style>${STYLE}
</style>
${screens.join('')}${drawn.join('')}</svg>
`;
}

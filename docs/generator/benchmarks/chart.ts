import { formatRatio } from '../../../bench/report.ts';

const WIDTH = 770;
const NAMES_WIDTH = 400;
const VALUES_WIDTH = 45;
const STEP = 20;
const TOP = 30;

/** The background is transparent, so all colours have enough contrast with both white and black. */
const TEXT = '#7a7a7a';
const BETTER = '#4f86c6';
const WORSE = '#d9730d';

/**
 * An SVG image with a bar for each ratio: to the right of the line if it is above 1, otherwise to the left. The scale is
 * logarithmic, so that the bars for twice the cost and half the cost are equally long.
 */
export function ratioChart(title: string, ratios: readonly (readonly [string, number])[]): string {
  const logs = ratios.map(([, ratio]) => Math.log2(ratio));
  const [min, max] = [Math.min(-1, ...logs), Math.max(1, ...logs)];
  const scale = (WIDTH - NAMES_WIDTH - 2 * VALUES_WIDTH) / (max - min);
  const line = Math.round(NAMES_WIDTH + VALUES_WIDTH - min * scale);
  const height = TOP + ratios.length * STEP;
  const bars = ratios.flatMap(([name, ratio], at) => {
    const length = Math.round(Math.abs(Math.log2(ratio)) * scale);
    const isWorse = ratio > 1;
    const y = TOP + at * STEP;
    return [
      `<text x="${NAMES_WIDTH - 10}" y="${y + 11}" text-anchor="end">${name}</text>`,
      `<rect x="${isWorse ? line : line - length}" y="${y}" width="${length}" height="14" fill="${isWorse ? WORSE : BETTER}"/>`,
      `<text x="${isWorse ? line + length + 5 : line - length - 5}" y="${y + 11}" text-anchor="${isWorse ? 'start' : 'end'}">${formatRatio(ratio)}</text>`,
    ];
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" width="${WIDTH}" height="${height}" font-family="sans-serif" font-size="12" fill="${TEXT}" role="img">
<title>${title}</title>
<text x="${WIDTH - 10}" y="15" text-anchor="end" font-weight="bold">${title}</text>
${bars.join('\n')}
<path d="M${line} ${TOP - 5}V${height}" stroke="${TEXT}"/>
</svg>
`;
}

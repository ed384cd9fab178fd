import { expect, test } from 'vitest';
import {
  afterObservation,
  afterReload,
  type DiskState,
  isReloadDue,
  type Loaded,
  OUTDATED,
} from '../../../../src/render/model/loaded.ts';

const applied = { sha256: 'ours' };
const KNOWN: Loaded = { is: 'Known', stat: '1', generation: 'g1' };
const UNKNOWN: Loaded = { is: 'Unknown' };
const [untouched, touched, edited]: readonly [DiskState, DiskState, DiskState] = [
  { stat: '1', sha256: 'ours' },
  { stat: '2', sha256: 'ours' },
  { stat: '2', sha256: 'theirs' },
];

// biome-ignore format: one case per line
test.each<[string, Loaded | undefined, DiskState, string, Loaded, boolean]>([
  ['nothing has happened', KNOWN, untouched, 'g1', KNOWN, false],
  ['a log rotation has reloaded the service', KNOWN, untouched, 'g2', { ...KNOWN, generation: 'g2' }, false],
  ['the file was touched', KNOWN, touched, 'g1', KNOWN, false],
  ['the file was touched, and the service reloaded', KNOWN, touched, 'g2', UNKNOWN, true],
  ['the file is edited', KNOWN, edited, 'g1', UNKNOWN, false],
  ['an edit that was seen is undone', UNKNOWN, touched, 'g1', UNKNOWN, true],
  ['there is no record', undefined, untouched, 'g1', KNOWN, false],
  ['a reload has failed, and the file is edited', OUTDATED, edited, 'g1', OUTDATED, true],
])('if %s', (_what, before, disk, generation, loaded, isDue) => {
  expect(afterObservation({ applied, loaded: before }, disk, generation)).toEqual(loaded);
  expect(isReloadDue({ applied, loaded }, disk)).toBe(isDue);
});

const DISTURBED = { ...OUTDATED, wasDisturbed: true };
const KNOWN_NOW: Loaded = { is: 'Known', stat: '2', generation: 'g2' };

// biome-ignore format: one case per line
test.each<[string, Loaded, DiskState | undefined, DiskState | undefined, boolean, Loaded]>([
  ['nothing else', OUTDATED, touched, touched, false, KNOWN_NOW],
  ['an edit', OUTDATED, untouched, edited, false, UNKNOWN],
  ['the end of an edit', OUTDATED, edited, touched, true, DISTURBED],
  ['a write', OUTDATED, untouched, touched, false, DISTURBED],
  ['a write for the second time', DISTURBED, untouched, touched, false, { ...KNOWN_NOW, stat: untouched.stat }],
  ['a write that a reload_cmd may have done', OUTDATED, untouched, touched, true, KNOWN_NOW],
  ['a file that becomes unreadable', OUTDATED, untouched, undefined, false, UNKNOWN],
])('after a reload that meets %s', (_what, loaded, before, after, mayTouch, expected) => {
  expect(afterReload(loaded, { sha256: 'ours', before, after }, 'g2', mayTouch)).toEqual(expected);
});

import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/index.ts';
import { scopeOf } from '../../../../../src/render/desired/definitions/definition.ts';
import { type EvaluatedReads, FileReads } from '../../../../../src/render/desired/file/reads.ts';
import { KeyIndex } from '../../../../../src/render/desired/keys/key-index.ts';
import { readSetOf } from '../../../../../src/render/desired/keys/read-set.ts';
import { MirrorView } from '../../../../../src/render/desired/keys/view.ts';
import type { FileVersion, Reason } from '../../../../../src/render/model/index.ts';
import type { Dependencies } from '../../../../../src/templates/index.ts';
import { createMirror } from '../../../templates/support.ts';
import { resource } from '../../scenarios/support/rig.ts';

const KEYS = ['/web/pool', '/web/blue', '/web/green', '/web/owner', '/www/pool'];
const WEB = KEYS.filter((key) => key.startsWith('/web/'));
const BLUE = ['/web/pool', '/web/blue'];
const GREEN = ['/web/pool', '/web/green'];
/** The revision that the caller waits for. */
const REVISION = 10;

const FAILED: Reason = { code: 'TemplateFailed', detail: '' };
const TOO_FEW: Reason = { code: 'TooFewKeys', count: 0, minimum: 1, keys: ['/web'] };
const LOST_LIST: Reason = { code: 'KeysMissing', kind: 'emptyStore', keys: [] };
const BEHIND: Reason = { code: 'SourceBehind', kind: 'changedWhileStopped' };

/** Stands in for a `ManagedFile` with `keys = ["/web"]`. */
class File {
  resource = resource('web', { subtrees: ['/web'] });
  readonly record: { value: { applied?: FileVersion } } = { value: {} };
  readonly renderer: { dependencies: Dependencies | undefined } = { dependencies: undefined };
  reason: Reason | undefined;
  reloadFailure: Reason | undefined;
  pendingRevision: number | undefined;
  readonly reads: FileReads = new FileReads(this);

  /** A reconcile whose render looks up these keys. Without a `reason`, it replaces the file. */
  render(keys: readonly string[], found: Partial<EvaluatedReads> = {}): this {
    const view = new MirrorView(createMirror({ '/web/owner': 'me', '/web/pool': 'blue' }), this.resource);
    for (const key of keys)
      if (key.endsWith('/')) view.entry('', key.slice(1, -1));
      else view.entry(key.slice(0, 4), key.slice(5));
    this.renderer.dependencies = view.dependencies;
    const { reason } = found;
    this.reads.onTaken();
    this.reads.onEvaluated({
      reason,
      known: 'complete',
      hasMisspelling: false,
      hasNewerChange: false,
      ...found,
    });
    this.reason = reason;
    const applied = { scope: scopeOf(this.resource), forEach: '', readSet: readSetOf('', view.dependencies) };
    if (reason === undefined) this.record.value = { applied: applied as FileVersion };
    return this;
  }

  edit(change: Partial<Resource>): this {
    this.resource = { ...this.resource, ...change };
    this.reads.onChanged();
    return this;
  }

  /** These keys change, and the file has yet to be reconciled. */
  change(revision: number, ...names: string[]): this {
    this.pendingRevision = revision;
    this.reads.onChanged(names);
    return this;
  }

  take(): this {
    this.reads.onTaken();
    return this;
  }

  skip(): this {
    this.take().reads.onSkipped();
    this.pendingRevision = undefined;
    return this;
  }

  failReload(): this {
    this.reloadFailure = { code: 'ReloadInterrupted', isRepeated: true };
    return this;
  }

  /** Those of the keys for which the index of files would find this one. */
  indexed(keys: readonly string[]): ReadonlySet<string> {
    const { selectors } = this.reads;
    const index = new KeyIndex<File>();
    index.set(this, {
      keys: selectors.flatMap((selector) => selector.keys),
      prefixes: selectors.flatMap((selector) => selector.prefixes),
    });
    return index.lookup(new Set(keys)).get(this) ?? new Set();
  }

  concernsWaitFor(key: string, isListed = true): boolean {
    const hasKeyIn = (subtree: string): boolean => key.startsWith(`${subtree}/`);
    return this.reads.concernsWait(
      { names: new Set([key]), isListed, hasKeyIn },
      REVISION,
      this.indexed([key]),
    );
  }
}

const blue = (): File => new File().render(BLUE);
const moved = (reason?: Reason): File =>
  blue()
    .edit({ subtrees: ['/www'] })
    .render(['/www/pool'], { reason });

describe('which keys need a render, and which concern a wait', () => {
  const cases: readonly (readonly [
    file: string,
    create: () => File,
    renders: string[],
    concerns: string[],
  ])[] = [
    ['was never rendered', () => new File(), WEB, WEB],
    ['is up to date', blue, BLUE, BLUE],
    ['has come to read other keys', () => blue().render(GREEN), GREEN, GREEN],
    ['is being evaluated', () => blue().take(), WEB, BLUE],

    [
      'fails on other keys than its version on disk has',
      () => blue().render(GREEN, { reason: FAILED }),
      GREEN,
      [...BLUE, '/web/green'],
    ],
    [
      'fails, and has no record',
      () => new File().render(GREEN, { reason: FAILED, known: 'partial' }),
      GREEN,
      WEB,
    ],
    ['has too few keys', () => blue().render(BLUE, { reason: TOO_FEW }), WEB, BLUE],
    ['may misspell a key', () => blue().render(BLUE, { hasMisspelling: true }), WEB, BLUE],

    ['awaits the render of an earlier change', () => blue().change(REVISION - 1, '/web/pool'), BLUE, WEB],
    ['awaits the render of a later change', () => blue().change(REVISION + 1, '/web/pool'), BLUE, BLUE],
    [
      'is blocked, and awaits a render for an unread key',
      () => blue().render(BLUE, { reason: TOO_FEW }).change(REVISION, '/web/owner'),
      WEB,
      BLUE,
    ],
    [
      'has got a change during its render',
      () => blue().change(REVISION).render(BLUE, { hasNewerChange: true }),
      BLUE,
      WEB,
    ],
    ['was skipped without a change', () => blue().skip(), BLUE, BLUE],
    ['was skipped, and has missed a change', () => blue().change(1, '/web/pool').skip(), WEB, WEB],

    ['was given other keys', () => moved(), ['/www/pool'], ['/www/pool']],
    ['fails since it was given other keys', () => moved(FAILED), ['/www/pool'], [...BLUE, '/www/pool']],
    ['is blocked since it was given other keys', () => moved(LOST_LIST), KEYS, [...BLUE, '/www/pool']],

    // `/web/owner` is the first key of `/web`, and so shows that this directory exists.
    [
      'has only passed a key',
      () => new File().render(['/web/', ...BLUE]),
      [...BLUE, '/web/owner'],
      [...BLUE, '/web/owner'],
    ],
    [
      'has only passed a key, and fails',
      () => blue().render(['/web/', ...BLUE], { reason: FAILED }),
      [...BLUE, '/web/owner'],
      BLUE,
    ],
    [
      "has only passed a key, fails, and isn't loaded",
      () =>
        blue()
          .render(['/web/', ...BLUE], { reason: FAILED })
          .failReload(),
      [...BLUE, '/web/owner'],
      [...BLUE, '/web/owner'],
    ],
  ];

  test.each(cases)('a file that %s', (_, create, renders, concerns) => {
    const file = create();
    expect({
      renders: file.reads.needsRender(KEYS),
      rendersByIndex: file.reads.needsRender(KEYS.filter((key) => file.indexed(KEYS).has(key))),
      concerns: KEYS.filter((key) => file.concernsWaitFor(key)),
    }).toEqual({ renders, rendersByIndex: renders, concerns });
  });
});

test('only a file that is blocked by its source awaits any revision', () => {
  const awaits = (reason?: Reason): boolean => blue().render(BLUE, { reason }).reads.awaitsRevision;
  expect([undefined, FAILED, TOO_FEW, BEHIND].map(awaits)).toEqual([false, false, false, true]);
});

test('a change whose keys are forgotten concerns a file if it may have been below its keys', () => {
  const concerns = (isBelow: boolean): boolean =>
    blue().reads.concernsWait({ names: undefined, isListed: true, hasKeyIn: () => isBelow }, REVISION, []);
  expect([true, false].map(concerns)).toEqual([true, false]);
});

test('the deletion of a range concerns a kept file whose keys the renderer no longer follows', () => {
  const files = [moved(FAILED), moved(), blue().render(GREEN, { reason: FAILED })];
  expect(files.map((file) => file.concernsWaitFor('/other', false))).toEqual([true, false, false]);
  expect(moved(FAILED).concernsWaitFor('/other', true)).toBe(false);
});

test('a failing template leaves those keys unreached that only the version on disk has', () => {
  expect(blue().render(GREEN, { reason: FAILED }).reads.unreached(KEYS)).toEqual(['/web/blue']);
  expect(blue().reads.unreached(KEYS)).toEqual([]);
});

import { expect, test } from 'vitest';
import { RenderReconcile_Trigger, Status_State } from '../../../src/proto/generated/render.ts';
import { describeTrigger, STATES, stateName } from '../../../src/proto/render-status.ts';

const values = <Value extends number>(names: Record<string, Value>) =>
  Object.values(names).filter((value) => value > 0);

test('every state has a name of its own', () => {
  expect(
    values(Status_State)
      .map((state) => stateName({ state }))
      .sort(),
  ).toEqual(STATES.toSorted());
});

test('a state of a newer version is never taken for a known one', () => {
  expect(stateName({ state: 99 as Status_State })).toBe('pending');
  expect(stateName(undefined)).toBe('pending');
});

test('every trigger has a description', () => {
  expect(values(RenderReconcile_Trigger).map(describeTrigger)).not.toContain(
    describeTrigger(99 as RenderReconcile_Trigger),
  );
});

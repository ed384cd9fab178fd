import type { HookEvent } from '../../../../src/render/hooks/event.ts';

export const put = (key: string, modRevision = 1, value = 'v'): HookEvent => ({
  type: 'put',
  key,
  value,
  modRevision,
});

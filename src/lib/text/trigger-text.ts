/** Descriptions of the events that make the renderer render a file. */
export const TRIGGER_TEXT = {
  change: 'keys changed',
  start: 'the renderer started',
  keys: 'the keys were reloaded',
  configuration: 'the resource or its template changed',
  lookup: 'a name or a file that it looks up changed',
  retry: 'tried again',
  resync: 'resync',
  pause: 'paused',
  resume: 'resumed',
  accept: 'the source was accepted',
  group: 'another file of its group or reload group',
} as const;

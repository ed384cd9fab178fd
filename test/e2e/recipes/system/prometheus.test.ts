import { trial } from '../recipe-suite.js';
import { runPrometheus } from './prometheus.js';

trial({
  recipe: 'prometheus',
  program: 'prometheus',
  // The port is set by a flag, not in the file.
  except: ['taken port'],
  prepare: (place) => {
    const { settings, start, ask } = runPrometheus(place, place.file);
    return {
      settings: { ...settings, config: place.file },
      start,
      config: ({ answer, include }) => `
global:
  external_labels: { answer: "${answer}" }
${include === undefined ? '' : `rule_files: [ "${include}" ]`}
`,
      ask: () => ask('/api/v1/status/config', /answer: \\"(\d+)/),
    };
  },
});

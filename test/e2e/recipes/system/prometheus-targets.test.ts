import { writeFiles } from '../../../support/daemon.js';
import { trial } from '../recipe-suite.js';
import { runPrometheus } from './prometheus.js';

trial({
  recipe: 'prometheus-targets',
  program: 'prometheus',
  fileName: 'targets.yml',
  except: ['missing include', 'taken port'],
  prepare: (place) => {
    const { directory, file } = place;
    const config = `${directory}/prometheus.yml`;
    writeFiles(directory, {
      'prometheus.yml': `
scrape_configs:
  - job_name: test
    file_sd_configs: [ { files: [ "${file}" ] } ]
`,
    });
    const { settings, start, ask } = runPrometheus(place, config);
    return {
      settings: { ...settings, config_file: config },
      start,
      config: ({ answer }) => `- targets: [ "127.0.0.1:9" ]\n  labels: { answer: "${answer}" }\n`,
      ask: () => ask('/api/v1/targets', /"answer":"(\d+)/),
    };
  },
});

import { writeFiles } from '../../../support/daemon.ts';
import { describeRecipe } from '../recipe-suite.ts';
import { runPrometheus } from '../system/prometheus.ts';

describeRecipe({
  recipe: 'prometheus-targets',
  keepsPidFile: true,
  program: 'prometheus',
  fileName: 'targets.yml',
  // The comparison waits for Prometheus to read the file.
  reloadTimeout: '10s',
  except: ['missing include', 'port in use'],
  prepare: (context) => {
    const { directory, file } = context;
    const config = `${directory}/prometheus.yml`;
    writeFiles(directory, {
      'prometheus.yml': `
scrape_configs:
  - job_name: test
    file_sd_configs: [ { files: [ "${file}" ] } ]
`,
    });
    const { settings, start, query } = runPrometheus(context, config);
    return {
      settings: { ...settings, config_file: config },
      start,
      config: ({ serial }) => `- targets: [ "127.0.0.1:9" ]\n  labels: { answer: "${serial}" }\n`,
      query: () => query('/api/v1/targets', /"answer":"(\d+)/),
    };
  },
});

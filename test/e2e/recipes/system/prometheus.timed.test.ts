import { describeRecipe } from '../recipe-suite.ts';
import { runPrometheus } from './prometheus.ts';

describeRecipe({
  recipe: 'prometheus',
  keepsPidFile: true,
  program: 'prometheus',
  // The port is set by a flag, not in the file.
  except: ['port in use'],
  prepare: (context) => {
    const { settings, start, query } = runPrometheus(context, context.file);
    return {
      settings: { ...settings, config: context.file },
      start,
      config: ({ serial, include }) => `
global:
  external_labels: { answer: "${serial}" }
${include === undefined ? '' : `rule_files: [ "${include}" ]`}
`,
      query: () => query('/api/v1/status/config', /answer: \\"(\d+)/),
    };
  },
});

import { run } from '../../../support/child.ts';
import { describeRecipe } from '../recipe-suite.ts';

describeRecipe({
  recipe: 'bird',
  program: 'bird',
  // BIRD listens on its BGP port only when it has a neighbour on a real interface.
  except: ['port in use'],
  prepare: ({ directory, file, program }) => {
    const socket = `${directory}/bird.ctl`;
    return {
      settings: {
        user: 'root',
        config: file,
        pid_file: `${directory}/bird.pid`,
        log_file: `${directory}/bird.log`,
        socket,
        options: `-P ${directory}/bird.pid`,
      },
      start: [program, '-f', '-c', file, '-s', socket, '-P', `${directory}/bird.pid`],
      config: ({ serial, include }) => `
log "${directory}/bird.log" all;
router id 10.0.0.1;
${include === undefined ? '' : `include "${include}";`}
protocol static answer { ipv4; route 10.0.0.${serial}/32 blackhole; }
`,
      query: async () => {
        const { stdout } = await run('birdc', ['-s', socket, 'show', 'route']);
        return Number(/^10\.0\.0\.(\d+)\/32 /m.exec(stdout)?.[1]);
      },
    };
  },
});

import { Command } from 'commander';
import { FaultlineError } from '../../core/index.ts';
import { watchRun } from '../../run/index.ts';
import { type ResultsServer, serveResults } from '../../serve/index.ts';
import { standardOutput, watchSignals } from '../ending.ts';
import { resultsOption, wholeNumber } from '../options/options.ts';
import { openBrowser } from '../output/reporters.ts';

/** Used if it is free. */
const DEFAULT_PORT = 7411;
const PORT_MAX = 65_535;

interface ServeFlags {
  readonly results: string;
  readonly port?: number;
  readonly open?: boolean;
}

/** `faultline serve`: the results folder in a browser, until Ctrl-C. */
export function serveCommand(results?: string): Command {
  return new Command('serve')
    .option('-p, --port <n>', `port on 127.0.0.1; 0: any free port; default: ${DEFAULT_PORT}, or any free port`, wholeNumber(0, PORT_MAX))
    .addOption(results === undefined ? resultsOption() : resultsOption().default(results))
    .option('--open', 'open the page in a browser')
    .action(async (flags: ServeFlags) => {
      const server = await start(flags);
      // Registered before anything is printed: a program that reads the address may end the server at once.
      const ended = new Promise<void>((resolve) => {
        watchSignals(() => resolve());
      });
      standardOutput.write(`${server.url}\n`);
      process.stderr.write(`faultline: serving ${flags.results}, to this machine only; Ctrl-C ends it\n`);
      if (flags.open === true) await Promise.race([openBrowser(server.url), ended]);
      await ended;
      await server.close();
    });
}

async function start({ results, port }: ServeFlags): Promise<ResultsServer> {
  const options = {
    root: results,
    watch: watchRun,
    failed: (message: string) => void process.stderr.write(`faultline: ${message}\n`),
  };
  try {
    return await serveResults({ ...options, port: port ?? DEFAULT_PORT });
  } catch (error) {
    if (port !== undefined || !(error instanceof FaultlineError) || error.code !== 'port-in-use') throw error;
    return await serveResults({ ...options, port: 0 });
  }
}

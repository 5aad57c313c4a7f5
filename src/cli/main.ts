#!/usr/bin/env node
/** The `faultline` program as a process: its streams, its signals, and how it ends. */
import { exitCodes, FaultlineError, messageOf } from '../core/index.ts';
import { allWritten, endWith, leave, watchEnd } from './ending.ts';
import { escapeStandardError } from './output/job-log.ts';
import { runCommandLine } from './program.ts';

// If the reader of standard output goes away (`faultline list | head`), that is no error. A full disk is an error, but it does not hide a
// violation. The error may come before the command sets its exit code, so this handler sets the code last.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code === 'EPIPE') return;
  process.stderr.write(`faultline: cannot write to standard output: ${error.message}\n`);
  process.once('exit', () => {
    if (process.exitCode !== exitCodes.violation) process.exitCode = exitCodes.broken;
  });
});

// Progress output is optional: a run continues if stderr is closed (`faultline run 2>&1 | head`), and the exit code has its result.
process.stderr.on('error', () => {});
escapeStandardError();

// Reporting a failure needs most of the program, and cannot wait for it to load. `--version` and `--help` run no command, and do without it.
const runsCommand = process.argv.slice(2).some((arg) => !['--version', '-V', '--help', '-h'].includes(arg));
const { reportFailure } = runsCommand ? await import('./failure.ts') : { reportFailure: printFailure };

// A user's module runs in this process and may end it. A command that did not finish must not look like a pass.
watchEnd((why) => reportFailure(new FaultlineError('ended-early', why), process.argv));

// An uncaught error is a failure of the harness: Node would exit with 1, which means a violation.
process.on('uncaughtException', (error) => leave(reportFailure(error, process.argv)));

// A parent that started this program with an IPC channel, as `run` of the package does, has ended when the channel closes. Then nothing
// waits for the verdict any more.
const stopCleanly = (): void => void process.kill(process.pid, 'SIGTERM');
process.once('disconnect', stopCleanly);
process.channel?.unref();
// The channel may have closed while this program was loading.
if (process.connected === false) stopCleanly();

endWith(await runCommandLine(process.argv));
// Anything that a module left open (a timer, a server, a pool) would keep the process alive forever. So does a connection that was reset while
// it was being closed: Node then waits for it without end.
await allWritten();
process.exit();

function printFailure(error: unknown): number {
  process.stderr.write(`faultline: ${messageOf(error)}\n`);
  return exitCodes.broken;
}

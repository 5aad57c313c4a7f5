import { CommanderError } from 'commander';
import { badUsageExitCode, type CampaignSummary, defined, exitCodes, FaultlineError, formatLocation, withGate } from '../core/index.ts';
import { isAnOutputAnInput } from '../outputs/index.ts';
import { hasOpenedModules, Secrets } from '../run/index.ts';
import { resultsSoFar } from './ending.ts';
import { rawOptionValues } from './options/raw-arguments.ts';
import { escapeForLog } from './output/job-log.ts';
import { campaignReporters, emitCampaign, parseReporters, type Reporter } from './output/reporters.ts';

/**
 * Reports an error, on stderr for people and with every requested reporter, and returns the exit code: 254 for bad usage, suites and
 * inputs, 255 for failures of the harness, 1 if a violation is already proven.
 */
export function reportFailure(error: unknown, argv: readonly string[]): number {
  const described = describe(error);
  // An error from a module may contain output of a node, and so a secret.
  const failure = { ...described, message: secretsIn(argv).mask(described.message) };
  if (!(error instanceof CommanderError)) {
    const location = failure.at === undefined ? '' : `${failure.at}: `;
    process.stderr.write(escapeForLog(`faultline: ${location}${failure.message}\n`));
  }
  // A proven violation counts, however the rest of the command ended.
  const { runs, isViolated } = resultsSoFar();
  const summary: CampaignSummary = {
    ...withGate(isViolated ? 'violation' : 'broken', false),
    exitCode: isViolated ? exitCodes.violation : failure.exitCode,
    runs,
    error: { code: failure.code, message: failure.message, ...defined({ at: failure.at }) },
  };
  const document = { summary, suite: `faultline ${argv[2] ?? ''}`.trim(), startedAt: new Date(), reasons: [] };
  // The text was already printed above.
  const reporters = reportersIn(argv).filter(({ name, file }) => (file === undefined ? name !== 'text' : !isAnOutputAnInput()));
  return emitCampaign(reporters, document, { fileText: () => `${failure.message}\n` });
}

function describe(error: unknown): { code: string; message: string; exitCode: number; at?: string } {
  if (error instanceof CommanderError)
    return { code: 'bad-usage', message: error.message.replace(/^error: /, ''), exitCode: badUsageExitCode };
  if (error instanceof FaultlineError) {
    const { code, message, exitCode, place } = error;
    return place === undefined ? { code, message, exitCode } : { code, message, exitCode, at: formatLocation(place) };
  }
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
  if (!hasOpenedModules()) return { code: 'internal', message: `this is a defect of faultline itself: ${message}`, exitCode: 255 };
  const origin = "an error was not caught. Unless it comes from the system's module or a library of it, it is a defect of faultline";
  return { code: 'uncaught', message: `${origin}: ${message}`, exitCode: 255 };
}

/** The values of `--env`. */
function secretsIn(argv: readonly string[]): Secrets {
  const variables = rawOptionValues(argv, '--env').map((text): [name: string, value: string] => {
    const at = text.indexOf('=');
    return at < 0 ? [text, process.env[text] ?? ''] : [text.slice(0, at), text.slice(at + 1)];
  });
  return new Secrets(Object.fromEntries(variables));
}

/** Invalid reporters are ignored. */
function reportersIn(argv: readonly string[]): Reporter[] {
  const values = rawOptionValues(argv, '--reporter');
  try {
    return values.length === 0 ? [] : parseReporters(values, campaignReporters);
  } catch {
    return jsonIfRequested(values);
  }
}

/** If the reporters are in conflict, JSON is still written if it was requested. */
function jsonIfRequested(values: readonly string[]): Reporter[] {
  return values.some((value) => value.split(',').includes('json')) ? [{ name: 'json' }] : [];
}

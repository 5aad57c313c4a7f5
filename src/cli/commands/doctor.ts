import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { realCapabilities } from '../../cluster/local/index.ts';
import { canUseNamespaces } from '../../cluster/namespaces/index.ts';
import {
  badInput,
  defined,
  exitCodes,
  faultKinds,
  fixedNodesOf,
  maxNodesOf,
  orUndefined,
  type Systems,
  startedWorldNames,
  type WorldName,
  worldNamed,
} from '../../core/index.ts';
import { requireReplaceableFolder } from '../../outputs/index.ts';
import type { TriedStep } from '../../run/index.ts';
import type { SuiteEntry } from '../../suite/index.ts';
import { standardOutput } from '../ending.ts';
import { enterWorld } from '../enter-world.ts';
import { attachOption, MAX_NODES, resultsOption, wholeNumber, worldOption } from '../options/options.ts';
import { escapeForLog } from '../output/job-log.ts';

const DEFAULT_NODES = 3;
const realWorlds = startedWorldNames.filter((name) => worldNamed(name).realProcesses);

interface DoctorFlags {
  readonly system?: string;
  readonly nodes?: number;
  readonly binary?: string;
  readonly world?: WorldName;
  readonly attach?: string;
  readonly workload?: string;
  readonly readyTimeout?: string;
  readonly results: string;
}

/** `faultline doctor`: shows what this machine supports, which faults are not possible, and why. With a system or a suite, it tries that system instead. */
export function doctorCommand(): Command {
  return new Command('doctor')
    .argument('[suite]', 'try the first entry of this suite, with its settings, like --system')
    .option(
      '--system <name|file>',
      'try this system step by step: does it start, answer, find its peers and come back after a kill, and do faults affect it?',
    )
    .option('--nodes <count>', 'number of nodes for --system (default: 3)', wholeNumber(1, MAX_NODES))
    .option('--workload <name>', 'the operations to try (faultline list workloads)')
    .option(
      '--ready-timeout <duration>',
      "how long a node may take to start, like 90s; default: the suite's or the module's readyTimeout, or 20s",
    )
    .option('--binary <path>', 'the program to try, for a system with the setting `binary`')
    .addOption(
      worldOption("where to try the system; default: the suite's world, or local unless the system declares its ports").choices(realWorlds),
    )
    .addOption(attachOption())
    .addOption(resultsOption())
    .action(async (suite: string | undefined, flags: DoctorFlags) => {
      if (suite !== undefined || flags.system !== undefined) process.exitCode = await tryNamed(suite, flags);
      else if (flags.attach !== undefined) throw badInput('unused-option', '--attach: expected --system or a suite too, got neither');
      else if (flags.workload === undefined && flags.readyTimeout === undefined) showMachine();
      else throw badInput('unused-option', '--workload and --ready-timeout: expected --system or a suite too, got neither');
    });
}

/** Tries a system as `run --system` would start it, and prints each step. Returns the exit code. */
async function tryNamed(suite: string | undefined, flags: DoctorFlags): Promise<number> {
  const { system, nodes: wanted, binary, workload, attach } = flags;
  // Loading systems takes time.
  const [
    { parsePositiveDuration, sameArguments, subjectWithoutPlans, chooseCampaignWorld },
    { expandEntry, systemOf, trySimulation, trySystem },
    { chosenWorld },
    { tryPowerCut },
  ] = await Promise.all([
    import('../options/subject.ts'),
    import('../../run/index.ts'),
    import('../options/attach.ts'),
    import('../../campaign/index.ts'),
  ]);
  const chosen = chosenWorld(flags);
  const readyTimeoutMs = flags.readyTimeout === undefined ? undefined : parsePositiveDuration(flags.readyTimeout, '--ready-timeout');
  const subjectFlags = (nodes: number | undefined) => ({ bug: [], ...defined({ system, workload, nodes, binary, attach }) });
  const open = async (count: number | undefined, world = chosen): Promise<{ entry: SuiteEntry; systems: Systems }> => {
    const { entries, systems } = await subjectWithoutPlans(suite, subjectFlags(count), world);
    const [first] = entries;
    if (first === undefined) throw new Error('the suite has no entry');
    // The steps need real processes.
    if (!worldNamed(first.world).realProcesses) return open(count, 'local');
    return { entry: { ...first, phases: { ...first.phases, ...defined({ readyTimeoutMs }) } }, systems };
  };
  const usual = await open(wanted);
  const resolved = systemOf(usual.systems, usual.entry.system);
  const hasOpenNodes = (suite ?? attach ?? fixedNodesOf(resolved)) === undefined;
  const nodes = wanted ?? (hasOpenNodes ? Math.min(DEFAULT_NODES, maxNodesOf(resolved)) : undefined);
  const { entry, systems } = nodes === wanted ? usual : await open(nodes);
  const world = chooseCampaignWorld({ entries: [entry], systems }, chosen);
  await enterWorld(world);
  const logFolder = join(flags.results, 'doctor', 'logs');
  requireReplaceableFolder(logFolder, '.log', 'name another folder with --results');
  let hasFinding = false;
  const tried = (step: TriedStep): void => {
    hasFinding ||= step.isFinding === true;
    printStep(step);
  };
  const expansion = expandEntry(entry, 1, systems, world);
  const works = await trySystem(expansion, tried, logFolder);
  const powerCut = works ? await tryPowerCut(expansion) : undefined;
  if (powerCut !== undefined) tried(powerCut);
  const simulated = sameArguments(suite, { bug: [], ...defined({ system, workload }) }, []);
  if (works && entry.system.from !== undefined && attach === undefined)
    printSimulation(simulated, await trySimulation(entry, systems, world));
  const next = `npx faultline run ${sameArguments(suite, subjectFlags(nodes), [['--world', flags.world]])}`;
  const lines = [
    ...(existsSync(logFolder) ? [`The logs of the nodes are in ${logFolder}.`] : []),
    ...(works && readyTimeoutMs !== undefined ? [`For runs, put readyTimeout: '${flags.readyTimeout}' into the module or the suite.`] : []),
    works
      ? `Faultline can test it${hasFinding ? ', and has already found a failure of the program' : ''}: ${next}`
      : 'Change this first; nothing was tested yet.',
  ];
  standardOutput.write(`\n${lines.join('\n')}\n`);
  return exitCodes[!works ? 'broken' : hasFinding ? 'violation' : 'pass'];
}

function printStep({ what, works, advice, isFinding }: TriedStep): void {
  const lines = advice === undefined ? [] : advice.split('\n').map((line) => `      ${line}`);
  standardOutput.write(escapeForLog(`${[`${isFinding === true ? 'found' : works ? 'ok   ' : 'no   '} ${what}`, ...lines].join('\n')}\n`));
}

/** A system that cannot be simulated can still be tested, so this is no failed step. */
function printSimulation(args: string, obstacle: string | undefined): void {
  if (obstacle === undefined) return printStep({ what: `it can be simulated: npx faultline sim ${args}`, works: true });
  const lines = ['--    it cannot be simulated', ...obstacle.split('\n').map((line) => `      ${line}`)];
  standardOutput.write(escapeForLog(`${lines.join('\n')}\n`));
}

function showMachine(): void {
  const capabilities = realCapabilities({ privateNamespaces: false });
  const checks: [string, true | string][] = [
    [`node ${process.versions.node}`, nodeIsNewEnough() || 'Node 20.19 or newer is needed'],
    [`platform ${process.platform}`, process.platform === 'linux' || 'some faults need Linux'],
    ['/proc', orUndefined(() => readFileSync('/proc/self/stat')) !== undefined || 'needed to observe the states of processes'],
    [
      `file descriptors (${openFileLimit() ?? 'unknown'})`,
      (openFileLimit() ?? Number.POSITIVE_INFINITY) >= 1024 || 'expected 1024 or more: raise the limit with ulimit -n',
    ],
    ['world namespaces', canUseNamespaces()],
    ['power-cut and disk faults in the world namespaces (FUSE)', realCapabilities({ privateNamespaces: true }).separateDisks?.() ?? true],
    ...Object.keys(faultKinds).map((kind): [string, true | string] => [`fault ${kind}`, capabilities.can(kind)]),
    ['fault power-cut of third-party programs', capabilities.separateDisks?.() ?? true],
  ];
  const lines = checks.map(([what, state]) => (state === true ? `ok    ${what}` : `no    ${what}: ${state}`));
  standardOutput.write(`${lines.join('\n')}\n`);
}

function nodeIsNewEnough(): boolean {
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
  return major > 20 || (major === 20 && minor >= 19);
}

function openFileLimit(): number | undefined {
  if (!existsSync('/proc/self/limits')) return undefined;
  const match = /^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'));
  return match === null ? undefined : Number(match[1]);
}

/** The parts of `npm run bench -- sim` that compare the CPU time of whole commands, with all their threads and processes. */
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
export const programSystem = path.join(root, 'bench/majority/system.mjs');
const FIRST_SEED = 9001;

export function compareWorlds(planCount) {
  return inFolder(async (folder) => {
    const { defaults, entries } = YAML.parse(await fs.readFile(path.join(root, 'bench/majority/suite.yaml'), 'utf8'));
    const suite = {
      name: 'majority',
      defaults: { ...defaults, system: programSystem },
      entries: [{ ...entries[0], seeds: `1..${planCount}` }],
    };
    await fs.writeFile(path.join(folder, 'suite.yaml'), YAML.stringify(suite));
    const real = await measure(root, folder, ['run', 'suite.yaml', '--world', 'local']);
    const simulated = await measure(root, folder, ['run', 'suite.yaml', '--world', 'simulated']);
    const show = ({ seconds, runs }) => `${seconds.toFixed(1)} CPU s for ${runs.reduce((sum, { ops }) => sum + ops.ok, 0)} operations`;
    const share = (simulated.seconds / real.seconds).toFixed(2);
    echo(`${planCount} plans of a program: real processes ${show(real)}; simulated ${show(simulated)}: ${share} of the CPU`);
  });
}

export function compareBuilds(oldBuild, seedCount, pairCount) {
  return inFolder(async (folder) => {
    const args = ['sim', '--explore', 'swarm', '--seeds', `${FIRST_SEED}..${FIRST_SEED + seedCount - 1}`, '--jobs', '1'];
    const ratios = [];
    for (let pair = 0; pair < pairCount; pair += 1) {
      const before = await measure(path.resolve(oldBuild), folder, args);
      const now = await measure(root, folder, args);
      ratios.push(rateOf(now) / rateOf(before));
      echo(`  the old build: ${describeSeeds(before)}; this one: ${describeSeeds(now)}`);
    }
    const median = ratios.sort((a, b) => a - b)[Math.floor(pairCount / 2)];
    echo(`${seedCount} default seeds of Raft: ${median.toFixed(2)} times as many per CPU second (median of ${pairCount})`);
  });
}

function rateOf({ seconds, runs }) {
  return runs.length / seconds;
}

/** Operations and faults show whether the plans have become lighter. */
function describeSeeds(measured) {
  const { runs } = measured;
  const mean = (count) => (runs.reduce((sum, run) => sum + count(run), 0) / runs.length).toFixed(1);
  const faults = mean((run) => run.faults.filter(({ state }) => state === 'in-force').length);
  return `${rateOf(measured).toFixed(1)} seeds per CPU s, each with ${mean(({ ops }) => ops.ok)} operations and ${faults} active faults`;
}

async function measure(build, folder, args) {
  const command = [process.execPath, path.join(build, 'dist/src/cli/main.js'), ...args, '--reporter', 'json=runs.json'];
  const env = { ...process.env, NODE_OPTIONS: '', TIMEFORMAT: '%U %S', LC_ALL: 'C' };
  const { stdout, stderr, exitCode } = await $({ cwd: folder, env, nothrow: true, quiet: true })`time ${command}`;
  // The verdict does not matter here, as long as the runs took place.
  if (exitCode === null || exitCode > 2) throw new Error(`${command.join(' ')} ended with code ${exitCode}:\n${stdout}${stderr}`);
  const [user, system] = stderr.trim().split('\n').at(-1).split(' ').map(Number);
  return { seconds: user + system, runs: (await fs.readJson(path.join(folder, 'runs.json'))).runs };
}

async function inFolder(use) {
  const folder = await fs.mkdtemp(path.join(os.tmpdir(), 'faultline-bench-sim-'));
  try {
    await use(folder);
  } finally {
    await fs.remove(folder);
  }
}

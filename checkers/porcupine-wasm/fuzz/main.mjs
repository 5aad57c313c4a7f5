/**
 * `npm run fuzz -- [verdicts|minima] [--histories 2000000] [--model NAME] [--seed N]`: compares the results for random histories of every
 * model with those of trying every order. `verdicts` checks the results of `check`, and of the search for hard partitions
 * (src/test-support/fuzz-round.ts, hard-round.ts). `minima` checks whether each invalid history has a minimum, whether it proves the
 * violation, and whether the steps of `minimize` keep valid histories valid (minimum-round.ts, weaken-round.ts). The default is both. The
 * tests do the same with fewer histories.
 *
 * History i has the seed N + i; the models take turns. For a wrong verdict, the history and the command that reproduces it are printed, and
 * the exit code is 1. Wrong minima are counted, the first one of each model is printed, and the exit code is 1 too.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { build } from 'esbuild';

const here = import.meta.dirname;
/** Number of histories between two checks of the clock. */
const batchCount = 10_000;
const progressEveryMs = 10_000;

await main();

async function main() {
  const rounds = await load();
  const { histories, seed, models, of } = readOptions(Object.keys(rounds.specifications));
  const counts = new Map(models.map((model) => [model, { histories: 0, invalid: 0, minima: 0, noProof: 0, noMinimum: 0 }]));
  console.log(`${histories} histories of ${models.join(', ')} from seed ${seed}`);
  const started = performance.now();
  let reportedAt = started;
  for (let i = 0; i < histories; i += 1) {
    const model = models[i % models.length];
    orEnd(model, seed + i, () => oneHistory(rounds, of, model, seed + i, counts.get(model)));
    if (i % batchCount !== 0 || performance.now() - reportedAt < progressEveryMs) continue;
    reportedAt = performance.now();
    console.log(`  ${i} in ${seconds(started)} s`);
  }
  const isOfMinima = of !== 'verdicts';
  for (const [model, { invalid, minima, noProof, noMinimum, ...count }] of counts) {
    const ofMinima = isOfMinima ? `, ${minima} minima, ${noProof} of them no proof, ${noMinimum} invalid without a minimum` : '';
    console.log(`${model.padEnd(20)} ${count.histories} histories, ${invalid} invalid${ofMinima}`);
  }
  const wrong = [...counts.values()].reduce((sum, { noProof, noMinimum }) => sum + noProof + noMinimum, 0);
  console.log(`${histories} histories in ${seconds(started)} s, ${wrong === 0 ? 'none' : wrong} wrong`);
  if (wrong > 0) process.exitCode = 1;
}

function oneHistory({ fuzzRound, hardRound, textsRound, minimumRound, weakenRound }, of, model, seed, count) {
  count.histories += 1;
  let isInvalid = false;
  if (of !== 'minima') {
    hardRound(model, seed);
    if (model === 'kv') textsRound(seed);
    isInvalid = fuzzRound(model, seed) === 'invalid';
  }
  if (of !== 'verdicts') {
    const { verdict, error } = minimumRound(model, seed);
    isInvalid = verdict !== 'valid';
    if (verdict === 'proof' || verdict === 'no-proof') count.minima += 1;
    if (error !== undefined && count.noProof + count.noMinimum === 0) console.error(error.message);
    if (verdict === 'no-proof') count.noProof += 1;
    if (verdict === 'no-minimum') count.noMinimum += 1;
    if (verdict === 'valid') weakenRound(model, seed);
  }
  if (isInvalid) count.invalid += 1;
}

function orEnd(model, seed, round) {
  try {
    round();
  } catch (error) {
    console.error(error.name === 'FuzzError' ? error.message : error);
    console.error(`wrong: ${model}, seed ${seed}`);
    process.exit(1);
  }
}

/** Bundles the code of the tests into one file, because this version of Node does not run TypeScript. */
async function load() {
  const folder = mkdtempSync(join(tmpdir(), 'porcupine-wasm-fuzz-'));
  try {
    const outfile = join(folder, 'fuzz.mjs');
    const rounds = ['fuzz-round', 'hard-round', 'minimum-round', 'weaken-round', 'specifications'];
    const contents = rounds.map((name) => `export * from './${name}.ts';`).join(' ');
    const stdin = { contents, resolveDir: join(here, '../src/test-support'), loader: 'ts' };
    await build({ stdin, bundle: true, format: 'esm', platform: 'node', target: 'node20', outfile, logLevel: 'error' });
    return await import(pathToFileURL(outfile).href);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function readOptions(known) {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: { histories: { type: 'string' }, seed: { type: 'string' }, model: { type: 'string' } },
    });
    if (positionals.length > 1 || positionals.some((part) => part !== 'verdicts' && part !== 'minima'))
      throw new TypeError(`expected 'verdicts', 'minima' or nothing, got ${positionals.join(' ')}`);
    const histories = Number(values.histories ?? 2_000_000);
    const seed = Number(values.seed ?? Date.now() % 1_000_000_000);
    if (!Number.isSafeInteger(histories) || histories < 1)
      throw new TypeError(`expected --histories to be a whole number from 1, got ${values.histories}`);
    if (!Number.isSafeInteger(seed)) throw new TypeError(`expected --seed to be a whole number, got ${values.seed}`);
    if (values.model !== undefined && !known.includes(values.model)) {
      throw new TypeError(`expected --model to be one of ${known.join(', ')}, got ${values.model}`);
    }
    return { histories, seed, of: positionals[0], models: values.model === undefined ? known : [values.model] };
  } catch (error) {
    console.error(error.message);
    process.exit(254);
  }
}

function seconds(since) {
  return ((performance.now() - since) / 1000).toFixed(1);
}

import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, isAbsolute, join, resolve } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { Command, Option } from 'commander';
import { badInput, orUndefined, type ResolvedSystem } from '../../../core/index.ts';
import { quote } from '../../../report/index.ts';
import { builtInSystems, defaultSystemName, packedFile, systemOf } from '../../../run/index.ts';
import { standardOutput } from '../../ending.ts';
import { writeFile } from '../../output/write-file.ts';
import { systemAround } from './compose.ts';

const SUITE = 'faultline.yaml';
/** The folder for a project with its own system: it contains the suite and the description of the system. */
const OWN_FOLDER = 'faultline';
const OWN_SUITE = `${OWN_FOLDER}/suite.yaml`;
/** Limit for the suite's name, because the plans of its entries extend it. */
const NAME_CHARS_MAX = 40;

/** How clients talk to a program of the user's, and the files that describe such a system. */
const templates = {
  http: { meaning: 'HTTP, for example with JSON', files: ['system.mjs', 'server.mjs'] },
  library: { meaning: 'another protocol, with a client library for JavaScript (RESP, gRPC, SQL...)', files: ['library.mjs'] },
  command: { meaning: 'a command, like redis-cli', files: ['command.mjs'] },
} as const;
type Speaks = keyof typeof templates;

/** Without a terminal nobody can answer, so the first template is used. */
async function askWhatItSpeaks(): Promise<Speaks> {
  const names = Object.keys(templates) as Speaks[];
  const [usual = 'http'] = names;
  if (process.stdin.isTTY !== true || process.stdout.isTTY !== true) return usual;
  const lines = names.map((name, i) => `  ${i + 1}  ${name.padEnd(8)} ${templates[name].meaning}`);
  const terminal = createInterface({ input: process.stdin, output: process.stdout });
  try {
    for (;;) {
      const answer = (await terminal.question(`How do clients talk to your program?\n${lines.join('\n')}\n[1] `)).trim();
      const chosen = answer === '' ? usual : (names[Number(answer) - 1] ?? names.find((name) => name === answer));
      if (chosen !== undefined) return chosen;
    }
  } finally {
    terminal.close();
  }
}

const parts = ['suite', 'system', 'workflow'] as const;
type Part = (typeof parts)[number];

interface InitFlags {
  readonly slurm?: boolean;
  readonly kubernetes?: boolean;
  readonly force?: boolean;
  readonly only?: Part;
  readonly own?: boolean;
  readonly app?: boolean;
  readonly compose?: string | true;
  readonly speaks?: Speaks;
}

export function initCommand(): Command {
  return new Command('init')
    .argument('[folder]', 'project folder', '.')
    .option('--own', 'test your own system: also create a template of its description')
    .addOption(
      new Option('--app', 'create only an example of an application with its services').conflicts(['own', 'only', 'slurm', 'kubernetes']),
    )
    .addOption(
      new Option('--compose [file]', 'create only a system around a Compose file (default: that of the folder)').conflicts([
        'app',
        'own',
        'only',
        'slurm',
        'kubernetes',
      ]),
    )
    .addOption(
      new Option('--speaks <how>', 'with --own: how clients talk to your program (otherwise you are asked)').choices(
        Object.keys(templates),
      ),
    )
    .addOption(new Option('--only <part>', 'create only this part (system: with --own)').choices(parts))
    .addOption(new Option('--slurm', 'create only a script that runs many seeds as a Slurm array').conflicts(['own', 'only', 'kubernetes']))
    .addOption(new Option('--kubernetes', 'create only an Indexed Job that does the same, and a container file').conflicts(['own', 'only']))
    .option('--force', 'replace existing files (not with --own)')
    .action(async (folder: string, flags: InitFlags) => {
      process.exitCode = init(folder, flags.own === true ? { ...flags, speaks: flags.speaks ?? (await askWhatItSpeaks()) } : flags);
    });
}

/** Writes all files or none. Existing files are replaced only with `force`. */
function init(folder: string, flags: InitFlags): number {
  const { force = false, only, own = false, speaks = 'http', compose } = flags;
  const jobs = jobFiles(folder, flags);
  if (own && force)
    throw badInput(
      'init-own-force',
      '--own replaces nothing, not even with --force, because you may have edited the description of the system',
    );
  if (only === 'system' && !own)
    throw badInput('init-no-system', '--only system: expected --own too; a built-in system needs no description');
  const files =
    jobs ??
    (compose !== undefined
      ? composeFiles(folder, compose)
      : flags.app === true
        ? appFiles(folder)
        : own
          ? ownFiles(folder, speaks)
          : filesFor(folder)
    ).filter(({ part }) => only === undefined || part === only);
  const existing = files.filter(({ path }) => existsSync(path));
  if (existing.length > 0 && !force)
    throw badInput(
      'file-exists',
      `expected no ${existing.map(({ path }) => path).join(' and no ')}; nothing was written. ${own ? '--only suite and --only system write a part' : '--force replaces existing files, --only suite writes only the suite'}`,
      {
        file: existing[0]?.path ?? folder,
      },
    );
  for (const { path, text } of files) writeFile('init-unwritable', path, text);
  const written = files.map(({ path }) => `wrote ${path}`);
  if (jobs !== undefined) {
    standardOutput.write(
      `${[...written, '', 'The first lines of each file say how to use it. docs/guides/scale.md explains more.'].join('\n')}\n`,
    );
    return 0;
  }
  const next = [
    ...(compose !== undefined
      ? composeNext(folder)
      : flags.app === true
        ? appNext(folder)
        : own
          ? ownNext(folder, speaks)
          : suiteNext(folder)),
    ...installNext(folder, files),
  ];
  standardOutput.write(`${[...written, '', ...next, '', 'Runs are written to results/, which belongs in .gitignore.'].join('\n')}\n`);
  return 0;
}

function appFiles(folder: string): NewFile[] {
  const textOf = (name: string): string => readFileSync(new URL(`templates/application/${name}`, import.meta.url), 'utf8');
  return ['shop.yaml', 'api.mjs', 'ledger.mjs'].map((name) => ({
    part: 'system',
    path: join(folder, OWN_FOLDER, name),
    text: textOf(name),
  }));
}

function appNext(folder: string): string[] {
  const system = systemArgument(folder, 'shop.yaml');
  return [
    `  npx faultline run --system ${system}    # real processes, under a minute`,
    `  npx faultline sim --system ${system} --seeds 1..20    # the same in the simulation`,
    '',
    'Then describe your services in that file: docs/guides/applications.md explains how.',
  ];
}

function composeFiles(folder: string, given: string | true): NewFile[] {
  const file = given === true ? folder : given;
  const name = projectName(folder)
    .replace(/^(?=\d)/, 's')
    .slice(0, NAME_CHARS_MAX);
  const schema = schemaIn('..').replace('schema.json', 'system.schema.json');
  return [
    { part: 'system', path: join(folder, OWN_FOLDER, 'system.yaml'), text: systemAround(file, join(folder, OWN_FOLDER), name, schema) },
  ];
}

function composeNext(folder: string): string[] {
  const system = systemArgument(folder, 'system.yaml');
  return [
    'Put your own action and invariant into that file (docs/guides/images.md), and then:',
    '',
    `  npx faultline doctor --system ${system}    # tries each service, action and query once`,
    `  npx faultline run --system ${system}`,
  ];
}

function systemArgument(folder: string, name: string): string {
  const file = join(folder, OWN_FOLDER, name);
  return quote(isAbsolute(file) ? file : `./${file}`);
}

function suiteNext(folder: string): string[] {
  return [
    `  npx faultline run ${quoted(join(folder, SUITE))}                    # real processes, about two minutes`,
    `  npx faultline run ${quoted(join(folder, SUITE))} --world simulated  # the same in virtual time, in seconds`,
  ];
}

function ownNext(folder: string, speaks: Speaks): string[] {
  const system = join(folder, OWN_FOLDER, 'system.mjs');
  const module = systemArgument(folder, 'system.mjs');
  if (speaks !== 'http')
    return [
      ...(speaks === 'library' ? ['The example needs its library: npm i -D ioredis', ''] : []),
      `Replace Redis by your program in ${system}. Then try each step, until all work:`,
      '',
      `  npx faultline doctor --system ${module}`,
      `  npx faultline run ${quoted(join(folder, OWN_SUITE))}`,
    ];
  return [
    `  npx faultline run ${quoted(join(folder, OWN_SUITE))}    # the example server, real processes, about two minutes`,
    `  npx faultline sim --system ${module} --seeds 1..20    # the same server in the simulation`,
    '',
    `Then replace the server with your program: ${system} explains how.`,
    `  npx faultline doctor --system ${module}  # tries it step by step, and says what is missing`,
  ];
}

/** `npx` cannot download the package, so it must be installed in the project and, for the workflow, committed to its repository. */
function installNext(folder: string, files: readonly NewFile[]): string[] {
  const install = `Faultline is not installed in this project yet: npm i -D ./${packedFile()} (its README explains how to make that file).`;
  const commit = `The workflow installs Faultline with npm ci: commit ${packedFile()} with package.json and package-lock.json.`;
  const lines = [...(isInstalled(folder) ? [] : [install]), ...(files.some(({ part }) => part === 'workflow') ? [commit] : [])];
  return lines.length === 0 ? [] : ['', ...lines];
}

function isInstalled(folder: string): boolean {
  return orUndefined(() => createRequire(join(resolve(folder), 'package.json')).resolve('faultline/package.json')) !== undefined;
}

interface NewFile {
  /** `job`: a file of `--slurm` or `--kubernetes`. */
  readonly part: Part | 'job';
  readonly path: string;
  readonly text: string;
}

function filesFor(folder: string): NewFile[] {
  const schema = `./${schemaIn('')}`;
  return [
    {
      part: 'suite',
      path: join(folder, SUITE),
      text: suiteTemplate(projectName(folder), schema, systemOf(builtInSystems, { name: defaultSystemName })),
    },
    { part: 'workflow', path: join(folder, ...workflowPath), text: workflowTemplate(SUITE, '') },
  ];
}

function ownFiles(folder: string, speaks: Speaks): NewFile[] {
  const system = ownSystemFiles(speaks).map(({ name, text }): NewFile => ({ part: 'system', path: join(folder, OWN_FOLDER, name), text }));
  return [
    { part: 'suite', path: join(folder, OWN_SUITE), text: ownSuite(projectName(folder), schemaIn('..'), speaks) },
    {
      part: 'suite',
      path: join(folder, OWN_FOLDER, '.gitignore'),
      text: '# Measured on each machine, because machines differ in speed.\n/baseline.json\n',
    },
    ...system,
    { part: 'workflow', path: join(folder, ...workflowPath), text: workflowTemplate(OWN_SUITE, ownStepsTemplate()) },
  ];
}

/** Undefined unless the user asked for the files of a scheduler. */
function jobFiles(folder: string, { slurm, kubernetes }: InitFlags): NewFile[] | undefined {
  if (slurm !== true && kubernetes !== true) return undefined;
  const names = slurm === true ? ['slurm.sh'] : ['kubernetes.yaml', 'kubernetes-merge.yaml', 'Dockerfile', 'Dockerfile.dockerignore'];
  const values = existsSync(join(folder, SUITE))
    ? { subject: SUITE, sim: `npx faultline sim ${SUITE}` }
    : { subject: 'the reference Raft (name your suite after `sim`, below)', sim: 'npx faultline sim' };
  return names.map((name) => ({ part: 'job', path: join(folder, OWN_FOLDER, name), text: fillTemplate(name, values) }));
}

const workflowPath = ['.github', 'workflows', 'faultline.yml'];

/** The path of the schema, relative to a folder of the project. `up` is the path from that folder to the project's root. */
function schemaIn(up: string): string {
  return join(up, 'node_modules', 'faultline', 'workloads', 'suites', 'schema.json');
}

function projectName(folder: string): string {
  const name = basename(resolve(folder))
    .replace(/[^A-Za-z0-9.-]+/g, '-')
    .replace(/^[^A-Za-z0-9]+/, '')
    .slice(0, NAME_CHARS_MAX);
  return name === '' || name === 'latest' ? 'my-system' : name;
}

/** A path as an argument in a shell, where it must not look like an option. */
function quoted(path: string): string {
  return quote(path.startsWith('-') ? `./${path}` : path);
}

/** The suite of the example, with this name. */
function ownSuite(name: string, schema: string, speaks: Speaks = 'http'): string {
  const text = speaks === 'http' ? read('suite.yaml') : withoutControl(read('suite.yaml'));
  return text
    .replace(/^# yaml-language-server: .*$/m, `# yaml-language-server: $schema=${schema}`)
    .replace(/^name: .*$/m, `name: ${name}`)
    .replace('docs/reference/suite.md', 'the schema above');
}

/** Only the example server has a planted bug. */
function withoutControl(suite: string): string {
  return `${suite.slice(0, suite.indexOf('\n  - name: control'))}\n`.replace(
    ' The second entry is a control: it has a planted bug, which must be found.',
    '',
  );
}

/** A template for the description of a system. For HTTP, also a small server that works with it unchanged. */
function ownSystemFiles(speaks: Speaks = 'http'): { readonly name: string; readonly text: string }[] {
  return templates[speaks].files.map((name) => ({ name: name === 'server.mjs' ? name : 'system.mjs', text: read(name) }));
}

/** A file of the example of `--own`, which the tests run unchanged. */
function read(name: string): string {
  return readFileSync(new URL(`templates/own-system/${name}`, import.meta.url), 'utf8');
}

/** A suite for the system that runs unchanged. Comments explain the parts that users will want to change. */
function suiteTemplate(name: string, schema: string, system: ResolvedSystem): string {
  const config = Object.entries(system.config).map(([setting, value]) => `${setting}: ${JSON.stringify(value).replaceAll(',', ', ')}`);
  return fillTemplate('suite.yaml', {
    name,
    schema,
    system: system.name,
    config: config.join(', '),
    bug: `${system.catalog.variants[0]?.name}`,
  });
}

/**
 * A GitHub workflow that runs the suite, searches further each night, and keeps the runs. `npm ci` installs Faultline from the project's
 * package.json: the package is not published, so `npx` could not fetch it.
 */
function workflowTemplate(suite: string, ownSteps: string): string {
  return fillTemplate('workflow.yml', { suite, ownSteps });
}

/**
 * The step that builds the user's system, and as comments those for a baseline, which a cache keeps. A job without the baseline measures it
 * and warns, because a baseline from the commit under test accepts any slowdown of that commit.
 */
function ownStepsTemplate(): string {
  return fillTemplate('own-steps.yml', { suite: OWN_SUITE, baseline: `${OWN_FOLDER}/baseline.json` });
}

/** The text of a file in `templates`, with these values in place of each `@@name@@`. */
function fillTemplate(file: string, values: Readonly<Record<string, string>>): string {
  const text = readFileSync(new URL(`./templates/${file}`, import.meta.url), 'utf8');
  return text.replace(/@@(\w+)@@/g, (placeholder, name: string) => values[name] ?? placeholder);
}

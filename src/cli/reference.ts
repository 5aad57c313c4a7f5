/** The pages in docs/ that are generated from descriptions in the code. `npm run docs` writes them, and a test compares them. */

import { readFileSync } from 'node:fs';
import { localCapabilities, needsFuseDisk } from '../cluster/local/index.ts';
import { type About, type Checker, faultKindOf, packageUrl, type ResolvedSystem, type Workload, workloadDefaults } from '../core/index.ts';
import { scenarioGroups } from '../nemesis/index.ts';
import { checkers, fileModelNames } from '../registry/index.ts';
import { builtInChecks, builtInSystems, checkerNames, defaultSystemName, expandEntry, workloadsFor } from '../run/index.ts';
import { parseSuite, suiteJsonSchema } from '../suite/index.ts';
import { fields } from '../system/resolve.ts';
import { faultsOf, modelName, sectionsOf, upstreamReport } from './commands/list.ts';
import { knownNames } from './options/subject.ts';

/** Keyed by the name of the file in docs/. */
export const referencePages: Readonly<Record<string, () => string>> = {
  'workloads.md': workloadsPage,
  'faults.md': faultsPage,
  'scenarios.md': scenariosPage,
  'checkers.md': checkersPage,
  'bugs.md': bugsPage,
  'suite.md': suitePage,
  'module.md': modulePage,
};

/** docs/reference/module.md: each group of fields with the comments of its type. */
function modulePage(): string {
  const source = readFileSync(packageUrl('src/core/system-fields.ts'), 'utf8');
  const groups = [...source.matchAll(/^\/\*\* (.+) \*\/\nexport interface \w+ \{\n([\s\S]*?)^\}/gm)].flatMap(([, title, body = '']) => {
    const rows = [...body.matchAll(/\/\*\*([\s\S]*?)\*\/\s+(?:readonly )?(\w+)\??(\(.*?\))?/g)].map(
      ([, comment = '', name = '', parameters = '']) => [
        code(`${name}${parameters.replace(/\??: (?:\{.*\}|ReadonlyMap<.*>|\w+)/g, '')}`),
        fields.get(name)?.scope ?? '',
        comment.replace(/\s*\n\s*\*?\s*/g, ' ').trim(),
      ],
    );
    return [`## ${title}`, table(['field', 'applies to', 'meaning'], rows)];
  });
  return page(
    'Fields of a module',
    'What `defineSystem({ ... })` takes. [Test your own system](../guides/your-system.md) is the guide. Instead of `launch`, a module may give a [`protocol`](extending.md#protocols-over-env): a class over `Env` that runs as processes and in simulation.',
    'Such a module is one service, and the tables give its defaults and required fields. In an [application](applications.md#in-a-module), a field applies to the `service` that has it, or to the whole `run`. With `both`, the run and each service have their own value.',
    ...groups,
  );
}

/** docs/reference/bugs.md */
function bugsPage(): string {
  return page(
    'Planted bugs',
    'A planted bug makes a correct node break a rule. Most follow a mistake that was reported in a real system. `faultline sim --system SYSTEM --bug NAME` plants one in every node, and searches for it with generated plans; `--bug NAME@n2` plants it in one node.',
    '`npx faultline bugs stale-read` prints what that bug breaks, what it needs to show, and a command to try. Some bugs have a plan of their own: `faultline run --system SYSTEM --bug NAME` runs it, and `--plan NAME` runs it without the bug. `npx faultline bugs run` measures [how fast each bug is found](simulation.md#how-fast-bugs-are-found).',
    ...[...builtInSystems.values()].filter(({ catalog }) => catalog.variants.length > 0).map(describeBugs),
  );
}

function describeBugs({ name, catalog: { variants } }: ResolvedSystem): string {
  const bugs = variants.flatMap((bug) => [
    `### ${bug.name}`,
    `${bug.description} Seen by ${bug.foundBy.map(code).join(' or ')}.`,
    `**From.** ${bug.source.replace(upstreamReport, '[$1](https://github.com/$1/issues/$2)')}.`,
  ]);
  return [`## In ${code(name)}`, ...bugs].join('\n\n');
}

/** docs/reference/checkers.md */
function checkersPage(): string {
  return page(
    'Checkers',
    'A checker examines a recorded run and returns `valid`, `invalid` or `unknown`. A check that [a limit of time or memory](../limits.md#verdicts) leaves undecided is `unknown`. `valid` says nothing about a rule that was never evaluated. `npx faultline check results/latest` checks a run again, and `npx faultline list NAME` says more about a checker.',
    'A run uses the checkers of its workload and its system, or those in the suite (`checkers: [...]`) or in `--checkers`.',
    '## By name',
    ...[...checkers.values()].map(describeChecker),
    '## Always checked',
    'These checkers do not depend on the suite or `--checkers`.',
    ...builtInChecks.map(describeChecker),
    '## History files',
    `\`npx faultline check results/latest/history.jsonl --model kv\` checks a history file of any system with one model: ${fileModelNames.map(code).join(', ')}. [History files](histories.md) describes the formats, the options and the limits.`,
  );
}

function describeChecker({
  name,
  description,
  about,
  rules,
}: Pick<Checker, 'name' | 'description' | 'rules'> & { readonly about?: About }): string {
  const body = rules === undefined ? [aboutText(about, ['Property'])] : [description, describeRules(name, rules)];
  return [`### ${name}`, ...body, aboutText(about, limitsAndSources)].join('\n\n');
}

/** A table, or a link to an earlier checker that has all these rules. */
function describeRules(name: string, rules: NonNullable<Checker['rules']>): string {
  const own = Object.entries(rules);
  const first = [...checkers.values()].find((other) => own.every(([rule, { holds }]) => other.rules?.[rule]?.holds === holds));
  if (first === undefined || first.name === name) {
    const rows = own.map(([rule, { holds }]) => [code(rule), holds]);
    return table(['rule', 'what must hold'], rows);
  }
  const absent = Object.keys(first.rules ?? {}).filter((rule) => !Object.hasOwn(rules, rule));
  const except = absent.length === 0 ? '' : `, except ${absent.map(code).join(', ')}`;
  return `It has the rules of [${code(first.name)}](#${first.name})${except}.`;
}

/** docs/reference/scenarios.md */
function scenariosPage(): string {
  const sections = scenarioGroups.flatMap(({ title, introduction, scenarios }) => {
    const rows = scenarios.map(({ name, description }) => [code(name), description]);
    return [`## ${title}`, introduction, table(['scenario', 'what it does'], rows)];
  });
  return page(
    'Scenarios',
    'A scenario is a test case: a sequence of [faults](faults.md) that waits for what the system does. A default run has them in turn, and [`--scenario`](commands.md#scenarios) gives each a run of its own. `npx faultline list scenarios` prints them, and a module can [add its own](extending.md#scenarios). [`faultline maelstrom test`](maelstrom.md) has one more schedule, which follows the nemesis of Maelstrom.',
    ...sections,
  );
}

/** docs/reference/faults.md */
function faultsPage(): string {
  return page(
    'Faults',
    'A fault breaks one thing for an interval. A **kind** is used in a step of a `schedule`, with all its fields. A **name** is used in `nemesis: { faults: [...] }` and `--nemesis a,b,c`: it is a kind whose target and strength are sampled from the seed. The name of a fault of one system is also a kind, with the field `target`. `npx faultline list kill-leader` says what that fault tests and how its effect is proven, `npx faultline doctor` shows which faults this machine supports, and [Testing your system](module-rules.md#which-faults-work) explains what your own system must provide for each fault.',
    'The weight of a name is its expected effect on a cluster that needs a majority: with `soft`, it keeps working; with `hard`, it loses some nodes; with `fatal`, it stops until the fault ends. A soft fault may overlap a hard one. The column `where` is about real processes, and fields with `?` are optional.',
    ...[...new Set(faultsOf(builtInSystems).map(([kind]) => sectionOf(kind)))].map(describeFaults),
    stepsText,
  );
}

const stepsText = `## Steps

A step of a schedule has a \`kind\`, begins \`at\` a time or \`on\` an event, and lasts \`for\` a time, \`until\` \`{ at }\` or \`{ event }\`, or to the end of the phase. The fields that several kinds share are in [suite.md](suite.md#a-step-of-a-schedule). The verdict has its state: \`in-force\` (an effect was seen), \`idle\` (it had no effect), \`merged\` (another fault had already stopped its target) or \`missing\` (it could not be applied or proven). [Goals](goals.md) says which states a pass needs.`;

/** The faults of a system share one section. Every other fault is in the section of its family. */
function sectionOf(kind: string): string {
  const owner = ownerOf(kind);
  return owner === undefined ? (faultKindOf(kind)?.family.title ?? kind) : `Faults of ${code(owner.name)}`;
}

function describeFaults(section: string): string {
  const kinds = faultsOf(builtInSystems).filter(([kind]) => sectionOf(kind) === section);
  // A fault without a text of its own has only its description, which the tables show.
  const explained = kinds.filter(([, { family }]) => family.about.broken !== '');
  const texts = new Map<string, string[]>();
  for (const [kind, { family }] of explained) {
    const text = aboutText(family.about, limitsAndSources);
    texts.set(text, [...(texts.get(text) ?? []), kind]);
  }
  const names = kinds.flatMap(([, { drawn }]) => Object.entries(drawn));
  const nameRows = names.map(([name, { description, weight, minNodes }]) => [code(name), description, weight, String(minNodes)]);
  // A system's fault has one name, which is also its kind.
  const kindRows = kinds
    .filter(([kind]) => ownerOf(kind) === undefined)
    .map(([kind, { does }]) => [code(kind), does, stepFields(kind).map(code).join(' '), worldOf(kind)]);
  const fieldRows = kinds.flatMap(([kind]) => rowsOnlyOf(kind));
  return [
    `## ${section}`,
    ...(kindRows.length === 0 ? [] : [table(['kind', 'what it does', 'fields', 'where'], kindRows)]),
    ...(fieldRows.length === 0 ? [] : [table(['field', 'value', 'meaning'], fieldRows)]),
    ...(nameRows.length === 0 ? [] : [table(['name', 'what it does', 'weight', 'fewest nodes'], nameRows)]),
    ...[...texts].flatMap(([text, sharing]) => (texts.size === 1 ? [text] : [`### ${sharing.join(', ')}`, text])),
  ].join('\n\n');
}

function ownerOf(kind: string): ResolvedSystem | undefined {
  return [...builtInSystems.values()].find(({ catalog }) => Object.hasOwn(catalog.faults ?? {}, kind));
}

function worldOf(kind: string): string {
  const { needsTracer, needsCompiler, needsSeparateDisk, onlyWhere } = faultKindOf(kind) ?? {};
  if (onlyWhere !== undefined) return onlyWhere;
  const needs = [
    ...(needsSeparateDisk === true ? ['as root'] : []),
    ...(needsTracer === true ? ['with the program `strace`'] : []),
    ...(needsCompiler === true ? ['with a C compiler'] : []),
  ];
  if (needs.length > 0) return `Linux, ${needs.join(' and ')}${needsFuseDisk(kind) ? '; or on a [FUSE disk](disks.md)' : ''}`;
  if (localCapabilities('linux').can(kind) !== true) return 'simulation only';
  return localCapabilities('darwin').can(kind) === true ? 'everywhere' : 'not on macOS';
}

/** docs/reference/suite.md */
function suitePage(): string {
  return page(
    'Suites',
    'A suite is a YAML file that defines what to run: `npx faultline run faultline.yaml`. `npx faultline init --only suite` creates one. A suite with one entry has its keys at the top level, beside `name`; a suite with several entries has `entries`, and `defaults` for common keys. [The README of the suites](../../workloads/suites/README.md) has an example. Durations are `30s`, `500ms`, `2m`, `1h`; a bare number is seconds, but the times of `gate` need a unit. [Deadlines](deadlines.md) says when a time limit is extended.',
    table(['key', 'value', 'meaning'], keyRows(suiteSchema())),
    '## Defaults',
    `By default, on real processes, a suite for ${code(defaultSystemName)} has these values. Other systems may have their own, and generated faults may add a majority phase and clients.`,
    table(['key', 'value'], defaultRows()),
    '## A step of a schedule',
    'Start and end, for every kind; `until` also takes the fields of `on`:',
    table(['field', 'value', 'meaning'], timingRows()),
    'Target and strength, for several kinds; [Faults](faults.md) says for which, and has the fields of single kinds:',
    table(['field', 'value', 'meaning'], targetRows()),
  );
}

function keyRows(suite: Schema): string[][] {
  return Object.entries(fieldsOf(suite) ?? {}).flatMap(([key, schema]) =>
    isSpelledOut(key) ? withInner(key, schema) : [row(key, schema)],
  );
}

/** Whether the table has rows for the keys inside this key. `matrix`, `defaults` and `entries` only repeat the keys of an entry. */
function isSpelledOut(key: string): boolean {
  return !['matrix', 'defaults', 'entries'].includes(key);
}

/** Leaves out the fields of `until` that `on` has too. */
function timingRows(): string[][] {
  const rows = sharedFields().flatMap(({ name, schema }) => withInner(name, schema));
  const repeated = rows.flatMap(([key = '']) => (key.startsWith('`on.') ? [key.replace('on.', 'until.')] : []));
  return rows.filter(([key = '']) => !repeated.includes(key));
}

function targetRows(): string[][] {
  const ofSeveral = ownFields().filter(({ kinds }) => Object.keys(kinds).length > 1);
  return ofSeveral.flatMap(({ name, schema }) => withInner(name, schema));
}

/** A field of a single kind is shown with it, since another kind may use the same name. */
function rowsOnlyOf(kind: string): string[][] {
  const own = ownFields().filter(({ kinds }) => Object.keys(kinds).every((each) => each === kind));
  return own.map(({ name, schema }) => row(name, schema)).map(([key, ...cells]) => [`${key} of ${code(kind)}`, ...cells]);
}

/** The row of a key, followed by the rows of all keys nested in it or in the items of its list. */
function withInner(key: string, schema: Schema): string[][] {
  const { items } = resolve(schema);
  const inner = Object.entries(fieldsOf(items ?? schema) ?? {});
  const path = items === undefined ? key : `${key}[]`;
  return [row(key, schema), ...inner.flatMap(([name, each]) => withInner(`${path}.${name}`, each))];
}

function row(key: string, schema: Schema): string[] {
  const form = key === 'consistency' ? 'a [level](transactions.md#levels)' : formOf(schema);
  return [code(key), form, resolve(schema).description ?? ''];
}

function defaultRows(): string[][] {
  const { entries } = parseSuite(`name: x\nsystem: ${defaultSystemName}\nworkload: kv\n`, 'suite.yaml', knownNames());
  return entries.flatMap((entry) => {
    const { system, load, phases, limits } = expandEntry(entry, 1).plan;
    const duration = (ms: number): string => (ms % 1000 === 0 ? `${ms / 1000}s` : `${ms}ms`);
    const defaults = {
      nodes: system.nodes.length,
      config: JSON.stringify(system.config),
      concurrency: load.concurrency,
      rate: load.ratePerSecond,
      attemptTimeout: duration(load.attemptTimeoutMs),
      operationTimeout: duration(load.operationTimeoutMs),
      readyTimeout: duration(phases.readyTimeoutMs),
      timeLimit: duration(phases.safetyMs),
      core: duration(phases.coreMs),
      convergence: duration(phases.convergenceMs),
      finalReads: duration(phases.finalReadsMs),
      stopTimeout: duration(phases.stopMs),
      'limits.minOkDuringFaults': limits.minOkDuringFaults,
      'limits.checkerBudget': duration(limits.checkerBudgetMs),
      'limits.checkerMemoryMiB': limits.checkerMemoryBytes / 2 ** 20,
      'limits.harnessLag': duration(limits.harnessLagMs),
    };
    return Object.entries(defaults).map(([key, value]) => [code(key), code(String(value))]);
  });
}

/** docs/reference/workloads.md */
function workloadsPage(): string {
  const workloads = [...workloadsFor().values()];
  return page(
    'Workloads',
    'A workload defines the operations of the clients and the checkers of a run. Select one in a suite (`workload: kv`, or `workload: { name: kv, keys: 5, operationsPerRotation: 60, mix: { get: 50, put: 50 } }`) or with `--workload`. Many workloads use `keys` keys at a time, and change to new ones after `operationsPerRotation` operations, so that the history of a key stays short. With `shared` in that column, all clients use [the same short-lived keys](databases.md#keys), unless the suite sets `operationsPerRotation`. `npx faultline list kv` says more about `kv`.',
    'The table has the defaults, with `keys` for the workloads that change their keys in this way. Operations without a share depend on the state of the client. The workloads from `transfers` on belong to single systems. By default, a run also has the checkers of its system, `statistics` and `performance`.',
    table(['workload', 'operations', 'checkers', 'model', '`keys`', '`operationsPerRotation`', '`settle`'], workloads.map(workloadRow)),
    ...workloads.flatMap(({ name, about }) => [`## ${name}`, aboutText(about, ['Property', ...limitsAndSources])]),
  );
}

function workloadRow(workload: Workload): string[] {
  const { name, model, settleMs = 0 } = workload;
  const { mix, keyCount, operationsPerRotation } = workloadDefaults(workload);
  const rotation = workload.changesPerKey === undefined ? String(operationsPerRotation) : 'shared';
  const total = Object.values(mix).reduce((sum, weight) => sum + weight, 0);
  const share = (weight: number): string => (workload.next === undefined ? ` ${Math.round((100 * weight) / total)}%` : '');
  const operations = Object.entries(mix).map(([f, weight]) => `${code(f)}${share(weight)}`);
  const own = checkerNames(workload.checkers).filter((checker) => !['statistics', 'performance'].includes(checker));
  return [
    `[${code(name)}](#${name})`,
    operations.join(', '),
    own.map(code).join(', '),
    model === undefined ? '' : code(modelName(model)),
    ...(rotatesKeys(workload) ? [String(keyCount), rotation] : ['', '']),
    settleMs === 0 ? '' : `${settleMs / 1000}s`,
  ];
}

/** Other workloads choose their keys themselves, or have none. */
function rotatesKeys({ key, operations }: Workload): boolean {
  return key === undefined && Object.values(operations).some(({ keyless, keys }) => keyless !== true || keys !== undefined);
}

/** The part of JSON Schema that the suite's schema uses. */
interface Schema {
  readonly $ref?: string;
  readonly allOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly type?: string;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly description?: string;
  readonly definitions?: Readonly<Record<string, Schema>>;
}

/** Each reference looks the schema up, and collecting the names for it is slow. */
let cachedSchema: Schema | undefined;

/** With the faults of all built-in systems. */
function suiteSchema(): Schema {
  cachedSchema ??= suiteJsonSchema(knownNames().systemFaults) as Schema;
  return cachedSchema;
}

/** Follows references. The schema's own description has priority over that of the referenced schema. */
function resolve(schema: Schema): Schema {
  const next = schema.$ref === undefined ? schema.allOf?.[0] : definitionOf(schema.$ref);
  if (next === undefined) return schema;
  const resolved = resolve(next);
  return schema.description === undefined ? resolved : { ...resolved, description: schema.description };
}

/** The keys of a map value. Undefined if the value cannot be a map. */
function fieldsOf(schema: Schema): Readonly<Record<string, Schema>> | undefined {
  const resolved = resolve(schema);
  return resolved.properties ?? resolved.anyOf?.map((branch) => fieldsOf(branch)).find((fields) => fields !== undefined);
}

/** Describes the allowed values. */
function formOf(schema: Schema): string {
  if (isDuration(schema)) return 'a duration';
  const { const: only, enum: values, anyOf, type, items } = resolve(schema);
  if (only !== undefined) return `\`${String(only)}\``;
  if (values !== undefined) return values.map((value) => `\`${String(value)}\``).join(', ');
  if (anyOf !== undefined) return [...new Set(anyOf.map(formOf))].join(', or ');
  if (type === 'array') return items === undefined ? 'a list' : `a list of: ${items.oneOf === undefined ? formOf(items) : 'steps'}`;
  if (type === 'object') return 'a map';
  if (type === 'integer' || type === 'number') return numberForm(resolve(schema));
  if (type === 'string') return 'a string';
  return type === 'boolean' ? '`true` or `false`' : 'anything';
}

function numberForm({ type, minimum, maximum }: Schema): string {
  const kind = type === 'integer' ? 'a whole number' : 'a number';
  if (minimum === undefined) return kind;
  return maximum === undefined || maximum === Number.MAX_SAFE_INTEGER ? `${kind} from ${minimum}` : `${kind}, ${minimum} to ${maximum}`;
}

/** Whether the schema is a duration. Its details are described only once. */
function isDuration(schema: Schema): boolean {
  return (
    schema.$ref === durationRef ||
    (schema.allOf ?? []).some(isDuration) ||
    (schema.$ref !== undefined && isDuration(definitionOf(schema.$ref)))
  );
}

const durationRef = '#/definitions/duration';

function definitionOf(ref: string): Schema {
  const { definitions = {} } = suiteSchema();
  const found = definitions[ref.replace('#/definitions/', '')];
  if (found === undefined) throw new Error(`the suite's schema has no ${ref}`);
  return found;
}

interface StepField {
  readonly name: string;
  readonly schema: Schema;
  /** The kinds that have this field, and whether it is required. */
  readonly kinds: Readonly<Record<string, 'required' | 'optional'>>;
}

/** The fields of a step of one kind, without those for its start and end. Optional fields end in a question mark. */
function stepFields(kind: string): string[] {
  return ownFields()
    .filter(({ kinds }) => kinds[kind] !== undefined)
    .map(({ name, kinds }) => (kinds[kind] === 'required' ? name : `${name}?`));
}

/** The fields that steps of every kind have, for their start and end. */
function sharedFields(): StepField[] {
  return allFields().filter(({ kinds }) => Object.keys(kinds).length === branches().length);
}

/** The fields that only some kinds have, for target and strength. */
function ownFields(): StepField[] {
  return allFields().filter(({ kinds }) => Object.keys(kinds).length < branches().length);
}

function allFields(): StepField[] {
  const fields = new Map<string, StepField>();
  for (const { properties = {}, required = [] } of branches()) {
    const kind = String(properties['kind']?.const);
    for (const [name, schema] of Object.entries(properties)) {
      if (name === 'kind') continue;
      // One name may have different meanings: the latency of a message, and that of a disk.
      const id = [name, formOf(schema), resolve(schema).description].join(' ');
      const known = fields.get(id) ?? { name, schema, kinds: {} };
      fields.set(id, { ...known, kinds: { ...known.kinds, [kind]: required.includes(name) ? 'required' : 'optional' } });
    }
  }
  return [...fields.values()];
}

function branches(): readonly Schema[] {
  const nemesis = fieldsOf(suiteSchema())?.['nemesis'];
  return (nemesis === undefined ? undefined : fieldsOf(nemesis))?.['schedule']?.items?.oneOf ?? [];
}

/** A Markdown table. Only characters that would end a cell are replaced. */
function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  return [header, header.map(() => '---'), ...rows].map((row) => `| ${row.map(cell).join(' | ')} |`).join('\n');
}

function code(text: string): string {
  return `\`${text}\``;
}

const limitsAndSources = ['Cannot see', 'From'];

/** These sections as paragraphs that start with their heading in bold. `faultline list NAME` prints all sections. */
function aboutText(about: Partial<About> | undefined, headings: readonly string[]): string {
  const sections = sectionsOf(about).filter(([heading]) => headings.includes(heading));
  return sections.map(([heading, text]) => `**${heading}.** ${text}`).join('\n\n');
}

/** Joins blocks with blank lines, and adds the final newline. */
function page(title: string, ...blocks: readonly string[]): string {
  return `${[`# ${title}`, '<!-- Generated by `npm run docs` from descriptions in the code. Edit them there. -->', ...blocks].join('\n\n')}\n`;
}

function cell(text: string): string {
  return text.replaceAll('|', '\\|').replaceAll('\n', ' ');
}

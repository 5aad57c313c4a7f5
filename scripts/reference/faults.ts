import { listFaultKinds } from '../../src/cli/commands/list.ts';
import { localCapabilities, needsFuseDisk } from '../../src/cluster/local/index.ts';
import { faultKindOf, type ResolvedSystem } from '../../src/core/index.ts';
import { builtInSystems } from '../../src/run/index.ts';
import { aboutText, code, limitsAndSources, page, table } from './markdown.ts';
import { row } from './schema.ts';
import { ownFields } from './step-fields.ts';

export function faultsPage(): string {
  return page(
    'Faults',
    'A fault breaks one thing for an interval. A **kind** is used in a step of a `schedule`, with all its fields. A **name** is used in `nemesis: { faults: [...] }` and `--nemesis a,b,c`: it is a kind whose target and strength are sampled from the seed. The name of a fault of one system is also a kind, with the field `target`. `npx faultline list kill-leader` says what that fault tests and how its effect is proven, `npx faultline doctor` shows which faults this machine supports, and [Testing your system](../guides/your-system.md#which-faults-work) explains what your own system must provide for each fault.',
    'The weight of a name is its expected effect on a cluster that needs a majority: with `soft`, it keeps working; with `hard`, it loses some nodes; with `fatal`, it stops until the fault ends. A soft fault may overlap a hard one. The column `where` is about real processes, and fields with `?` are optional.',
    ...[...new Set(listFaultKinds(builtInSystems).map(([kind]) => sectionOf(kind)))].map(describeFaults),
    stepsText,
  );
}

const stepsText = `## Steps

A step of a schedule has a \`kind\`, begins \`at\` a time or \`on\` an event, and lasts \`for\` a time, \`until\` \`{ at }\` or \`{ event }\`, or to the end of the phase. The fields that several kinds share are in [suite.md](suite.md#a-step-of-a-schedule). The verdict has its state: \`in-force\` (an effect was seen), \`idle\` (it had no effect), \`merged\` (another fault had already stopped its target) or \`missing\` (it could not be applied or proven). [Goals](../concepts.md) says which states a pass needs.`;

/** The faults of a system share one section. Every other fault is in the section of its family. */
function sectionOf(kind: string): string {
  const owner = ownerOf(kind);
  return owner === undefined ? (faultKindOf(kind)?.family.title ?? kind) : `Faults of ${code(owner.name)}`;
}

function describeFaults(section: string): string {
  const kinds = listFaultKinds(builtInSystems).filter(([kind]) => sectionOf(kind) === section);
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
    .map(([kind, { does }]) => [code(kind), does, stepFields(kind).map(code).join(' '), describeFaultAvailability(kind)]);
  const fieldRows = kinds.flatMap(([kind]) => rowsOnlyOf(kind));
  return [
    `## ${section}`,
    ...(kindRows.length === 0 ? [] : [table(['kind', 'what it does', 'fields', 'where'], kindRows)]),
    ...(fieldRows.length === 0 ? [] : [table(['field', 'value', 'meaning'], fieldRows)]),
    ...(nameRows.length === 0 ? [] : [table(['name', 'what it does', 'weight', 'fewest nodes'], nameRows)]),
    ...[...texts].flatMap(([text, sharing]) => (texts.size === 1 ? [text] : [`### ${sharing.join(', ')}`, text])),
  ].join('\n\n');
}

/** A field of a single kind is shown with it, since another kind may use the same name. */
function rowsOnlyOf(kind: string): string[][] {
  const own = ownFields().filter(({ kinds }) => Object.keys(kinds).every((each) => each === kind));
  return own.map(({ name, schema }) => row(name, schema)).map(([key, ...cells]) => [`${key} of ${code(kind)}`, ...cells]);
}

/** The fields of a step of one kind, without those for its start and end. Optional fields end in a question mark. */
function stepFields(kind: string): string[] {
  return ownFields()
    .filter(({ kinds }) => kinds[kind] !== undefined)
    .map(({ name, kinds }) => (kinds[kind] === 'required' ? name : `${name}?`));
}

function ownerOf(kind: string): ResolvedSystem | undefined {
  return [...builtInSystems.values()].find(({ catalog }) => Object.hasOwn(catalog.faults ?? {}, kind));
}

function describeFaultAvailability(kind: string): string {
  const { needsTracer, needsCompiler, needsSeparateDisk, onlyWhere } = faultKindOf(kind) ?? {};
  if (onlyWhere !== undefined) return onlyWhere;
  const needs = [
    ...(needsSeparateDisk === true ? ['as root'] : []),
    ...(needsTracer === true ? ['with the program `strace`'] : []),
    ...(needsCompiler === true ? ['with a C compiler'] : []),
  ];
  if (needs.length > 0) return `Linux, ${needs.join(' and ')}${needsFuseDisk(kind) ? '; or on a [FUSE disk](../guides/disks.md)' : ''}`;
  if (localCapabilities('linux').can(kind) !== true) return 'simulation only';
  return localCapabilities('darwin').can(kind) === true ? 'everywhere' : 'not on macOS';
}

import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import type { KnownFinding } from '../core/index.ts';
import { addKnownEntries, parseKnownList, parseSuite } from './index.ts';
import { known } from './test-support/names.ts';

const entry: KnownFinding = { rule: 'b', reason: 'why' };
const item = '{ rule: b, reason: "why" }';
const json = '{ "rule": "b", "reason": "why" }';
const old = '{ rule: a, reason: x }';

/** In each layout, «» surrounds the text that is inserted. */
const layouts: Readonly<Record<string, string>> = {
  'an empty file': `«known:\n  - ${item}\n»`,
  'only comments': `# none yet\n«known:\n  - ${item}\n»`,
  'only markers': `---\n«known:\n  - ${item}\n»...\n`,
  'no list': `# top\nname: s   # why\n\n# end\n«known:\n  - ${item}\n»`,
  'no final line end': `name: s«\nknown:\n  - ${item}»`,
  'a directive and markers': `%YAML 1.2\n---\nname: s\n«known:\n  - ${item}\n»... # over\n`,
  'an indented map': `  name: s\n«  known:\n    - ${item}\n»`,
  'four spaces': `limits:\n    minOk: 1\n«known:\n    - ${item}\n»`,
  'lists without indentation': `seeds:\n- 1\n«known:\n- ${item}\n»`,
  'a last block scalar': `description: |+\n  known:\n\n«known:\n  - ${item}\n»`,
  'a list only in the defaults': `defaults:\n  known: [${old}]\n«known:\n  - ${item}\n»`,
  'an empty key': `known:\n«  - ${item}\n»name: s\n`,
  'an empty key with comments': `known: # none\n«  - ${item}\n»  # - ${old}\n\nname: s\n`,
  'an empty key at the very end': `name: s\nknown:«\n  - ${item}»`,
  'a quoted key': `"known":\n  - ${old}\n«  - ${item}\n»`,
  'a block list': `known:\n  - ${old} # old\n«  - ${item}\n»\n# the name\nname: s\n`,
  'a block list of block maps': `known:\n-   rule: a\n    reason: x # old\n«- ${item}\n»    # more\n# the name\nname: s\n`,
  'a reason of several lines': `known:\n  - rule: a\n    reason: >\n      x\n      y\n«  - ${item}\n»name: s\n`,
  'anchors in the list': `known: &all\n  - &one ${old}\n  - *one\n«  - ${item}\n»defaults: { known: *all }\n`,
  'an alias of a list': `defaults:\n  known: &all\n    - ${old}\n«    - ${item}\n»known: *all\n`,
  'an empty flow list': `known: [«\n  ${item}\n»] # none\nname: s\n`,
  'a flow list': `known: [ ${old}«, ${item}» ] # old\n`,
  'a flow list with a last comma': `known: [${old}«, ${item}»,]\n`,
  'a flow list of lines': `known: [\n    ${old}«,» # a, b\n«    ${item}\n»  ]\n`,
  'a flow list of lines with a last comma': `known: [\n  ${old},\n«  ${item},\n»]\n`,
  'a flow map': `{ name: s«, known: [${item}]» }\n`,
  'a flow map with an empty key': `{ known:« [${item}]», name: s }\n`,
  'empty JSON': `{«"known": [${json}]»}`,
  'JSON in a line': `{"known":[«${json}»]}\n`,
  'JSON without a list': `{\n\t"name": "s"«,»\n«\t"known": [\n\t  ${json}\n\t]\n»}\n`,
  'JSON with an empty list': `{\n  "known": [«\n    ${json}\n  »]\n}\n`,
  'JSON with a list': `{\n  "known": [\n    {\n      "rule": "a",\n      "reason": "x"\n    }«,»\n«    ${json}\n»  ]\n}\n`,
};

const original = (layout: string): string => layout.replace(/«[^»]*»/g, '');
const withEntry = (layout: string): string => layout.replace(/[«»]/g, '');
const add = (text: string, ...entries: KnownFinding[]): string => addKnownEntries(text, entries, 's.yaml');

describe('addKnownEntries', () => {
  it.each(Object.entries(layouts))('only inserts, with %s', (_, layout) => {
    expect(add(original(layout), entry)).toBe(withEntry(layout));
    if (!original(layout).includes('\n')) return;
    for (const lineEnd of ['\r\n', '\r']) {
      const converted = layout.replaceAll('\n', lineEnd);
      expect(add(original(converted), entry)).toBe(withEntry(converted));
    }
  });

  it.each(['~', 'null'])('replaces %s', (nothing) => {
    expect(add(`known: ${nothing} # none\nname: s\n`, entry)).toBe(`known:  # none\n  - ${item}\nname: s\n`);
    expect(add(`{ known: ${nothing} }`, entry)).toBe(`{ known: [${item}] }`);
  });

  it('writes JSON to a new file of that name', () => {
    expect(JSON.parse(addKnownEntries('', [entry, entry], 'known.json'))).toEqual({ known: [entry, entry] });
  });

  it.each([
    ['name: [s\n', 'expected YAML'],
    ['name: a\n---\nname: b\n', 'expected YAML'],
    [`- ${old}\n`, 'expected a map'],
    ['known: later\n', 'known'],
    ['known: [{ rule: a }]\n', 'reason'],
    ['expect: violation\n', 'without `expect`'],
    ['known: &nothing\nname: *nothing\n', `It is unchanged; add them yourself:\n  - ${item}`],
  ])('refuses %j', (text, message) => {
    expect(() => add(text, entry)).toThrow(message);
  });
});

describe('any text in an entry', () => {
  const pieces = ['"', "'", '\\', ' #', ': ', '\n', '\r', '\t', '\0', '{port}', '$', '{HOME}', '$&', '*a', '---', '...', ']', ','];
  const odd = ['\u0085', '\u007f', '\u2028', '\ufeff', '\ud800', '😀', 'yes', 'null', 'e3', '12', ' '];
  const text = fc.string({ unit: fc.oneof(fc.constantFrom(...pieces, ...odd), fc.string({ unit: 'binary', maxLength: 2 })) });
  const visible = text.filter((each) => /\S/.test(each));
  const entries = fc.array(fc.record({ invariant: visible, reason: visible }, { noNullPrototype: true }), { minLength: 1, maxLength: 3 });
  const seeded = { seed: 133, numRuns: 200 };

  it('stays text, and leaves the rest of the file as it is', () => {
    const property = fc.property(fc.constantFrom(...Object.values(layouts)), entries, (layout, added) => {
      const edited = add(original(layout), ...added);
      expect(parseKnownList(edited, 's.yaml')).toEqual([...parseKnownList(original(layout), 's.yaml'), ...added]);
      const kept = layout.split(/«[^»]*»/).map((part) => part.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
      expect(edited).toMatch(new RegExp(`^${kept.join('[^]+')}$`));
      if (withEntry(layout).includes(json)) expect(JSON.parse(edited).known.slice(-added.length)).toEqual(added);
    });
    fc.assert(property, seeded);
  });

  it('reaches each entry of a suite, and reads the same in YAML 1.1', () => {
    const suite = 'name: s\ndefaults: { system: raft, workload: kv }\nentries: [{ matrix: { nodes: [3, 5] } }]\n';
    const property = fc.property(entries, (added) => {
      const edited = add(suite, ...added);
      expect(parseSuite(edited, 's.yaml', known).entries.map((each) => each.known)).toEqual([added, added]);
      expect(parse(edited, { version: '1.1' }).known).toEqual(added);
    });
    fc.assert(property, { ...seeded, numRuns: 50 });
  });
});

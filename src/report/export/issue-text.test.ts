import fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Plan, RunSummary } from '../../core/index.ts';
import { renderIssue } from './issue-text.ts';

function issueWith(text: string): string {
  return renderIssue({
    plan: { world: 'local', system: { name: text, nodes: ['n1'] }, load: { concurrency: 1 } } as unknown as Plan,
    run: { outcome: 'violation', headline: text, explanation: text, faults: [], reproduce: 'again' } as unknown as RunSummary,
    steps: [],
    versions: { faultline: '1', system: text, images: { [text]: text }, exportedOn: { node: '1', os: 'Linux' } },
    missingFiles: [text],
    variables: [],
    maskedFiles: [text],
    leftOutBodyCount: 0,
  });
}

/** What GitHub searches for references: the text outside code, with its escapes resolved. */
function proseOf(markdown: string): string {
  return markdown.replace(/\\(.)|`[^`\n]+`/g, (_, escaped: string | undefined) => escaped ?? ' ');
}

it('gives GitHub nothing to turn into a link or a mention', () => {
  const references = ['#3', '@zoe', '@org/team', 'org/repo#12', 'GH-7', 'https://a.example/b_c', 'www.a.example', 'zoe@a.example'];
  const texts = fc.array(fc.constantFrom(...references, ' ', '`', '\\', '(', '*', '_', 'word', '\n', '#', '@'), { maxLength: 8 });
  fc.assert(
    fc.property(texts, (parts) => {
      const issue = issueWith(parts.join(''));
      expect(proseOf(issue)).not.toMatch(/#\d|@\w|GH-\d|:\/\/|www\./);
      expect(issue).not.toMatch(/(?<!\\)``/);
    }),
    { numRuns: 1000 },
  );
});

it('keeps references readable', () => {
  expect(issueWith('#3 asked @zoe.')).toContain('\n`#3` asked `@zoe`.\n');
});

import { expect, it, vi } from 'vitest';

it('prints at most three different warnings, each as one line without control characters', async () => {
  // Other tests in this process may have used up the warnings.
  vi.resetModules();
  const { printWarning } = await import('./print-warning.ts');
  const lines: string[] = [];
  for (const words of ['a\n::error::b', 'a\n::error::b', '\u001b[2Jgone', 'c', 'd']) printWarning(words, (line) => lines.push(line));
  expect(lines).toEqual(['faultline: a ::error::b\n', 'faultline: \\u001b[2Jgone\n', 'faultline: c (further warnings are not shown)\n']);
});

/**
 * Warnings about what a command was given. A command may start again in private namespaces, and then repeats its planning. So the first
 * process tells the second which warnings the user has seen.
 */
const VARIABLE = 'FAULTLINE_WARNED';

const seenBefore: readonly string[] = JSON.parse(process.env[VARIABLE] ?? '[]');
const seen: string[] = [];
delete process.env[VARIABLE];

export function warn(warning: string): void {
  seen.push(warning);
  if (!seenBefore.includes(warning)) process.stderr.write(`faultline: ${warning}\n`);
}

/** For the environment of the command when it starts again. */
export function seenWarnings(): Record<string, string> {
  return { [VARIABLE]: JSON.stringify(seen) };
}

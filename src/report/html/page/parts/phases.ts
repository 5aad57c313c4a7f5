const plainNames: ReadonlyMap<string, string> = new Map([
  ['safety', 'load'],
  ['core', 'majority phase'],
  ['final-reads', 'final reads'],
]);

/** The name of a phase in the manual. The history keeps its own. */
export function namePhase(name: string): string {
  return plainNames.get(name) ?? name;
}

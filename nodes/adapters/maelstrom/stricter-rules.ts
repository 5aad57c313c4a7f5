/** A node that passes Maelstrom may fail here. Its finding then says so, or its author would suspect the checker. */
import { type Finding, isJsonObject, type Json } from '../../../src/core/index.ts';

const unchecked = (what: string): string => `This rule is stricter than Maelstrom, which ${what}.`;

const notes: Readonly<Record<string, string>> = {
  'missing-element': unchecked('looks only at the last read of all nodes'),
  'duplicate-element': unchecked('allows a read to return an element twice'),
  'unexpected-element': unchecked('ignores elements that nobody added'),
  'failed-element': unchecked('allows an element whose add failed'),
  'impossible-count': unchecked('checks only the final reads'),
  'missing-send': unchecked('does not require every node to return a message'),
  'committed-offset-ahead': unchecked('does not check committed offsets'),
  'committed-offset-lost': unchecked('does not check committed offsets'),
};

export function noteOn({ rule, evidence = {} }: Finding): string | undefined {
  if (rule !== 'not-linearizable') return Object.hasOwn(notes, rule) ? notes[rule] : undefined;
  const { answer, further } = isJsonObject(evidence['anomaly']) ? evidence['anomaly'] : {};
  const proof = [answer ?? evidence['operation'], further].flat();
  return proof.some(isRefusal)
    ? unchecked('draws no conclusion from the errors 20 (key does not exist) and 22 (precondition failed)')
    : undefined;
}

/** Nobody writes null, so a read of null was answered with error 20. */
function isRefusal(operation: Json | undefined): boolean {
  return isJsonObject(operation) && (operation['outcome'] === 'fail' || (operation['f'] === 'read' && operation['output'] === null));
}

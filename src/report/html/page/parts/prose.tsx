import type { VNode } from 'preact';
import { readable } from '../../../words/index.ts';

/** A description or an advice, whose names of options stand in backticks. Not for the values or logs of a system. */
export function Prose({ text }: { readonly text: string }): VNode {
  const parts = readable(text).split(/`([^`]+)`/);
  return <>{parts.map((part, i) => (i % 2 === 0 ? part : <code key={i}>{part}</code>))}</>;
}

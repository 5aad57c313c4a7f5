import type { VNode } from 'preact';
import type { Finding } from '../../../../../core/index.ts';
import { PROOF_ROWS_MAX, readExplanation, type Scene, type SmallestProof } from '../../../../story/explanation.ts';
import type { OperationRows, Run } from '../../../../story/run.ts';
import { anchorOf } from '../../../../story/story.ts';
import { plural } from '../../../../words/index.ts';
import { Diagram } from '../diagram.tsx';
import { type FaultBar, faultsOfScene } from '../diagram-faults.ts';
import { describeMoment, whyNotSentences } from '../facts.ts';
import { OperationsTable } from '../operations-table.tsx';

interface Props {
  readonly run: Run;
  readonly finding: Finding;
  /** The longest order of the operations; for other kinds of evidence, the operations that the finding names. */
  readonly order: Scene | undefined;
  readonly proof: Scene | undefined;
  readonly show: () => void;
}

/** The few operations that a finding needs, beside its steps. A finding without steps gets the facts about its moment. */
export function Operations({ run, finding, order, proof, steps, show }: Props & { readonly steps: readonly string[] }): VNode {
  const main = proof ?? order;
  const anchor = anchorOf(run, finding);
  const state = finding.states?.at(-1);
  const smallest = proof === undefined ? undefined : readExplanation(run, finding)?.smallest;
  const { bars, omitted } = faultsOfScene(run, finding, main);
  return (
    <>
      <div class={main === undefined ? '' : 'why'}>
        {main === undefined ? null : (
          <div>
            <Diagram run={run} scene={main} faults={bars} />
            {omitted === 0 ? null : <p class="caption">The timeline has {plural(omitted, 'more fault')} of this time.</p>}
            {smallest === undefined ? null : <p class="caption">{describeProof(smallest)}</p>}
          </div>
        )}
        <Sentences
          sentences={steps.length > 0 || anchor === undefined ? steps : describeMoment(run, state?.atMs ?? anchor.atMs, order, state)}
        />
      </div>
      {main === undefined ? null : (
        <div class="scroll">
          <OperationsTable run={run} scene={main} pin={show} />
        </div>
      )}
    </>
  );
}

interface ContradictionProps extends Omit<Props, 'run' | 'show'> {
  readonly run: OperationRows;
  readonly show?: () => void;
  /** Those in the time of `order`. */
  readonly faults?: readonly FaultBar[];
}

/** Why no order explains the operations. */
export function Contradiction({ run, finding, order, proof, show, faults = [] }: ContradictionProps): VNode | null {
  const explanation = readExplanation(run, finding);
  const why = explanation === undefined ? [] : whyNotSentences(run, explanation);
  if (why.length === 0) return null;
  return (
    <details>
      <summary>Proof that the answers contradict each other</summary>
      <Sentences sentences={why} />
      {proof === undefined || order === undefined ? null : (
        <>
          <Diagram run={run} scene={order} faults={faults} />
          <div class="scroll">
            <OperationsTable run={run} scene={order} pin={show} />
          </div>
        </>
      )}
    </details>
  );
}

/** How many of the key's operations are enough to contradict each other. */
function describeProof({ rows, of, complete }: SmallestProof): string {
  if (rows.length === 1) return 'One answer alone is impossible, whatever the others were.';
  const enough = rows.length === of ? 'These answers' : `The answers of ${rows.length} of the key's ${of} operations`;
  const size = rows.length > PROOF_ROWS_MAX ? ' They are too many to draw.' : complete ? '' : ' Fewer may be enough.';
  return `${enough} contradict each other.${size}`;
}

function Sentences({ sentences }: { readonly sentences: readonly string[] }): VNode | null {
  if (sentences.length === 0) return null;
  return (
    <ol class="facts">
      {sentences.map((sentence) => (
        <li key={sentence}>{sentence}</li>
      ))}
    </ol>
  );
}

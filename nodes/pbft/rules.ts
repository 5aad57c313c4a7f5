/**
 * The settings of a replica, and the decisions that keep replicas safe and live, each as a small function or a flag. A correct replica uses
 * `correctRules`. A planted bug replaces one of them, and is named after a real incident.
 */
import { type PlantedBug, withBug } from '../../src/runtime/index.ts';
import { MAX_BATCH, MAX_WINDOW } from './messages.ts';

export interface PbftConfig {
  /** How long a replica waits for the execution of a client's request before it wants another primary. Doubles until a request executes. */
  readonly requestTimeoutMs: number;
  /** How often replicas report their progress. Those that stand still then get what they lack. */
  readonly progressMs: number;
  /** Every how many slots the replicas compare their states and forget what came before. */
  readonly checkpointSlots: number;
  /** Maximum number of requests in one slot. */
  readonly batchSize: number;
  /**
   * Proposals that the primary makes before the first of them is executed. With 1, new requests gather meanwhile for the next batch: fewer and
   * larger batches need fewer messages.
   */
  readonly openProposals: number;
  /** Do clients read from the replicas' present states, without an order among reads and writes? See `createQuorumClient`. */
  readonly fastReads: boolean;
}

export const defaultConfig: PbftConfig = {
  requestTimeoutMs: 400,
  progressMs: 100,
  checkpointSlots: 64,
  batchSize: 100,
  openProposals: 1,
  fastReads: false,
};

const limits: Readonly<Record<Exclude<keyof PbftConfig, 'fastReads'>, number>> = {
  requestTimeoutMs: 600_000,
  progressMs: 60_000,
  checkpointSlots: MAX_WINDOW / 2,
  batchSize: MAX_BATCH,
  openProposals: MAX_WINDOW,
};

/** Describes the first error of a configuration in one sentence; undefined if there is none. */
export function configError(config: PbftConfig): string | undefined {
  for (const [name, most] of Object.entries(limits)) {
    const value: unknown = config[name as keyof PbftConfig];
    if (!(typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= most))
      return `${name} must be a whole number from 1 to ${most}, not ${JSON.stringify(value)}`;
  }
  const { fastReads }: { readonly fastReads: unknown } = config;
  return typeof fastReads === 'boolean' ? undefined : `fastReads must be true or false, not ${JSON.stringify(fastReads)}`;
}

/** How many of `nodeCount` replicas may lie or be dead. */
export function faultyMax(nodeCount: number): number {
  return Math.floor((nodeCount - 1) / 3);
}

/** The smallest number of replicas at which any two groups share a correct one: `2f + 1` of `3f + 1`. */
export function quorumOf(nodeCount: number): number {
  return Math.ceil((nodeCount + faultyMax(nodeCount) + 1) / 2);
}

export interface Rules {
  /** The votes that a batch needs to be prepared and committed. */
  quorumOf(nodeCount: number): number;
  /** Is each replica's vote counted once? */
  readonly countsVotersOnce: boolean;
  /** Do only votes for the same batch count together? */
  readonly comparesDigests: boolean;
  /** Does a replica refuse a second proposal for a slot? */
  readonly keepsFirstProposal: boolean;
  /** Do only votes in the same view count together? */
  readonly comparesViews: boolean;
  /** Does a replica wait for a quorum of votes before it says that a batch is prepared? */
  readonly waitsForPrepares: boolean;
  /** Does a replica stop voting in its view when it wants another one? */
  readonly leavesView: boolean;
  /** Does a replica check the votes that others report in a view change? */
  readonly checksReports: boolean;
  /** Does a replica compare the state that it gets from another one with the digest that a quorum has signed? */
  readonly checksState: boolean;
  /** Does a replica wait for the slots before it executes the next one? */
  readonly executesInOrder: boolean;
  /** Does a replica check that a new view keeps what was prepared? */
  readonly checksNewView: boolean;
  /** Does a view change report what the replica has prepared? */
  readonly reportsPrepared: boolean;
  /** How many replicas must have signed a checkpoint before it counts. */
  checkpointSigners(nodeCount: number): number;
  /** Does a replica accept only requests that some correct replica has received from a client? */
  readonly checksRequests: boolean;
  /** Is a vote on disk before it is sent? */
  readonly votesAreDurable: boolean;
  /** Is a vote also on disk before it is repeated for a replica that stands still? */
  readonly repeatsAreDurable: boolean;
  /** Is a request executed only once, however often it is ordered? */
  readonly executesOnce: boolean;
  /** Are reads ordered like writes? */
  readonly ordersReads: boolean;
  /** Does a replica join a view change that so many others want that one of them is correct? */
  readonly joinsOthers: boolean;
  /** Does a replica wait longer for each further view? */
  readonly waitsLonger: boolean;
  /** Does a replica ignore an invalid report in a view change, so that it cannot spoil the new view? */
  readonly ignoresInvalidReports: boolean;
  /** Does a replica keep votes that arrive before it can use them, and send what it knows to others that stand still? */
  readonly keepsVotes: boolean;
  /** Does a replica refuse slots far after its stable checkpoint? */
  readonly boundsSlots: boolean;
}

export const correctRules: Rules = {
  quorumOf,
  countsVotersOnce: true,
  comparesDigests: true,
  keepsFirstProposal: true,
  comparesViews: true,
  waitsForPrepares: true,
  leavesView: true,
  checksReports: true,
  checksState: true,
  executesInOrder: true,
  checksNewView: true,
  reportsPrepared: true,
  checkpointSigners: quorumOf,
  checksRequests: true,
  votesAreDurable: true,
  repeatsAreDurable: true,
  executesOnce: true,
  ordersReads: true,
  joinsOthers: true,
  waitsLonger: true,
  ignoresInvalidReports: true,
  keepsVotes: true,
  boundsSlots: true,
};

const oneBatch = 'All replicas execute the same batch in a slot.';
const stateOfQuorum = 'A replica restores only a state that a quorum has signed.';
const keptForEver = 'A committed batch survives every view change.';
const progress = 'Clients are served as long as no more than f replicas are Byzantine or down.';

export const plantedBugs: readonly PlantedBug<Rules>[] = [
  {
    name: 'small-quorum',
    description: 'A batch is decided with 2f votes, so two different batches can win in the same slot.',
    breaks: oneBatch,
    needs: 'a primary that proposes two batches, or a view change',
    source: 'the bound in Castro and Liskov (1999), section 3; the first IBFT (arXiv 2002.03613)',
    foundBy: ['agreement/certificate'],
    replaces: { quorumOf: (nodeCount) => Math.max(1, 2 * faultyMax(nodeCount)) },
  },
  {
    name: 'repeated-prepares-counted',
    description: 'A vote that arrives twice counts twice.',
    breaks: oneBatch,
    needs: 'repeated messages',
    source: 'teaching code that counts messages',
    foundBy: ['agreement/certificate'],
    replaces: { countsVotersOnce: false },
  },
  {
    name: 'digests-not-compared',
    description: 'Votes for different batches count together.',
    breaks: oneBatch,
    needs: 'a primary that proposes two batches',
    source: 'teaching code that compares only view and sequence number',
    foundBy: ['agreement/certificate'],
    replaces: { comparesDigests: false },
  },
  {
    name: 'second-proposal-accepted',
    description: 'A replica that has voted for a batch also votes for another one in the same slot and view.',
    breaks: oneBatch,
    needs: 'a primary that proposes two batches one after the other',
    source: 'teaching code that overwrites the first pre-prepare',
    foundBy: ['agreement/one-vote'],
    replaces: { keepsFirstProposal: false },
  },
  {
    name: 'views-not-compared',
    description: 'Votes that were given in different views count together.',
    breaks: keptForEver,
    needs: 'a view change between two votes',
    source: 'teaching code that counts votes by sequence number alone',
    foundBy: ['agreement/certificate'],
    replaces: { comparesViews: false },
  },
  {
    name: 'commit-without-prepares',
    description: 'A replica votes to commit a batch as soon as it has accepted the proposal.',
    breaks: keptForEver,
    needs: 'a view change directly after a commit',
    source: 'the phase that the first IBFT left out after a locked proposal (arXiv 2002.03613)',
    foundBy: ['agreement/committed-kept', 'agreement/one-per-slot'],
    replaces: { waitsForPrepares: false },
  },
  {
    name: 'votes-after-leaving',
    description: 'A replica that wants another view still votes in the old one, after it has reported its votes.',
    breaks: keptForEver,
    needs: 'a view change while batches are proposed',
    source: 'Castro and Liskov (1999), section 4.4: it accepts only three kinds of messages then',
    foundBy: ['agreement/committed-kept', 'agreement/one-per-slot'],
    replaces: { leavesView: false },
  },
  {
    name: 'reports-unchecked',
    description: 'In a view change, a replica believes reports of votes that nobody has given.',
    breaks: keptForEver,
    needs: 'a replica that reports invented votes',
    source: 'FISCO-BCOS and Mir (errors in the checks of view changes)',
    foundBy: ['agreement/committed-kept', 'agreement/one-per-slot'],
    replaces: { checksReports: false },
  },
  {
    name: 'state-unchecked',
    description: 'A replica that fell behind takes any state that another one sends.',
    breaks: stateOfQuorum,
    needs: 'a replica that sends a false state to one that fell behind',
    source: 'Castro and Liskov (2002), section 5.3, on the digests of a state transfer',
    foundBy: ['agreement/equal-states', 'linearizability', 'liveness'],
    replaces: { checksState: false },
  },
  {
    name: 'slots-skipped',
    description: 'A replica executes a committed batch although it still lacks an earlier one.',
    breaks: oneBatch,
    needs: 'a slot that is decided later than the next one',
    source: 'teaching code that executes requests in the order of their commits',
    foundBy: ['agreement/no-gap'],
    replaces: { executesInOrder: false },
  },
  {
    name: 'new-view-unchecked',
    description: 'A replica enters a view without the reports that justify its proposals.',
    breaks: keptForEver,
    needs: 'a primary that hides what was prepared',
    source: 'FISCO-BCOS, Sawtooth PBFT; teaching code whose view change only prints',
    foundBy: ['agreement/committed-kept'],
    replaces: { checksNewView: false },
  },
  {
    name: 'prepared-forgotten',
    description: 'A replica that wants another view does not report what was prepared in the last one.',
    breaks: keptForEver,
    needs: 'a view change directly after a commit',
    source: 'johnhenry/raijin#8 (a view change forgets prepared blocks)',
    foundBy: ['agreement/committed-kept'],
    replaces: { reportsPrepared: false },
  },
  {
    name: 'checkpoint-by-one',
    description: 'A checkpoint is stable as soon as one replica has signed it.',
    breaks: stateOfQuorum,
    needs: 'a replica that signs a false state, and one that needs it',
    source: 'teaching code that believes one claim',
    foundBy: ['agreement/equal-states', 'linearizability'],
    replaces: { checkpointSigners: () => 1 },
  },
  {
    name: 'requests-unchecked',
    description: 'A replica votes for requests that no client has sent.',
    breaks: 'A request is executed only if a client has sent it.',
    needs: 'a primary that invents requests',
    source: 'Castro and Liskov (2002), section 3.2; teaching code whose requests are not signed',
    foundBy: ['linearizability'],
    replaces: { checksRequests: false },
  },
  {
    name: 'votes-not-durable',
    description: 'A replica votes before its vote is on disk, so it can vote differently after a crash.',
    breaks: oneBatch,
    needs: 'power cuts directly after votes',
    source: 'Jepsen on Tendermint 0.10.2 (its log lost votes in a crash); teaching code that writes nothing to disk',
    foundBy: ['agreement/one-vote'],
    replaces: { votesAreDurable: false },
  },
  {
    name: 'repeats-not-durable',
    description: 'A vote waits for the disk, but its retransmission does not, so a power cut can erase a vote that others have counted.',
    breaks: keptForEver,
    needs: 'syncs that take longer than a retransmission, and then a power cut',
    source: 'an earlier version of this PBFT, in which `faultline sim` found it',
    foundBy: ['agreement/committed-kept', 'agreement/one-vote'],
    replaces: { repeatsAreDurable: false },
  },
  {
    name: 'executed-twice',
    description: 'A request that was ordered twice is executed twice.',
    breaks: 'A request takes effect at most once.',
    needs: 'a view change, after which the next primary proposes a request again',
    source: 'the exactly-once rule in Castro and Liskov (1999), section 4.1',
    foundBy: ['linearizability'],
    replaces: { executesOnce: false },
  },
  {
    name: 'reads-not-ordered',
    description: 'Replicas answer reads from their own state immediately, and f + 1 of them may lag behind.',
    breaks: 'A read sees every write that was acknowledged before.',
    needs: 'replicas that lag behind',
    source: 'Berger, Reiser and Bessani, "Making Reads in BFT State Machine Replication Fast, Linearizable, and Live" (2021)',
    foundBy: ['linearizability'],
    replaces: { ordersReads: false },
  },
  {
    name: 'others-not-joined',
    description: 'A replica asks for another view only when its own timeout has expired, however many others want one.',
    breaks: progress,
    needs: 'a primary that serves some replicas only',
    source: 'Castro and Liskov (1999), section 4.5.2: the first rule against endless view changes',
    foundBy: ['liveness'],
    replaces: { joinsOthers: false },
  },
  {
    name: 'constant-patience',
    description: 'A replica waits for each new view only as long as for the first one.',
    breaks: progress,
    needs: 'an agreement that takes longer than the timeout',
    source: 'Castro and Liskov (1999), section 4.5.2: the timeout must grow faster than the delays',
    foundBy: ['liveness'],
    replaces: { waitsLonger: false },
  },
  {
    name: 'invalid-report-taken',
    description: 'The next primary also counts invalid reports, so the others refuse its new view.',
    breaks: progress,
    needs: 'a replica that sends an invalid report in each view change',
    source: 'FISCO-BCOS and Mir (an invalid certificate hides valid ones)',
    foundBy: ['agreement/committed-kept', 'liveness'],
    replaces: { ignoresInvalidReports: false },
  },
  {
    name: 'early-commits-discarded',
    description: 'Votes to commit that arrive before the batch is prepared are discarded, and nobody helps a replica that lacks them.',
    breaks: progress,
    needs: 'a vote that overtakes others',
    source: 'teaching code whose replicas ignore a commit that arrives early',
    foundBy: ['liveness'],
    replaces: { keepsVotes: false },
  },
  {
    name: 'slots-unbounded',
    description: 'A replica accepts a proposal for any slot, however far ahead.',
    breaks: progress,
    needs: 'a primary that proposes for a distant slot',
    source: 'Castro and Liskov (1999), section 4.2: the high water mark',
    foundBy: ['liveness'],
    replaces: { boundsSlots: false },
  },
];

/** The rules of a replica with this bug planted; undefined if there is no such bug. */
export function pbftRules(bug: string | undefined): Rules | undefined {
  return bug === undefined || plantedBugs.some(({ name }) => name === bug) ? withBug(correctRules, plantedBugs, bug) : undefined;
}

import type { Env, EnvTimer, JsonObject, NodeId, ProtocolNode, Request, RequestId } from '../../src/runtime/index.ts';
import { errorResponse, parseRequester } from '../../src/state-machine/index.ts';
import { ReplicaLog, type Slot, type Vote } from './log.ts';
import {
  type Batch,
  buildClientRequest,
  type ClientRequest,
  type Message,
  type NewView,
  type Proposal,
  statements,
  type ViewChange,
} from './messages.ts';
import { ClientRequests } from './requests.ts';
import { faultyMax, type PbftConfig, type Rules } from './rules.ts';
import { ReplicaState } from './state.ts';
import { type Electorate, isJustified, isProven, keptBatches, newestStable, rememberValid, viewPrimary } from './view-change.ts';

/** Slots that a replica gets at once if it stands still. */
const HELPED_SLOTS = 8;
/** The time for a view change doubles at most this often. */
const DOUBLINGS_MAX = 4;

/**
 * One replica of Practical Byzantine Fault Tolerance (Castro and Liskov, 1999 and 2002): `3f + 1` replicas agree on the order of the
 * clients' requests, although `f` of them may lie.
 *
 * The primary of a view proposes a batch of requests for the next slot (`pre-prepare`). Backups vote for the first proposal that they see
 * (`prepare`); after a quorum of votes no other batch can get one in this view. Replicas that know this say so (`commit`), and after a
 * quorum of these the batch survives every change of the view, so it is executed. A replica that waits too long for the execution of a
 * request asks for the next view (`view-change`), whose primary proves what it must propose again (`new-view`).
 *
 * Its trace events: `boot`, `view-change` (the replica wants `view`), `enter` (it takes part in `view`), `accept`, `prepared` and `committed`
 * (a batch in a slot, with the voters), `execute`, `checkpoint` and `restore` (the state after a slot).
 */
export class PbftNode implements ProtocolNode<Message> {
  readonly #env: Env<Message>;
  readonly #config: PbftConfig;
  readonly #rules: Rules;
  readonly #electorate: Electorate;
  readonly #faultyMax: number;
  readonly #log: ReplicaLog;
  readonly #requests: ClientRequests;
  readonly #state: ReplicaState;
  /** The newest report of each replica that wants another view. */
  readonly #changes = new Map<NodeId, ViewChange>();
  /** What each replica last reported as executed. */
  readonly #progress = new Map<NodeId, number>();
  /** The newest slot that an earlier boot knew. It may have executed it. */
  #newestAtBoot = 0;
  /** The newest slot that this replica has proposed as the primary. */
  #proposed = 0;
  /** Runs while a request waits for its execution, or a quorum for the new view. */
  #timeout: { readonly timer: EnvTimer; readonly request?: ClientRequest; readonly slot?: number } | undefined;
  /** Views that failed one after another, less the batches executed since. The time-out doubles with each. */
  #failedViews = 0;
  #viewChanges = 0;
  #executedRequests = 0;
  #messagesReceived = 0;
  #isDraining = false;

  constructor(env: Env<Message>, config: PbftConfig, rules: Rules) {
    this.#log = new ReplicaLog(env);
    // With fast reads, a client relies on it that a replica never goes back to an older state than the one it has answered from.
    this.#env = config.fastReads ? { ...env, reply: (id, answer) => this.#log.whenStored(() => env.reply(id, answer)) } : env;
    this.#config = config;
    this.#rules = rules;
    const nodes = [env.node, ...env.peers].sort();
    this.#faultyMax = faultyMax(nodes.length);
    this.#electorate = { nodes, signatures: rememberValid(env.signatures), rules, window: 2 * config.checkpointSlots };
    this.#requests = new ClientRequests(this.#env, this.#faultyMax, (request) => this.#state.answerOf(request));
    this.#state = new ReplicaState({
      env,
      config,
      rules,
      electorate: this.#electorate,
      log: this.#log,
      executed: (request, response) => {
        this.#executedRequests += 1;
        this.#requests.executed(request, response);
      },
    });
  }

  start(ready: (error?: Error) => void): void {
    this.#log.recover((error) => {
      if (error !== undefined) return ready(error);
      this.#state.load(this.#log.stable, this.#log.state);
      const { view, isActive, stable } = this.#log;
      this.#env.trace('boot', { view, isActive, primary: viewPrimary(this.#electorate, view), stable: stable.slot });
      this.#newestAtBoot = Math.max(0, ...this.#log.slots.map(({ number }) => number));
      this.#recallVotes();
      this.#watch();
      this.#report();
      ready();
    });
  }

  /** The votes of earlier boots are on disk. They are repeated when others need them. */
  #recallVotes(): void {
    const { view, isActive, slots, stable, newView, begunAfter } = this.#log;
    if (!isActive) return;
    const { node, signatures } = this.#env;
    const current = slots.filter(({ proposal }) => proposal?.view === view);
    for (const { number, proposal, prepared, prepares, commits } of current) {
      const vote = { node, view, digest: proposal?.digest ?? '' };
      if (!this.#isPrimary) prepares.push({ ...vote, signature: signatures.sign(statements.prepare(view, number, vote.digest)) });
      if (prepared?.view === view) commits.push({ ...vote, signature: '' });
    }
    // The view may have begun so shortly before the crash that these were not on disk yet.
    const kept = (newView?.proposals ?? []).filter(({ slot }) => slot > stable.slot);
    // The view may also have begun after a checkpoint that this replica has not fetched yet.
    this.#proposed = Math.max(stable.slot, begunAfter, ...[...current.map(({ number }) => number), ...kept.map(({ slot }) => slot)]);
    for (const proposal of kept) if (this.#log.find(proposal.slot)?.proposal?.view !== view) this.#accept(proposal);
  }

  request(id: RequestId, request: Request): void {
    if (/^\/kv\/[^/?]+\?stale=true$/.test(request.path)) return this.#readNow(id, request);
    if (this.#isDraining) return this.#env.reply(id, errorResponse(503, 'temporarily-unavailable', 'the replica is stopping'));
    const by = parseRequester(request.headers ?? {});
    if (by === null || by === undefined)
      return this.#env.reply(
        id,
        errorResponse(400, 'bad-request', 'send each request to every replica, with the headers faultline-session and faultline-sequence'),
      );
    if (!this.#rules.ordersReads && request.method === 'GET') return this.#env.reply(id, this.#state.read(request));
    this.#requests.receive(id, buildClientRequest(by, request));
    this.#newRequests();
  }

  /** Answers with the present state, however old it is. After a restart it is older than before, until the batches are executed again. */
  #readNow(id: RequestId, request: Request): void {
    const isOlder = this.#config.fastReads && this.#state.executed < this.#newestAtBoot;
    this.#env.reply(
      id,
      isOlder ? errorResponse(503, 'temporarily-unavailable', 'the replica has just started') : this.#state.read(request),
    );
  }

  message(from: NodeId, message: Message): void {
    this.#messagesReceived += 1;
    switch (message.type) {
      case 'request':
        this.#requests.vouch(from, message.requests);
        return this.#newRequests();
      case 'pre-prepare':
        return this.#onProposal(from, message, message.requests);
      case 'prepare':
        return this.#onPrepare(from, message);
      case 'commit':
        return this.#onCommit(from, message);
      case 'view-change':
        return this.#onViewChange(from, message);
      case 'new-view':
        return this.#onNewView(message);
      case 'progress':
        return this.#onProgress(from, message);
      case 'executed':
        return this.#onExecuted(from, message);
      default:
        if (this.#state.message(from, message)) this.#execute();
    }
  }

  cancelled(id: RequestId): void {
    this.#requests.cancelled(id);
  }

  drain(done: () => void): void {
    this.#isDraining = true;
    done();
  }

  status(): JsonObject {
    const { view, isActive, stable } = this.#log;
    return {
      node: this.#env.node,
      view,
      primary: viewPrimary(this.#electorate, view),
      isActive,
      executed: this.#state.executed,
      stableCheckpoint: stable.slot,
      stateHash: this.#state.hash,
      requestsExecuted: this.#executedRequests,
      requestsWaiting: this.#requests.size,
      viewChanges: this.#viewChanges,
      messagesReceived: this.#messagesReceived,
    };
  }

  get #isPrimary(): boolean {
    return this.#log.isActive && viewPrimary(this.#electorate, this.#log.view) === this.#env.node;
  }

  /** The votes that decide. */
  get #quorum(): number {
    return this.#rules.quorumOf(this.#electorate.nodes.length);
  }

  #sendAll(message: Message): void {
    for (const peer of this.#env.peers) this.#env.send(peer, message);
  }

  /** Whether this replica votes in the view. */
  #takesPart(view: number): boolean {
    const { view: own, isActive } = this.#log;
    return isActive ? view === own : view === own - 1 && !this.#rules.leavesView;
  }

  #isInWindow(slot: number): boolean {
    return slot > this.#log.stable.slot && (slot <= this.#log.stable.slot + this.#electorate.window || !this.#rules.boundsSlots);
  }

  #newRequests(): void {
    this.#propose();
    for (const slot of this.#log.slots) if (slot.offered !== undefined) this.#acceptOffer(slot);
    this.#watch();
  }

  #propose(): void {
    while (this.#isPrimary && this.#proposed - this.#state.executed < this.#config.openProposals && this.#isInWindow(this.#proposed + 1)) {
      const requests = this.#requests.take(this.#config.batchSize);
      if (requests.length === 0) return;
      this.#proposed += 1;
      const proposal = this.#sign(this.#proposed, this.#env.signatures.digest(JSON.stringify(requests)));
      this.#log.keepBatch(proposal.slot, proposal.digest, requests);
      this.#accept(proposal, () => this.#sendAll({ type: 'pre-prepare', ...proposal, requests }));
    }
  }

  /** The primary's proposal for a slot of the present view. */
  #sign(slot: number, digest: string): Proposal {
    const { view } = this.#log;
    return { view, slot, digest, signature: this.#env.signatures.sign(statements.proposal(view, slot, digest)) };
  }

  #onProposal(from: NodeId, { view, slot: number, digest, signature }: Proposal, requests: Batch): void {
    if (!this.#takesPart(view) || from !== viewPrimary(this.#electorate, view)) return;
    if (!this.#isInWindow(number) || number <= this.#log.begunAfter) return;
    const { digest: digestOf, verify } = this.#electorate.signatures;
    if (digestOf(JSON.stringify(requests)) !== digest || !verify(from, statements.proposal(view, number, digest), signature)) return;
    const slot = this.#log.slot(number);
    const known = slot.proposal?.view === view ? slot.proposal : slot.offered;
    if (known !== undefined && known.digest !== digest && this.#rules.keepsFirstProposal) {
      this.#env.trace('contradiction', { by: from, view, slot: number, digests: [known.digest, digest] });
      return;
    }
    this.#log.keepBatch(number, digest, requests);
    if (slot.committed === digest) this.#execute();
    this.#requests.vouch(from, requests);
    if (slot.proposal?.view === view && slot.proposal.digest === digest) return;
    slot.offered = { view, slot: number, digest, signature };
    this.#acceptOffer(slot);
    this.#watch();
  }

  /** Accepts the proposal if its requests are known to come from clients. */
  #acceptOffer(slot: Slot): void {
    const { offered } = slot;
    const requests = offered === undefined ? undefined : slot.batches.get(offered.digest);
    if (offered === undefined || requests === undefined) return;
    if (this.#rules.checksRequests && !this.#requests.areGenuine(requests)) return;
    slot.offered = undefined;
    this.#accept(offered);
  }

  /** Votes for the proposal, once the vote is on disk. For the primary the proposal itself is the vote. */
  #accept(proposal: Proposal, propose?: () => void): void {
    const { view, slot: number, digest } = proposal;
    this.#log.accept(proposal);
    this.#whenDurable(() => {
      this.#env.trace('accept', { view, slot: number, digest });
      propose?.();
      if (!this.#isPrimary) {
        const signature = this.#env.signatures.sign(statements.prepare(view, number, digest));
        this.#count(this.#log.slot(number).prepares, { node: this.#env.node, view, digest, signature });
        this.#sendAll({ type: 'prepare', view, slot: number, digest, signature });
      }
      this.#advance(this.#log.slot(number));
    });
  }

  #whenDurable(run: () => void): void {
    if (this.#rules.votesAreDurable) this.#log.whenDurable(run);
    else run();
  }

  #onPrepare(from: NodeId, { view, slot: number, digest, signature }: Proposal): void {
    const slot = this.#slotForVotes(view, number);
    if (slot === undefined || from === viewPrimary(this.#electorate, view)) return;
    if (slot.prepared !== undefined && slot.prepared.view >= view) return;
    if (!this.#electorate.signatures.verify(from, statements.prepare(view, number, digest), signature)) return;
    this.#count(slot.prepares, { node: from, view, digest, signature });
    const requests = slot.offered?.digest === digest ? slot.batches.get(digest) : undefined;
    // The backup votes only for requests that it has from clients, or for which enough others vouch.
    if (requests !== undefined) this.#requests.vouch(from, requests);
    this.#acceptOffer(slot);
    this.#advance(slot);
  }

  #onCommit(from: NodeId, { view, slot: number, digest }: Extract<Message, { type: 'commit' }>): void {
    const slot = this.#slotForVotes(view, number);
    if (slot === undefined || (slot.prepared?.view !== view && !this.#rules.keepsVotes)) return;
    this.#count(slot.commits, { node: from, view, digest, signature: '' });
    this.#advance(slot);
  }

  /** The slot in which a vote counts. Votes may arrive before the proposal, or before the view begins. */
  #slotForVotes(view: number, number: number): Slot | undefined {
    if ((view < this.#log.view && !this.#takesPart(view)) || !this.#isInWindow(number)) return undefined;
    return this.#log.slot(number);
  }

  /** Keeps the newest vote of each replica. */
  #count(votes: Vote[], vote: Vote): void {
    const at = this.#rules.countsVotersOnce ? votes.findIndex(({ node }) => node === vote.node) : -1;
    if (at < 0) votes.push(vote);
    else if ((votes[at]?.view ?? 0) <= vote.view) votes[at] = vote;
  }

  #votesFor({ view, digest }: Proposal, votes: readonly Vote[]): Vote[] {
    const { comparesDigests, comparesViews } = this.#rules;
    return votes.filter((vote) => (vote.view === view || !comparesViews) && (vote.digest === digest || !comparesDigests));
  }

  /** Takes the next steps of the agreement on a slot for which there are enough votes. */
  #advance(slot: Slot): void {
    const { proposal, number } = slot;
    if (proposal === undefined || !this.#takesPart(proposal.view)) return;
    const { view } = proposal;
    if (slot.prepared?.view !== view) {
      const prepares = this.#votesFor(proposal, slot.prepares);
      // The proposal is the primary's vote.
      if (prepares.length + 1 < this.#quorum && this.#rules.waitsForPrepares) return;
      this.#log.prepared({ ...proposal, prepares: prepares.map(({ node, signature }) => ({ node, signature })) });
      const voters = [viewPrimary(this.#electorate, view), ...prepares.map(({ node }) => node)];
      this.#env.trace('prepared', { view, slot: number, digest: proposal.digest, voters });
      return this.#whenDurable(() => {
        this.#count(slot.commits, { node: this.#env.node, view, digest: proposal.digest, signature: '' });
        this.#sendAll({ type: 'commit', view, slot: number, digest: proposal.digest });
        this.#advance(slot);
      });
    }
    // A replica that has executed the batch still votes for it: others may need its votes.
    if (slot.committed !== undefined) return;
    const commits = this.#votesFor(proposal, slot.commits);
    if (commits.length < this.#quorum || !commits.some(({ node }) => node === this.#env.node)) return;
    this.#env.trace('committed', { view, slot: number, digest: proposal.digest, voters: commits.map(({ node }) => node) });
    slot.committed = proposal.digest;
    this.#execute();
  }

  #execute(): void {
    if (!this.#state.execute()) return;
    // Not at once to zero: if the time-out is shorter than an agreement, each request would have to wait for several views again.
    this.#failedViews = Math.max(0, this.#failedViews - 1);
    this.#propose();
    this.#watch();
  }

  /** Waits for the execution of the oldest request. If it takes too long, the primary is replaced. */
  #watch(): void {
    if (!this.#log.isActive) return;
    const { request: watched, slot: undecided = 0 } = this.#timeout ?? {};
    if ((watched !== undefined && this.#requests.isWaiting(watched)) || undecided > this.#state.executed) return;
    this.#stopWaiting();
    const request = this.#requests.oldest();
    if (request !== undefined) return this.#wait({ request });
    // Nobody may ask again for the requests of a batch that some replicas have executed.
    const next = this.#log.find(this.#state.executed + 1);
    if (next?.proposal?.view === this.#log.view) this.#wait({ slot: next.number });
  }

  #wait(reason: { readonly request?: ClientRequest; readonly slot?: number } = {}): void {
    const doublings = this.#rules.waitsLonger ? Math.min(this.#failedViews, DOUBLINGS_MAX) : 0;
    const timer = this.#env.timer(this.#config.requestTimeoutMs * 2 ** doublings, () => {
      this.#timeout = undefined;
      this.#leaveView(this.#log.view + 1);
    });
    this.#timeout = { timer, ...reason };
  }

  #stopWaiting(): void {
    if (this.#timeout !== undefined) this.#env.cancel(this.#timeout.timer);
    this.#timeout = undefined;
  }

  /** Takes part in no earlier view from now on, and reports what was prepared in them. */
  #leaveView(view: number): void {
    this.#stopWaiting();
    this.#failedViews += 1;
    this.#viewChanges += 1;
    this.#env.trace('view-change', { view });
    this.#log.leaveView(view);
    for (const slot of this.#log.slots) slot.offered = undefined;
    this.#whenDurable(() => this.#reportPrepared());
  }

  #reportPrepared(): void {
    const { view, stable, slots } = this.#log;
    const prepared = this.#rules.reportsPrepared ? slots.flatMap((slot) => slot.prepared ?? []) : [];
    const report = { view, stable, prepared };
    const change = { ...report, node: this.#env.node, signature: this.#env.signatures.sign(statements.viewChange(report)) };
    this.#changes.set(change.node, change);
    this.#sendAll({ type: 'view-change', ...change });
    this.#startView();
  }

  #onViewChange(from: NodeId, { type: _, ...change }: Extract<Message, { type: 'view-change' }>): void {
    const { view, isActive } = this.#log;
    if (change.node !== from || change.view < view || (change.view === view && isActive)) return;
    if ((this.#changes.get(from)?.view ?? -1) >= change.view) return;
    if (this.#rules.ignoresInvalidReports && !isProven(this.#electorate, change)) return;
    this.#changes.set(from, change);
    const later = [...this.#changes.values()].map((each) => each.view).filter((each) => each > view);
    // One of them is correct and has waited too long, so this replica need not wait itself.
    if (later.length > this.#faultyMax && this.#rules.joinsOthers) this.#leaveView(Math.min(...later));
    else this.#startView();
  }

  /** With the reports of a quorum, the next primary starts its view, and the others begin to wait for it. */
  #startView(): void {
    const { view, isActive } = this.#log;
    const reached = [...this.#changes.values()].filter((change) => change.view >= view);
    if (isActive || reached.length < this.#quorum) return;
    if (this.#timeout === undefined) this.#wait();
    const changes = reached.filter((change) => change.view === view);
    const isComplete = changes.length >= this.#quorum && changes.some(({ node }) => node === this.#env.node);
    if (!isComplete || viewPrimary(this.#electorate, view) !== this.#env.node) return;
    const proposals = keptBatches(this.#electorate, changes).map(({ slot, digest }) => this.#sign(slot, digest));
    this.#enterView({ view, changes, proposals });
  }

  #onNewView({ type: _, ...proof }: Extract<Message, { type: 'new-view' }>): void {
    const { view, isActive } = this.#log;
    if (proof.view < view || (proof.view === view && isActive) || !isJustified(this.#electorate, proof)) return;
    this.#enterView(proof);
  }

  #enterView(proof: NewView): void {
    const { view, changes, proposals } = proof;
    this.#stopWaiting();
    this.#log.enterView(proof);
    this.#env.trace('enter', { view, primary: viewPrimary(this.#electorate, view) });
    this.#state.catchUp(newestStable(changes));
    const isPrimary = this.#isPrimary;
    if (isPrimary) this.#whenDurable(() => this.#sendAll({ type: 'new-view', ...proof }));
    this.#proposed = Math.max(newestStable(changes).slot, ...proposals.map(({ slot }) => slot));
    for (const proposal of proposals) {
      if (proposal.slot <= this.#log.stable.slot) continue;
      this.#log.slot(proposal.slot).offered = undefined;
      this.#accept(proposal);
    }
    this.#requests.proposeAgain(proposals.flatMap(({ slot, digest }) => this.#log.find(slot)?.batches.get(digest) ?? []));
    this.#propose();
    this.#watch();
  }

  /** Reports the progress regularly, and repeats what may have been lost. */
  #report(): void {
    this.#env.timer(this.#config.progressMs, () => this.#report());
    const { view, isActive, stable } = this.#log;
    this.#sendAll({ type: 'progress', view, isActive, executed: this.#state.executed, stable: stable.slot });
    const waiting = this.#requests.overdue(this.#config.batchSize);
    if (waiting.length > 0) this.#sendAll({ type: 'request', requests: waiting });
    if (!isActive) this.#repeat(() => this.#reportPrepared());
    this.#state.repeat();
  }

  /** The log shows a vote before it is on disk. So a repeat waits for the disk too, or it would overtake the first message. */
  #repeat(send: () => void): void {
    if (this.#rules.repeatsAreDurable) this.#whenDurable(send);
    else send();
  }

  #resend(to: NodeId, message: Message): void {
    this.#repeat(() => this.#env.send(to, message));
  }

  /** Sends what another replica lacks. One that has made progress since its last report needs no help. */
  #onProgress(from: NodeId, { view, isActive, executed, stable }: Extract<Message, { type: 'progress' }>): void {
    const own = this.#log;
    if (own.newView !== undefined && own.isActive && (view < own.view || (view === own.view && !isActive)))
      this.#resend(from, { type: 'new-view', ...own.newView });
    if (stable < own.stable.slot) this.#env.send(from, { type: 'stable', ...own.stable });
    const standsStill = this.#progress.get(from) === executed;
    this.#progress.set(from, executed);
    if (!standsStill) return;
    for (let number = executed + 1; number <= executed + HELPED_SLOTS; number += 1) {
      const slot = own.find(number);
      if (slot !== undefined) this.#help(from, slot);
    }
  }

  #help(from: NodeId, { number, proposal, prepares, prepared, committed, batches }: Slot): void {
    const decided = committed === undefined ? undefined : batches.get(committed);
    if (number <= this.#state.executed && committed !== undefined && decided !== undefined && this.#rules.keepsVotes)
      this.#env.send(from, { type: 'executed', slot: number, digest: committed, requests: decided });
    const { view, isActive } = this.#log;
    if (proposal === undefined || proposal.view !== view || !isActive) return;
    const requests = batches.get(proposal.digest);
    const { digest } = proposal;
    if (this.#isPrimary && requests !== undefined) this.#resend(from, { type: 'pre-prepare', ...proposal, requests });
    // A replica counts its own prepare only once that is on disk.
    const own = prepares.find((vote) => vote.node === this.#env.node && vote.view === view);
    if (own !== undefined) this.#env.send(from, { type: 'prepare', view, slot: number, digest, signature: own.signature });
    if (prepared?.view === view && this.#rules.keepsVotes) this.#resend(from, { type: 'commit', view, slot: number, digest });
  }

  /** If so many replicas have executed a batch that one of them is correct, it is the right one. */
  #onExecuted(from: NodeId, { slot: number, digest, requests }: Extract<Message, { type: 'executed' }>): void {
    if (!this.#isInWindow(number) || this.#env.signatures.digest(JSON.stringify(requests)) !== digest) return;
    const slot = this.#log.slot(number);
    slot.executedBy.set(from, digest);
    const claims = [...slot.executedBy.values()].filter((each) => each === digest);
    if (claims.length > this.#faultyMax) slot.committed ??= digest;
    if (slot.committed !== digest) return;
    this.#log.keepBatch(number, digest, requests);
    this.#execute();
  }
}

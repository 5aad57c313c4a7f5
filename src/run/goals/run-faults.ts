/** Connects the phases of a run to its faults. */
import type { Done, FaultReport, Goal, NodeId } from '../../core/index.ts';
import type { CoreResult } from '../phases/core-phase.ts';
import { Aimer, type AimerOptions } from './aimer.ts';
import { coreGoals, unseenLinkGoals } from './cluster-goals.ts';
import { retireService } from './places.ts';

export class RunFaults {
  readonly #options: AimerOptions;
  readonly #aimer: Aimer;

  constructor(options: AimerOptions & { failed(error: Error): void }) {
    this.#options = { ...options, plan: { ...options.plan } };
    this.#aimer = new Aimer(this.#options);
  }

  get isStuck(): boolean {
    return this.#aimer.isStuck;
  }

  begin(startLoad: () => void, done: () => void): void {
    this.#options.nemesis.begin();
    startLoad();
    this.#aimer.begin(done);
  }

  stop(): void {
    this.#aimer.stop();
  }

  beginCore(done: Done): void {
    this.#options.nemesis.beginCore(done, this.#options.plan.core);
  }

  healAll(done: Done): void {
    this.#options.nemesis.endAll(done);
  }

  retireServiceOf(node: NodeId): void {
    retireService(this.#options.plan, node);
  }

  remarks(): string[] {
    return this.#aimer.remarks();
  }

  goals(faults: readonly FaultReport[], core: CoreResult | undefined): Goal[] {
    const { plan, system } = this.#options;
    return [...this.#aimer.goals(faults), ...unseenLinkGoals(plan), ...coreGoals(plan, system, core)];
  }
}

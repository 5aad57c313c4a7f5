/** The planner: from what the user asks for, the system and the registry to the agenda of a run. */
import {
  type Agenda,
  type AgendaItem,
  defined,
  type LeftOutReason,
  type Ms,
  type ScenarioGroup,
  type ScenarioRef,
  type ScenarioSelection,
  type SelectedItem,
  scenarioGroupNames,
  selectedItem,
} from '../core/index.ts';
import { type Conditions, type FaultShape, groups, type Registration, type RunShape } from '../scenarios/index.ts';
import { AddedFaults, type FaultSubject } from './added-faults.ts';
import { scenarioNamed } from './names.ts';
import { listItems, runShapeOf, systemShapeOf } from './subject.ts';

export type AgendaSubject = FaultSubject;

export interface AgendaRequest {
  /** `default`: those of a default run in turn. `all`: every one in turn. A selection: this one alone. */
  readonly scenarios: 'none' | 'default' | 'all' | ScenarioSelection;
  /** The names of the faults that the user has chosen, or of the defaults. */
  readonly randomFaults: readonly string[];
  readonly hasDefaultFaults: boolean;
  /** Whether `--nemesis` has replaced the faults and scenarios of the suite. */
  readonly isFromOption: boolean;
  /** Whether the user has stated the time between two faults. */
  readonly hasInterval: boolean;
  readonly timeLimitMs: Ms;
}

interface Choice {
  readonly agenda: Agenda;
  /** The names of the further faults that the scenarios need. */
  readonly scenarioFaults: readonly string[];
}

export function chooseAgenda(request: AgendaRequest, subject: AgendaSubject): Choice {
  return new Planner(request, subject).choose();
}

/** The agenda of a run that has only these scenarios of an earlier run, with the same groups, and so with the same faults. */
export function narrowAgenda(agenda: Agenda, turns: readonly ScenarioRef[]): Agenda {
  const items = [...new Set(turns.map(({ name }) => name))].map((scenario): AgendaItem => {
    const { faults, lacks } = selectedItem(agenda, scenario) ?? {};
    return { scenario, state: 'selected', ...defined({ faults, lacks }) };
  });
  return { ...agenda, profile: 'alone', items };
}

/** The time limit of the default suite. A shorter one is taken for the wish to have a quick run. */
export function fullRunMs(hasServices: boolean): Ms {
  return hasServices ? 20_000 : 10_000;
}

/** The faults that stop all nodes depend on `durable`, so naming a scenario does not add them. */
const faultsOfAllNodes: readonly string[] = ['kill-all', 'power-cut-all'];

class Planner {
  readonly #request: AgendaRequest;
  readonly #subject: AgendaSubject;
  readonly #only: ScenarioSelection | undefined;
  readonly #hasServices: boolean;
  readonly #faults: AddedFaults;
  readonly #groups: readonly ScenarioGroup[];
  readonly #faultShape: FaultShape;

  constructor(request: AgendaRequest, subject: AgendaSubject) {
    this.#request = request;
    this.#subject = subject;
    this.#only = typeof request.scenarios === 'object' ? request.scenarios : undefined;
    this.#hasServices = subject.plan.system.services !== undefined;
    this.#faults = new AddedFaults(subject, request.randomFaults, request.hasDefaultFaults);
    this.#groups = scenarioGroupNames.filter((group) => this.#suits(group) && this.#reasonsAgainstGroup(group).length === 0);
    this.#faultShape = this.#faults.shapeWith(this.#groups.includes('failover'));
  }

  choose(): Choice {
    const checksRecovery = this.#reasonsAgainstAll().length === 0;
    if (checksRecovery) this.#addFaultsOfGroups();
    const items = this.#only === undefined ? this.#itemsOfWholeRun() : [this.#itemAlone(this.#only)];
    const { hasDefaultFaults } = this.#request;
    const agenda = { profile: this.#profile(), groups: this.#groups, checksRecovery, hasDefaultFaults, items };
    return { agenda, scenarioFaults: this.#faults.names };
  }

  #profile(): Agenda['profile'] {
    if (this.#only !== undefined) return 'alone';
    if (this.#hasServices) return this.#request.hasInterval ? 'paced' : 'services';
    return this.#groups.includes('failover') ? 'failovers' : 'drawn';
  }

  #suits(group: ScenarioGroup): boolean {
    if (group === 'failover') return this.#subject.clusters.length > 0;
    return group === 'coverage' || (group === 'application') === this.#hasServices;
  }

  /** What keeps the run from having any scenarios but those for coverage. */
  #reasonsAgainstAll(): LeftOutReason[] {
    const { scenarios, isFromOption, hasInterval, timeLimitMs } = this.#request;
    if (this.#only !== undefined) return [];
    const reasons: LeftOutReason[] = [];
    if (scenarios === 'none') reasons.push(isFromOption ? 'nemesis-option' : 'not-asked');
    if (this.#hasServices && hasInterval) reasons.push('interval');
    if (timeLimitMs < fullRunMs(this.#hasServices)) reasons.push('time-limit');
    return reasons;
  }

  #reasonsAgainstGroup(group: ScenarioGroup): LeftOutReason[] {
    if (group === 'coverage') return [];
    const reasons = [...this.#reasonsAgainstAll(), ...this.#unmet(groups[group])];
    if (group !== 'failover' || this.#faults.chosenKinds.includes('partition')) return reasons;
    // If the options must change anyway, the default faults bring a partition with them.
    return reasons.length > 0 && !this.#request.hasDefaultFaults ? [...reasons, 'named-faults'] : [...reasons, 'no-partition'];
  }

  #unmet({ needsDefaultFaults }: Conditions): LeftOutReason[] {
    if (this.#only !== undefined || this.#request.hasDefaultFaults) return [];
    return needsDefaultFaults?.(systemShapeOf(this.#subject)) === true ? ['named-faults'] : [];
  }

  #addFaultsOfGroups(): void {
    const wantedBy = (group: ScenarioGroup): readonly string[] =>
      this.#groups.includes(group) ? (groups[group].wants?.(this.#faultShape) ?? []) : [];
    this.#faults.add([...wantedBy('failover'), ...wantedBy('coverage')]);
    this.#faults.addOurs(wantedBy('application'));
    const group = this.#only === undefined ? 'database' : scenarioNamed(this.#only.name, this.#subject.system).group;
    if (group === 'database') this.#faults.addForDatabases(wantedBy('database'));
    // A failover alone has the snapshots that it has among the others.
    if (group === 'failover') {
      const snapshots = this.#faultShape.ownFaults.filter(({ purpose }) => purpose === 'snapshot').map(({ name }) => name);
      this.#faults.addForDatabases(wantedBy('database').filter((name) => snapshots.includes(name)));
    }
  }

  #itemsOfWholeRun(): AgendaItem[] {
    // If a change of the settings would bring the scenarios for databases, it would bring the failovers too.
    const hasFailovers = this.#groups.includes('database') ? this.#groups.includes('failover') : this.#suits('failover');
    const shape = runShapeOf(this.#subject, hasFailovers, this.#faults.names);
    const { scenarios, timeLimitMs } = this.#request;
    return listItems(
      this.#subject,
      (registration) => [...new Set(this.#reasonsAgainst(registration, shape))],
      (registration) => ({
        ...this.#addFaultsOf(registration),
        ...defined({ extraMs: registration.extraMs?.(timeLimitMs, scenarios === 'all') }),
      }),
    );
  }

  #reasonsAgainst(registration: Registration, shape: RunShape): LeftOutReason[] {
    const { group, scenario, isOnRequest } = registration;
    if (isOnRequest === true && this.#unchosen(scenario.uses).length > 0) return ['on-request'];
    const isDefault = this.#request.scenarios === 'all' || registration.isDefault?.(shape) !== false;
    const reasons = [...this.#reasonsAgainstGroup(group), ...this.#unmet(registration)];
    if (!isDefault) return [...reasons, 'not-default'];
    return registration.ownSeedMs === undefined ? reasons : [...reasons, 'needs-own-run'];
  }

  #itemAlone({ name, isRequired }: ScenarioSelection): SelectedItem {
    const named = scenarioNamed(name, this.#subject.system);
    const unchosen = this.#unchosen(named.scenario.uses);
    // No list of default faults has those of a scenario that runs only on request, so naming the scenario names them too.
    if (named.isOnRequest === true) this.#faults.add(isRequired ? unchosen : [], true);
    else if (this.#request.hasDefaultFaults) this.#faults.add(unchosen.filter((fault) => !faultsOfAllNodes.includes(fault)));
    const hasGroup = named.group !== undefined && this.#groups.includes(named.group);
    return { scenario: name, state: 'selected', ...(hasGroup && this.#addFaultsOf(named)) };
  }

  #addFaultsOf({ wants }: Conditions): Pick<SelectedItem, 'faults' | 'lacks'> {
    const wanted = wants?.(this.#faultShape) ?? [];
    if (wanted.length === 0) return {};
    const lacks = this.#faults.addForDatabases(wanted);
    const { names } = this.#faults;
    return { faults: wanted.filter((name) => names.includes(name)), ...(lacks.length > 0 && { lacks }) };
  }

  #unchosen(faults: readonly string[]): string[] {
    return faults.filter((name) => !this.#faults.chosenKinds.includes(name));
  }
}

/** What a run must show to earn a pass. A run is inconclusive if one of its required goals has no evidence. */

export interface Goal {
  /**
   * A scenario and its place, like `each-service/kill/api`. Absent in runs of earlier releases, and
   * for goals that follow from the history.
   */
  readonly id?: string;
  /** The name of its scenario, if a module has added that. */
  readonly scenario?: string;
  /** A sentence, which is the same in all runs of one entry: `api is killed under load`. */
  readonly what: string;
  /** False if the user's options have ruled it out, or if a correct system may give no chance to meet it. */
  readonly required: boolean;
  /** `f7 at 12.3 s, after 412 acknowledged operations`. Absent: the goal is not met. */
  readonly evidence?: string;
  /** What happened instead, if the goal is not met. */
  readonly lack?: string;
  /** What the user can change to meet it. */
  readonly advice: string;
  /** One option, or one line of the module, would close this gap. A pass lists such gaps first. */
  readonly hasRemedy?: true;
  /** It has no place, but the runs of a campaign can still meet it for each other. */
  readonly isShared?: true;
  /** The run has not attempted it, because other seeds do. If one of them misses it, that one tells why. */
  readonly isForOtherSeeds?: true;
  /** It has a place, but each run must meet it by itself. */
  readonly isPerRun?: true;
  /** What is tested, as a short noun: `kills`. With a `place`, it labels the goal in the table of goals. */
  readonly test: string;
  /** A service, or a link between two: `api > db`. The runs of a campaign can meet such a goal for each other. Absent: it concerns the run. */
  readonly place?: string;
}

type GoalText = Pick<
  Goal,
  'id' | 'scenario' | 'what' | 'test' | 'place' | 'advice' | 'hasRemedy' | 'isShared' | 'isForOtherSeeds' | 'isPerRun'
> & {
  readonly lack: string;
  readonly required?: boolean;
};

/** A goal is required unless it says otherwise. Its `lack` is kept only if there is no evidence. */
export function goal({ lack, required = true, ...text }: GoalText, evidence: string | false | undefined): Goal {
  return { ...text, required, ...(typeof evidence === 'string' ? { evidence } : { lack }) };
}

export function isMet({ evidence }: Goal): boolean {
  return evidence !== undefined;
}

/** The goals that keep a run from passing. */
export function openGoals(goals: readonly Goal[] = []): Goal[] {
  return goals.filter((goal) => goal.required && !isMet(goal));
}

export function placeOfLink(from: string, to: string): string {
  return `${from} > ${to}`;
}

export function isLinkPlace(place: string): boolean {
  return place.includes(' > ');
}

/** A place for people: `the link from api to db` for a link, and otherwise its name. */
export function describePlace(place: string): string {
  if (place === placeOfLink('node', 'node')) return 'a link between nodes';
  return place.replace(/(\S+) > (\S+)/, 'the link from $1 to $2');
}

/** Where the steps on registers come from. A long history has millions, so they are kept in columns. */
import { Column } from '../columns.ts';
import type { RowTransaction } from './history.ts';
import type { Sighting } from './sightings.ts';

const roles = ['lead', 'row', 'implied', 'flow'] as const;

export interface RegisterStep {
  readonly transaction: RowTransaction;
  /** The place of the step on rows in its transaction. */
  readonly origin: number;
  /** `lead`: it stands for its origin in a finding. `implied`: a write needs what it reads. `flow`: it writes the hidden register. */
  readonly role: (typeof roles)[number];
  /** For the role `row`. */
  readonly sighting?: Sighting | undefined;
}

export class RegisterSteps {
  readonly #all: readonly RowTransaction[];
  readonly #transactions = new Column();
  readonly #origins = new Column();
  readonly #roles = new Column();
  readonly #sightings: (Sighting | undefined)[] = [];

  constructor(transactions: readonly RowTransaction[]) {
    this.#all = transactions;
  }

  push({ transaction, origin, role, sighting }: RegisterStep): void {
    this.#transactions.push(transaction.id);
    this.#origins.push(origin);
    this.#roles.push(roles.indexOf(role));
    this.#sightings.push(sighting);
  }

  at(step: number): RegisterStep {
    return {
      transaction: this.#all[this.#transactions.get(step)] as RowTransaction,
      origin: this.#origins.get(step),
      role: roles[this.#roles.get(step)] as RegisterStep['role'],
      sighting: this.#sightings[step],
    };
  }
}

/** The workloads by name, one file each: its operations and its checkers. `run` and `cli` read this registry and pass it on as data. */
import type { Workload } from '../src/core/index.ts';
import { bank } from './bank.ts';
import { closedPredicate } from './closed-predicate.ts';
import { counter } from './counter.ts';
import { broadcast, gCounter, pnCounter, setFull, totalQueue, uniqueIds } from './eventual.ts';
import { fencedLock } from './fenced-lock.ts';
import { kafka } from './kafka.ts';
import { kv } from './kv.ts';
import { lock } from './lock.ts';
import { queue } from './queue.ts';
import { register } from './register.ts';
import { set } from './set.ts';
import { listAppend, rwRegister } from './transactions.ts';
import { txn } from './txn.ts';
import { watch } from './watch.ts';

export const workloads: ReadonlyMap<string, Workload> = new Map(
  [
    kv,
    register,
    set,
    queue,
    counter,
    lock,
    fencedLock,
    txn,
    listAppend,
    rwRegister,
    closedPredicate,
    bank,
    setFull,
    broadcast,
    gCounter,
    pnCounter,
    uniqueIds,
    totalQueue,
    kafka,
    watch,
  ].map((workload) => [workload.name, workload]),
);

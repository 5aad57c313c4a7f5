import { type Checker, type ClientEvent, isClientEvent, type Workload, withVerdict } from '../../../src/core/index.ts';
import { LEASE_SECONDS } from './client.ts';

/** A renewal, or the grant of a lease, that was answered. */
interface Renewal {
  readonly lease: string;
  /** When the request was sent, in nanoseconds: the lease lasts at least its whole time from then on. */
  readonly sentAt: number;
  readonly event: ClientEvent;
}

const keptLeases: Checker = {
  name: 'kept-leases',
  description: 'A lease that is renewed in time does not end.',
  reportsEarly: true,
  rules: {
    'lease-lost': {
      holds: 'A lease lasts for its whole time after each renewal that was confirmed.',
      title: 'a lease ended although it had been renewed in time',
      why: 'Its keys disappear: a lock is free although its holder is alive, or a service that runs is taken for dead.',
      rank: 1,
    },
  },
  open({ found }) {
    const invocations = new Map<number, ClientEvent>();
    /** By key. */
    const renewals = new Map<string, Renewal>();
    const findings: Parameters<typeof found>[0][] = [];
    let count = 0;
    return {
      history(event) {
        if (!isClientEvent(event)) return;
        if (event.type === 'invoke') return void invocations.set(event.process, event);
        const invocation = invocations.get(event.process);
        const { f, key = '', type, value } = event;
        if (invocation === undefined || type !== 'ok') return;
        const last = renewals.get(key);
        if (f === 'grant') return void renewals.set(key, { lease: String(value), sentAt: invocation.time, event });
        if (f !== 'renew' || last === undefined || last.lease !== invocation.value) return;
        count += 1;
        if (value !== 0) return void renewals.set(key, { ...last, sentAt: invocation.time, event });
        renewals.delete(key);
        const seconds = (event.time - last.sentAt) / 1e9;
        if (seconds >= LEASE_SECONDS) return;
        const message = `The lease of ${key} was renewed for ${LEASE_SECONDS} s at ${last.event.node}, but only ${seconds.toFixed(2)} s later ${event.node} said that it had ended.`;
        const finding = { rule: 'lease-lost', message, key, events: [last.event.index, event.index] };
        findings.push(finding);
        found(finding);
      },
      finish: () => withVerdict({ findings, counts: { 'lease-lost': count } }, count === 0 ? 'no lease was renewed' : undefined),
    };
  },
};

/** Each client has a lease of its own, and renews it all the time. Only the first one writes, because a renewal does not reach the disk. */
export const lease: Workload = {
  name: 'lease',
  description: 'A lease that its client renews in time does not end.',
  about: {
    property:
      'A lease of etcd lasts for its whole time after each confirmed renewal. One client writes, and the others each renew a lease.',
    broken: 'A renewal that finds its lease ended before its time.',
    cannotSee: 'A lease that ends too late, and what happens to its keys.',
    from: "etcd's API for leases.",
  },
  checkers: [keptLeases, 'statistics', 'performance'],
  operations: {
    grant: { weight: 1, answers: true, leaves: (_, id) => id },
    write: { weight: 1, value: ({ unique }) => unique },
    renew: { weight: 1, answers: true, value: ({ lastSeen }) => lastSeen ?? null, leaves: (id, left) => (left === 0 ? null : id) },
  },
  next: ({ client, lastSeen }) => (client === 0 ? 'write' : typeof lastSeen === 'string' ? 'renew' : 'grant'),
  key: ({ client }) => `lease${client}`,
  final: [],
};

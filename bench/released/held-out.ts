/**
 * The bugs of `npm run bench -- released` that were held out while `file-points` and `overlapping-tasks` were developed. They are no
 * blind test of any later change. Their choice and their symptoms are model-labelled.
 */
import { type Bug, crashed, failedStart, stuck } from './bugs.ts';

/** A follower stores entry after entry at a wrong index, and its own last index does not move. */
const repeatedWrongIndex = /Wrong index, ae is .* n\.pindex is (\d+)\b(?:.*\n(?:.*\n){0,4}?.*Wrong index, ae is .* n\.pindex is \1\b){9}/;
/** A server has lost the lead while it added another. It leads again, and refuses that one without having begun anew. */
const refusedAsInProgress =
  /adding \w+ \((\w+) at .* failed \(lost leadership\)\n(?:(?!.*starting to add server \w+ \(\1 ).*\n)*?.*adding \w+ \(\1 at .* failed \(in progress\)/;

export const heldOutBugs: readonly Bug[] = [
  {
    name: 'etcd-forced-cluster',
    chosen: 'held out',
    report: 'https://github.com/etcd-io/etcd/issues/12285',
    summary: 'a member whose log has added a learner crashes when it is started as a new cluster',
    symptoms: [{ findings: failedStart, logged: /unknown ConfChange Type.*ConfChangeAddLearnerNode/ }],
    system: 'etcd',
    options: ['--nodes', '3'],
    buggy: { from: 'conda-forge', version: '3.4.13' },
    fixedIn: '3.4.14',
    control: { from: 'conda-forge', version: '3.4.14' },
  },
  {
    name: 'nats-failed-truncation',
    chosen: 'held out',
    report: 'https://github.com/nats-io/nats-server/pull/3911',
    summary: 'a replica that cannot cut its log back never catches up',
    symptoms: [{ findings: [...stuck, 'did-not-come-back'], logged: repeatedWrongIndex }],
    system: 'nats',
    options: ['--nodes', '3'],
    buggy: { from: 'debian', version: '2.9.10' },
    fixedIn: '2.9.15',
  },
  // ZooKeeper has only one eligible commit, so etcd fills its second place.
  {
    name: 'etcd-peer-names',
    chosen: 'held out',
    report: 'https://github.com/etcd-io/etcd/issues/11013',
    summary: 'a new member does not start if its settings have other names for the same peers',
    symptoms: [{ findings: failedStart, logged: /unmatched member while checking PeerURLs/ }],
    system: 'etcd',
    options: ['--nodes', '3'],
    buggy: { from: 'conda-forge', version: '3.4.15' },
    fixedIn: '3.4.16',
    control: { from: 'conda-forge', version: '3.4.16' },
  },
  {
    name: 'ovsdb-interrupted-join',
    chosen: 'held out',
    report: 'https://github.com/ovn-org/ovn/issues/235',
    summary: 'a server cannot join if the leader that began to add it loses the lead and regains it',
    symptoms: [{ findings: [...stuck, 'did-not-come-back'], logged: refusedAsInProgress }],
    system: 'ovsdb',
    options: ['--nodes', '3'],
    buggy: { from: 'debian', version: '3.1.0' },
    fixedIn: '3.1.5',
  },
  {
    name: 'pysyncobj-late-answer',
    chosen: 'held out',
    report: 'https://github.com/bakwc/PySyncObj/pull/194',
    summary: 'a follower stops working if the answer to a forwarded command arrives after it has applied that index',
    symptoms: [{ findings: [...crashed, ...stuck], logged: /assert idx > self\.__raftLastApplied/ }],
    system: 'pysyncobj',
    options: ['--nodes', '3'],
    buggy: { from: 'debian', version: '0.3.11' },
    fixedIn: '0.3.15',
  },
];

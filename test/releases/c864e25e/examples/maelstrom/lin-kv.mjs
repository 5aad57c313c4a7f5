#!/usr/bin/env node
// Raft (Ongaro and Ousterhout, 2014), with reads in the log too. Its state is only in memory, so it survives partitions but not kills.
import { Failure, node, on, request, send } from './node.mjs';
import { execute } from './registers.mjs';

const HEARTBEAT_MS = 100;
const ELECTION_MS = 1000;

let term = 0;
let votedFor;
let leader;
let votes = new Set();
let electionAt = nextElection();
/** Entry 0 is a placeholder, so that every real entry has one before it. */
const log = [{ term: 0 }];
let committed = 0;
/** Of the leader, by follower: the next entry to send, and the last one that it is known to have. */
let next = {};
let matched = {};
/** The clients that wait for an entry of this node. */
const waiting = new Map();

for (const type of ['read', 'write', 'cas'])
  on(type, (body, sender) => {
    if (leader === node.id) return propose(body);
    if (leader === undefined || node.ids.includes(sender)) throw new Failure(11, 'this node is not the leader');
    return request(leader, body);
  });

function propose(command) {
  const entry = { term, command };
  log.push(entry);
  const result = new Promise((resolve, reject) => waiting.set(entry, { resolve, reject }));
  replicate();
  return result;
}

/** Handles a message of Raft. A newer term makes the node a follower, and a message of an older term is ignored. */
function onRaft(type, handler) {
  on(type, (body, sender) => {
    if (body.term > term) enterTerm(body.term);
    if (body.term === term) handler(body, sender);
  });
}

function enterTerm(newTerm) {
  term = newTerm;
  votedFor = undefined;
  leader = undefined;
  votes = new Set();
}

function nextElection() {
  return Date.now() + ELECTION_MS * (1 + Math.random());
}

setInterval(() => {
  if (leader === node.id) replicate();
  else if (node.id !== '' && Date.now() >= electionAt) startElection();
}, HEARTBEAT_MS);

function startElection() {
  enterTerm(term + 1);
  votedFor = node.id;
  electionAt = nextElection();
  for (const peer of node.peers) send(peer, { type: 'request_vote', term, lastIndex: log.length - 1, lastTerm: log.at(-1).term });
  countVote(node.id);
}

onRaft('request_vote', ({ lastIndex, lastTerm }, candidate) => {
  const isUpToDate = lastTerm > log.at(-1).term || (lastTerm === log.at(-1).term && lastIndex >= log.length - 1);
  if (!isUpToDate || (votedFor ?? candidate) !== candidate) return;
  votedFor = candidate;
  electionAt = nextElection();
  send(candidate, { type: 'vote', term });
});

onRaft('vote', (_, voter) => countVote(voter));

function countVote(voter) {
  votes.add(voter);
  if (leader !== undefined || votes.size <= node.ids.length / 2) return;
  leader = node.id;
  next = Object.fromEntries(node.peers.map((peer) => [peer, log.length]));
  matched = {};
  replicate();
}

function replicate() {
  for (const peer of node.peers) {
    const before = next[peer] - 1;
    send(peer, { type: 'append', term, before, beforeTerm: log[before].term, entries: log.slice(before + 1), commit: committed });
    next[peer] = log.length;
  }
  advanceCommit();
}

onRaft('append', ({ before, beforeTerm, entries, commit }, sender) => {
  leader = sender;
  electionAt = nextElection();
  if (log[before]?.term !== beforeTerm) return send(sender, { type: 'mismatch', term, committed });
  for (const [i, entry] of entries.entries()) {
    const index = before + 1 + i;
    if (log[index]?.term !== entry.term) log.splice(index, log.length, entry);
  }
  applyUpTo(Math.min(commit, before + entries.length));
  send(sender, { type: 'appended', term, index: before + entries.length });
});

// Committed entries are the same on all nodes, so the logs agree up to there.
onRaft('mismatch', (body, follower) => {
  next[follower] = body.committed + 1;
});

onRaft('appended', ({ index }, follower) => {
  matched[follower] = Math.max(matched[follower] ?? 0, index);
  advanceCommit();
});

function advanceCommit() {
  const indexes = [log.length - 1, ...node.peers.map((peer) => matched[peer] ?? 0)].sort((a, b) => b - a);
  const onMajority = indexes[Math.floor(indexes.length / 2)];
  // A majority commits only an entry of the leader's own term (section 5.4.2).
  if (log[onMajority].term === term) applyUpTo(onMajority);
}

function applyUpTo(index) {
  while (committed < index) {
    const entry = log[++committed];
    const result = execute(entry.command);
    const client = waiting.get(entry);
    waiting.delete(entry);
    if (result instanceof Failure) client?.reject(result);
    else client?.resolve(result);
  }
}

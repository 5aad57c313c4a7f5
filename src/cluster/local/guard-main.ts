/**
 * The guard is a separate program that starts before any node. It has its own session, so that signals to the harness's terminal or
 * process group do not reach it. It reads a pipe that only the harness holds open. If the pipe ends without the message `done`, the
 * harness has ended early, for whatever reason, and the guard cleans up what it left behind. The guard always ends after the pipe.
 */

import { writeSync } from 'node:fs';
import {
  cleanUp,
  GUARD_FROZEN_LINE,
  GUARD_HELD_LINE,
  GUARD_READY_LINE,
  type GuardMessage,
  type LeftBehind,
  undoForFrozen,
} from './guard.ts';
import { GuardedTarget, holdName } from './guarded-target.ts';
import { SharedMemory } from './shared-memory.ts';

const left: LeftBehind = {
  runId: '',
  runFolder: '',
  isTemporary: false,
  processes: new Map(),
  folders: new Set(),
  sharedMemory: new SharedMemory(),
  target: new GuardedTarget(),
};
let orderly = false;
let ended = false;
let text = '';

// A service manager or a shutdown sends these signals to all processes. The harness ends then too, and the guard must end last.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => {});

process.stdin.setEncoding('utf8');
process.stdin.on('data', (chunk: string) => {
  const lines = (text + chunk).split('\n');
  text = lines.pop() ?? '';
  for (const line of lines) take(JSON.parse(line) as GuardMessage);
});
process.stdin.on('end', end);
process.stdin.on('error', end);
left.target.watch(() => {
  say(GUARD_FROZEN_LINE);
  void undoForFrozen(left);
});

function take(message: GuardMessage): void {
  left.target.beat();
  switch (message.type) {
    case 'guard':
      left.runId = message.runId;
      left.runFolder = message.runFolder;
      left.isTemporary = message.isTemporary;
      for (const folder of message.folders) left.folders.add(folder);
      if (message.holds === undefined) say(GUARD_READY_LINE);
      else void holdName(message.holds).then((isHeld) => say(isHeld ? GUARD_READY_LINE : GUARD_HELD_LINE));
      break;
    case 'spawned':
      left.processes.set(message.pid, message.startTime);
      break;
    case 'ended':
      left.processes.delete(message.pid);
      break;
    case 'folder':
      left.folders.add(message.folder);
      break;
    case 'segment':
      left.sharedMemory.add(message.segment);
      break;
    case 'transport':
      left.target.transports.push(message);
      break;
    case 'undo':
      left.target.undos.set(message.id, message);
      break;
    case 'undone':
      left.target.undos.delete(message.id);
      break;
    case 'beat':
      break;
    case 'done':
      orderly = true;
      break;
    default:
      message satisfies never;
  }
}

function say(line: string): void {
  try {
    writeSync(1, line);
  } catch {
    // The harness has already ended. The end of the pipe starts the clean-up.
  }
}

function end(): void {
  if (ended) return;
  ended = true;
  if (orderly || left.runId === '') process.exit(0);
  cleanUp(left).then(
    () => process.exit(0),
    () => process.exit(1),
  );
}

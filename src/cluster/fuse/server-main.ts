/** The process that serves the disks of all nodes. It ends with the harness. */
import { spawn } from 'node:child_process';
import { renameSync, statSync, writeFileSync, writeSync } from 'node:fs';
import { type Ms, messageOf, type NodeId } from '../../core/index.ts';
import { applyCall } from './calls.ts';
import { type AnswerMessage, type CommandMessage, type DiskCommand, type DiskEvent, effectsFileIn, SERVER_NAME } from './commands.ts';
import { FaultyDisk } from './faulty-disk.ts';
import { mountFuse } from './mount.ts';
import { Quiescence } from './quiescence.ts';
import { Recording } from './recording.ts';
import { Session } from './session.ts';
import { Volume } from './volume.ts';
import { type ArmedWatches, WatchedDisk } from './watches.ts';

/** The default of Linux's `vm.dirty_writeback_centisecs`. */
const FLUSH_MS: Ms = 5000;

interface Mounted {
  readonly volume: Volume;
  readonly disk: FaultyDisk;
  readonly session: Session;
  readonly watched: WatchedDisk;
}

const mounts = new Map<NodeId, Mounted>();
const watches: ArmedWatches = new Map();
let recording: Recording | undefined;
let answered = Promise.resolve();

writeFileSync('/proc/self/comm', SERVER_NAME);
process.on('disconnect', end);
process.on('uncaughtException', (error) => {
  try {
    writeSync(2, `${messageOf(error)}\n`);
  } finally {
    end();
  }
});
process.on('message', (message) => {
  answered = answered.then(async () => void process.send?.(await carryOut(message as CommandMessage)));
});

/** `process.exit` would wait for the threads that read /dev/fuse. Once the process is gone, every call on its disks fails at once. */
function end(): void {
  process.kill(process.pid, 'SIGKILL');
}

async function carryOut({ node, command }: CommandMessage): Promise<AnswerMessage> {
  if (command.type === 'mount') mounts.set(node, mount(node, command));
  const mounted = mounts.get(node);
  if (mounted === undefined) throw new Error(`expected a mounted disk of ${node} for "${command.type}"`);
  const { volume, disk, session, watched } = mounted;
  switch (command.type) {
    case 'mount':
      session.serve();
      flushMappings(command.folder);
      return {};
    case 'rule':
      disk.setRule(command.fault, command.rule);
      return {};
    case 'set-watch':
      if (command.watch === undefined) watches.delete(command.id);
      else watches.set(command.id, { watch: command.watch, left: command.watch.occurrence });
      for (const each of mounts.values()) each.watched.release(command.id);
      return {};
    case 'change':
      await watched.change(command.change);
      return {};
    case 'classes':
      return { classes: command.withStarts ? [...watched.classesOfStarts, ...watched.classes] : watched.classes };
    case 'record':
      recording?.look();
      if (recording?.hasLostOutput()) report({ event: 'output-lost' });
      return { calls: recording?.calls ?? [] };
    case 'exempt':
      disk.isExempt = command.isExempt;
      return {};
    case 'sync':
      volume.syncAll();
      return {};
    case 'boot':
      if (disk.hasDroppedWrites) await session.withoutCaches(() => disk.forgetFailures());
      return {};
    case 'stall':
      disk.stall();
      return {};
    case 'switch-off':
      disk.switchOff();
      return {};
    case 'cut':
      return { loss: await session.withoutCaches(() => disk.cutPower()) };
    default:
      return command satisfies never;
  }
}

/**
 * The disk learns of a write to a shared mapping only when the kernel writes the page back, which the host may put off until the process is
 * killed. The write would then count as new, however old it is. `syncfs` makes the kernel send such pages, and makes nothing durable.
 */
function flushMappings(folder: string): void {
  const env = { PATH: `${process.env['PATH'] ?? ''}:/usr/bin:/bin` };
  setTimeout(() => {
    const child = spawn('sync', ['-f', folder], { stdio: 'ignore', env });
    child.on('error', () => {}).on('exit', () => flushMappings(folder));
  }, FLUSH_MS);
}

/** The root of the disk gets the owner and mode of the folder. */
function mount(node: NodeId, { folder, storage, settings, content }: Extract<DiskCommand, { type: 'mount' }>): Mounted {
  const { uid, gid, mode } = statSync(folder);
  const volume = new Volume({ ...settings, node, storage, uid, gid, mode, now: () => performance.now() });
  for (const call of content) applyCall(volume, call, Date.now());
  volume.syncAll();
  const effectsFile = effectsFileIn(storage);
  const disk = new FaultyDisk(volume, settings.seed, node, (effects) => {
    writeFileSync(`${effectsFile}.new`, JSON.stringify(effects));
    renameSync(`${effectsFile}.new`, effectsFile);
  });
  if (settings.output !== undefined) recording ??= new Recording(settings.output, () => report({ event: 'overflow' }));
  const watched = new WatchedDisk({
    node,
    armed: watches,
    holdMaxMs: settings.holdMaxMs,
    report,
    retryHeld: () => session.retryHeld(),
    dropCaches: () => session.withoutCaches(() => {}),
  });
  const session: Session = new Session(mountFuse(folder), volume, disk, storage, {
    watched,
    quiescence: settings.awaitsQuiescence && settings.output !== undefined ? new Quiescence(settings.output) : undefined,
    splitsWrites: recording !== undefined,
    carriedOut: (call, operation, atMs, writingThread) => recording?.add(node, call, operation, atMs, writingThread),
  });
  return { volume, disk, session, watched };
}

function report(event: DiskEvent): void {
  process.send?.(event);
}

/**
 * A connection whose messages nobody here can tell apart behaves under a cut as TCP does: it stalls, and nothing of it is lost. Real sockets throughout.
 * That something has not arrived is looked at after a later message has made its way past the proxy.
 */
import { spawn } from 'node:child_process';
import { createServer } from 'node:net';
import fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { deadline } from '../../test/support/wait.ts';
import type { LinkRule } from '../core/index.ts';
import { http1, stream } from './framings.ts';
import { MAX_PENDING_BYTES, MAX_PENDING_MESSAGES } from './lane.ts';
import { MAX_HELD_MESSAGES } from './link-table.ts';
import { listen, openRig, type Rig, type Tap } from './test-support/rig.ts';

const CUT: LinkRule = { kind: 'drop' };
const eventually = (check: () => void): Promise<void> => vi.waitFor(check, { ...deadline, interval: 2 });
const textOf = (tap: Tap | undefined): string | undefined => tap?.received().toString();

let rig: Rig;
beforeEach(async () => {
  rig = await openRig(stream);
});
afterEach(() => rig.close());

async function openPair(): Promise<{ caller: Tap; target: Tap }> {
  const before = rig.taken.length;
  const caller = rig.dial();
  caller.socket.write('hello ');
  await eventually(() => expect(textOf(rig.taken[before])).toBe('hello '));
  const target = rig.taken[before];
  if (target === undefined) throw new Error('nothing was taken');
  return { caller, target };
}

/** Whatever the proxy has passed on by now has arrived. */
async function quiet(): Promise<void> {
  const probes = createServer((socket) => socket.pipe(socket));
  const { port } = await listen(probes);
  const probe = rig.dialDirectly(port);
  for (let i = 1; i <= 3; i += 1) {
    probe.socket.write('.');
    await eventually(() => expect(probe.received()).toHaveLength(i));
  }
  probe.socket.end();
  await new Promise((resolve) => probes.close(resolve));
}

/** As its process would be closed by the kernel. */
const closed = (tap: Tap): Promise<unknown> => new Promise((resolve) => tap.socket.destroy().once('close', resolve));

const keptBack = (fault: string, count: number): Promise<void> =>
  eventually(() => expect(rig.table.effect(fault).affected).toBeGreaterThanOrEqual(count));

it('holds one connection in order while another works, if a hold has a count', async () => {
  const { caller, target } = await openPair();
  rig.apply('held', { kind: 'hold', count: 1 });
  caller.socket.write('first ');
  await keptBack('held', 1);
  caller.socket.write('second');
  await openPair();
  await quiet();
  expect(textOf(target)).toBe('hello ');
  rig.table.remove('held');
  await eventually(() => expect(textOf(target)).toBe('hello first second'));
});

describe('a connection with a cut link', () => {
  it.each([
    ['there', (fault: string) => rig.apply(fault, CUT)],
    ['back', (fault: string) => rig.applyBack(fault, CUT)],
  ])('stalls in both directions (%s), and resumes with every byte', async (_name, cut) => {
    const { caller, target } = await openPair();
    cut('f1');
    caller.socket.write('one ');
    target.socket.write('two ');
    await keptBack('f1', 2);
    await quiet();
    expect([textOf(target), textOf(caller)]).toEqual(['hello ', '']);
    rig.table.remove('f1');
    caller.socket.write('three');
    await eventually(() => expect([textOf(target), textOf(caller)]).toEqual(['hello one three', 'two ']));
    expect([caller.state(), target.state()]).toEqual(['open', 'open']);
  });

  it('resumes only when both links are restored, whichever fault ends first', async () => {
    const { caller, target } = await openPair();
    rig.apply('f1', CUT);
    rig.applyBack('f2', CUT);
    rig.apply('f3', CUT);
    caller.socket.write('one');
    await keptBack('f3', 1);
    for (const fault of ['f1', 'f3']) {
      rig.table.remove(fault);
      await quiet();
      expect(textOf(target)).toBe('hello ');
    }
    rig.table.remove('f2');
    await eventually(() => expect(textOf(target)).toBe('hello one'));
  });

  it('keeps messages that a delay or a hold has released, and applies the current rules when it is restored', async () => {
    const { caller, target } = await openPair();
    rig.apply('slow', { kind: 'delay', latencyMs: 20 });
    rig.apply('held', { kind: 'hold' });
    caller.socket.write('one ');
    await keptBack('held', 1);
    rig.apply('cut', CUT);
    rig.table.remove('held');
    caller.socket.write('two');
    await keptBack('cut', 2);
    rig.apply('later', { kind: 'hold' });
    const delayedUntil = rig.table.now() + 25;
    await eventually(() => expect(rig.table.now()).toBeGreaterThan(delayedUntil));
    await quiet();
    expect(textOf(target)).toBe('hello ');
    rig.table.remove('cut');
    await keptBack('later', 1);
    await eventually(() => expect(textOf(target)).toBe('hello one '));
    rig.table.remove('later');
    await eventually(() => expect(textOf(target)).toBe('hello one two'));
  });

  it('passes on no end and no reset before it is restored', async () => {
    const ended = await openPair();
    const broken = await openPair();
    rig.applyBack('cut', CUT);
    ended.caller.socket.end('one');
    broken.target.socket.resetAndDestroy();
    await keptBack('cut', 1);
    await quiet();
    expect([ended.target.state(), broken.caller.state()]).toEqual(['open', 'open']);
    rig.table.remove('cut');
    await eventually(() => expect([ended.target.state(), broken.caller.state()]).toEqual(['ended', 'reset']));
    expect(textOf(ended.target)).toBe('hello one');
  });

  it('is broken by a reset even while it is stalled', async () => {
    const { caller, target } = await openPair();
    rig.apply('cut', CUT);
    rig.apply('f1', { kind: 'reset' });
    await eventually(() => expect([caller.state(), target.state()]).toEqual(['reset', 'reset']));
    expect(rig.table.effect('f1').connectionsReset).toBe(1);
  });

  it('delivers data that a killed process had sent', async () => {
    const { port } = rig.proxy.address;
    const program = `const s = require('node:net').connect(${port}, '127.0.0.1'); process.stdin.on('data', (d) => s.write(d, () => console.log('sent')));`;
    const child = spawn(process.execPath, ['-e', program], { stdio: ['pipe', 'pipe', 'inherit'] });
    const say = (text: string): Promise<unknown> => {
      const sent = new Promise((resolve) => child.stdout.once('data', resolve));
      child.stdin.write(text);
      return sent;
    };
    await say('hello ');
    await eventually(() => expect(textOf(rig.taken[0])).toBe('hello '));
    rig.apply('cut', CUT);
    await say('last words');
    child.kill('SIGKILL');
    await new Promise((resolve) => child.once('exit', resolve));
    await keptBack('cut', 1);
    await quiet();
    expect([textOf(rig.taken[0]), rig.taken[0]?.state()]).toEqual(['hello ', 'open']);
    rig.table.remove('cut');
    await eventually(() => expect(rig.taken[0]?.state()).not.toBe('open'));
    expect(textOf(rig.taken[0])).toBe('hello last words');
  });

  it('delivers all data of a killed process, even more than the proxy buffers and while data for that process is lost', async () => {
    const { caller, target } = await openPair();
    rig.apply('cut', CUT);
    // What the proxy does not take must fit into the buffers of the kernel.
    const sent = MAX_PENDING_BYTES + 128 * 1024;
    await new Promise((resolve) => target.socket.write(Buffer.alloc(sent), resolve));
    await closed(target);
    await new Promise((resolve) => caller.socket.write('to nobody', resolve));
    caller.socket.pause();
    rig.table.remove('cut');
    await quiet();
    caller.socket.resume();
    await eventually(() => {
      // Where the last bytes and the reset come together, libuv reports an end. What is written then still meets the reset.
      if (caller.state() === 'ended') caller.socket.write('.');
      expect(caller.state()).toBe('reset');
    });
    expect(caller.received()).toHaveLength(sent);
  });

  it('delivers no more data of a node that lost power', async () => {
    const { caller, target } = await openPair();
    rig.apply('cut', CUT);
    caller.socket.write('never on its way');
    target.socket.write('still here');
    await keptBack('cut', 2);
    rig.proxy.losePower('a');
    caller.socket.destroy();
    rig.table.remove('cut');
    await eventually(() => expect(target.state()).not.toBe('open'));
    expect(textOf(target)).toBe('hello ');
  });

  it('loses data for a node that ended, and resets the sender once it is restored', async () => {
    const { caller, target } = await openPair();
    rig.apply('cut', CUT);
    await closed(target);
    caller.socket.write('to nobody');
    await keptBack('cut', 1);
    await quiet();
    expect(caller.state()).toBe('open');
    rig.table.remove('cut');
    await eventually(() => expect(caller.state()).toBe('reset'));
  });

  it('makes a sender wait at the buffer limit without losing data', async () => {
    const { caller, target } = await openPair();
    rig.applyBack('cut', CUT);
    const sent = Buffer.alloc(8 * MAX_PENDING_BYTES, 'x');
    caller.socket.end(sent);
    await eventually(() => expect(rig.proxy.statistics.stalls).toBe(1));
    await quiet();
    expect(caller.socket.writableLength).toBeGreaterThan(0);
    expect(target.received()).toHaveLength(6);
    rig.table.remove('cut');
    await eventually(() => expect(target.state()).toBe('ended'));
    expect(target.received()).toHaveLength(6 + sent.length);
  });
});

describe('one direction', () => {
  it.each<LinkRule>([{ kind: 'hold' }, { kind: 'delay', latencyMs: 60_000 }])('is affected alone by $kind', async (rule) => {
    const { caller, target } = await openPair();
    rig.apply('f1', rule);
    caller.socket.write('one');
    await keptBack('f1', 1);
    target.socket.write('two');
    await eventually(() => expect(textOf(caller)).toBe('two'));
    expect(textOf(target)).toBe('hello ');
  });

  it('that is held keeps all chunks and the end of the stream, beyond the limit for messages', async () => {
    const { caller, target } = await openPair();
    rig.apply('f1', { kind: 'hold' });
    const chunks = Math.max(MAX_HELD_MESSAGES, MAX_PENDING_MESSAGES) + 500;
    let text = '';
    for (let i = 0; i < chunks; i += 1) {
      text += `${i} `;
      caller.socket.write(`${i} `);
      // Each is a chunk of its own, until the proxy reads no more.
      while (rig.table.effect('f1').affected <= i && rig.proxy.statistics.stalls === 0)
        await new Promise((resolve) => setImmediate(resolve));
    }
    caller.socket.end();
    await quiet();
    expect(rig.proxy.statistics.stalls).toBe(1);
    expect([textOf(target), target.state()]).toEqual(['hello ', 'open']);
    rig.table.remove('f1');
    await eventually(() => expect(target.state()).toBe('ended'));
    expect(textOf(target)).toBe(`hello ${text}`);
    expect(rig.table.effect('f1').overflowed).toBeUndefined();
  });
});

describe('a dial over a cut link', () => {
  it("waits, counts as an effect of the cut, and reaches the target's new address after the heal", async () => {
    rig.applyBack('cut', CUT);
    const caller = rig.dial();
    await keptBack('cut', 1);
    // Down, and then at another address.
    rig.target = undefined;
    caller.socket.write('one');
    await quiet();
    expect([rig.taken.length, textOf(caller), caller.state()]).toEqual([0, '', 'open']);
    const moved = createServer((socket) => socket.on('data', (data) => socket.end(`moved ${data}`)));
    rig.target = await listen(moved);
    rig.table.remove('cut');
    await eventually(() => expect(textOf(caller)).toBe('moved one'));
    caller.socket.destroy();
    await new Promise((resolve) => moved.close(resolve));
  });

  it('is refused after the heal if the target is down then', async () => {
    rig.apply('cut', CUT);
    const caller = rig.dial();
    await keptBack('cut', 1);
    rig.target = undefined;
    rig.table.remove('cut');
    await eventually(() => expect(caller.state()).toBe('reset'));
    expect(rig.proxy.statistics).toMatchObject({ refusedConnections: 1, lastRefusal: 'it is down' });
  });

  it('sends nothing if its dialler gave up, and everything if the dialler only ended its side', async () => {
    rig.apply('cut', CUT);
    const gone = rig.dial();
    const patient = rig.dial();
    await keptBack('cut', 2);
    await new Promise((resolve) => gone.socket.write('from nobody', resolve));
    gone.socket.destroy();
    patient.socket.end('request');
    await eventually(() => expect(rig.proxy.statistics.openConnections).toBe(1));
    rig.table.remove('cut');
    await eventually(() => expect(rig.taken.map(textOf)).toEqual(['request']));
    rig.taken[0]?.socket.end('answer');
    await eventually(() => expect(textOf(patient)).toBe('answer'));
  });
});

it('HTTP/1 stalls if the whole link is cut, and otherwise loses only the selected messages', async () => {
  await rig.close();
  rig = await openRig(http1);
  const caller = rig.dial();
  const request = (path: string): string => `GET ${path} HTTP/1.1\r\n\r\n`;
  caller.socket.write(request('/1'));
  await eventually(() => expect(textOf(rig.taken[0])).toBe(request('/1')));
  rig.applyBack('cut', CUT);
  caller.socket.write(request('/2'));
  await keptBack('cut', 1);
  await quiet();
  expect(textOf(rig.taken[0])).toBe(request('/1'));
  rig.table.remove('cut');
  await eventually(() => expect(textOf(rig.taken[0])).toBe(request('/1') + request('/2')));
  rig.apply('lost', { kind: 'drop', match: { type: 'request' } });
  caller.socket.write(request('/3'));
  await keptBack('lost', 1);
  rig.table.remove('lost');
  await quiet();
  expect(textOf(rig.taken[0])).toBe(request('/1') + request('/2'));
});

it('overlapping faults lose no byte and keep the order', async () => {
  const rules: readonly LinkRule[] = [
    CUT,
    CUT,
    { kind: 'hold' },
    { kind: 'delay', latencyMs: 3, jitterMs: 3 },
    { kind: 'throttle', bytesPerSecond: 5000 },
    { kind: 'drop', probability: 0.5 },
  ];
  const step = fc.oneof(
    fc.record({ act: fc.constant('say' as const), back: fc.boolean(), text: fc.string({ minLength: 1, maxLength: 20 }) }),
    fc.record({ act: fc.constant('begin' as const), back: fc.boolean(), rule: fc.constantFrom(...rules) }),
    fc.record({ act: fc.constant('end' as const) }),
    fc.record({ act: fc.constant('pause' as const), ms: fc.integer({ min: 0, max: 5 }) }),
  );
  let faults = 0;
  await fc.assert(
    fc.asyncProperty(fc.array(step, { maxLength: 30 }), async (steps) => {
      const caller = rig.dial();
      const active: string[] = [];
      const sent = { there: '', back: '' };
      await eventually(() => expect(rig.taken.at(-1)?.state()).toBe('open'));
      const target = rig.taken.at(-1);
      for (const one of steps) {
        if (one.act === 'say') {
          (one.back ? target : caller)?.socket.write(one.text);
          sent[one.back ? 'back' : 'there'] += one.text;
        } else if (one.act === 'begin') {
          faults += 1;
          active.push(`f${faults}`);
          (one.back ? rig.applyBack : rig.apply)(`f${faults}`, one.rule);
        } else if (one.act === 'end') rig.table.remove(active.shift() ?? '');
        else await new Promise((resolve) => setTimeout(resolve, one.ms));
      }
      caller.socket.end();
      for (const fault of active) rig.table.remove(fault);
      await eventually(() => expect(target?.state()).toBe('ended'));
      target?.socket.end();
      await eventually(() => expect(caller.state()).toBe('closed'));
      expect([textOf(target), textOf(caller)]).toEqual([sent.there, sent.back]);
    }),
    { numRuns: 60 },
  );
});

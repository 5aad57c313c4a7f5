import { constants } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { defaultSimulation, drawInteger } from '../../../core/index.ts';
import type { EventLoop } from '../event-loop.ts';
import { Journal } from '../journal.ts';
import type { Boot } from './boot.ts';
import { FileSystem } from './file-system.ts';
import { SystemCalls } from './system-calls.ts';

const { O_CREAT, O_RDWR, O_TRUNC, O_APPEND } = constants;

function open(seed: number, fileSystem?: 'ext4' | 'posix') {
  const loop = { nowUs: 0 };
  const world = { seed, plan: defaultSimulation, loop: loop as EventLoop, journal: new Journal() };
  const files = new FileSystem(world, 'n1', '/faultline/data', fileSystem);
  const calls = new SystemCalls({ disk: files, cwd: '/faultline/data', wallMs: () => 0 } as unknown as Boot);
  const sync = (path: string) => {
    const fd = calls.open(path, 0, 0);
    calls.sync(fd, calls.mark(fd));
  };
  const write = (path: string, text: string, flags = O_TRUNC, at?: number) =>
    calls.write(calls.open(path, O_CREAT | O_RDWR | flags, 0o666), Buffer.from(text), at);
  const state = () => calls.list('.').map(([name]) => `${name}=${Buffer.from(files.read(name))}`);
  return { loop, files, calls, sync, write, state: () => state().join(' ').replaceAll('\0', '0') };
}

/** The states of the data folder that a power cut leaves after these steps. */
function afterPowerCut(steps: (disk: ReturnType<typeof open>) => void, fileSystem?: 'ext4' | 'posix'): string[] {
  const states = new Set<string>();
  for (let seed = 1; seed <= 400; seed += 1) {
    const disk = open(seed, fileSystem);
    disk.write('a', 'old');
    disk.sync('a');
    disk.sync('.');
    steps(disk);
    disk.files.cutPower();
    states.add(disk.state());
  }
  return [...states].sort();
}

describe('a power cut of a file system', () => {
  it('may leave an overwritten file old, empty, torn, new, or with zeros', () => {
    expect(afterPowerCut(({ write }) => write('a', 'XY'))).toEqual(['a=', 'a=00', 'a=X', 'a=X0', 'a=XY', 'a=old']);
    expect(afterPowerCut(({ write }) => write('a', 'XY', 0, 1))).toEqual(['a=oXY', 'a=oXd', 'a=old']);
  });

  it('may empty a file that was renamed without an fsync', () => {
    const states = afterPowerCut(({ write, calls, sync }) => {
      write('b', 'N');
      calls.rename('b', 'a');
      sync('.');
    });
    expect(states).toEqual(['a=', 'a=0', 'a=N']);
  });

  it('may undo a rename until its directory is synced', () => {
    const replace = ({ write, calls, sync }: ReturnType<typeof open>) => {
      write('b', 'N');
      sync('b');
      calls.rename('b', 'a');
    };
    expect(afterPowerCut(replace)).toEqual(['a=N', 'a=old b=N']);
    expect(afterPowerCut((disk) => [replace(disk), disk.sync('.')])).toEqual(['a=N']);
  });

  it('keeps names after 5 s, and bytes after 30 s', () => {
    const aged = (ms: number) =>
      afterPowerCut(({ write, loop }) => {
        write('b', 'N');
        loop.nowUs += ms * 1000;
      });
    const named = ['a=old b=', 'a=old b=0', 'a=old b=N'];
    expect([4999, 5000, 30_000].map(aged)).toEqual([['a=old', ...named], named, ['a=old b=N']]);
  });

  it("keeps what ext4 keeps with fileSystem: 'ext4'", () => {
    const replace = ({ write, calls, sync }: ReturnType<typeof open>) => {
      write('b', 'N');
      calls.rename('b', 'c');
      write('d', 'D');
      calls.rename('d', 'c');
      write('a', '+', O_APPEND);
      sync('a');
    };
    expect(afterPowerCut(replace, 'ext4')).toEqual(['a=old+ c=0', 'a=old+ c=D']);
    expect(afterPowerCut(replace)).toContain('a=old+');
  });

  it("makes only the names of the synced directory durable with fileSystem: 'posix'", () => {
    const steps = ({ write, calls, sync }: ReturnType<typeof open>) => {
      calls.mkdir('d', 0o777);
      sync('.');
      write('b', '');
      write('d/c', '');
      sync('d');
    };
    expect([afterPowerCut(steps), afterPowerCut(steps, 'posix')]).toEqual([['a=old b= d='], ['a=old b= d=', 'a=old d=']]);
  });

  it('makes only its own page durable by a write with O_DSYNC', () => {
    const states = afterPowerCut(({ write, calls, sync }) => {
      write('a', '.'.repeat(4097));
      sync('a');
      write('a', 'P', 0, 4096);
      const fd = calls.open('a', O_RDWR | constants.O_DSYNC, 0);
      calls.write(fd, Buffer.from('S'), 0);
      calls.sync(fd, calls.markOfWrite(fd));
    });
    expect(states.map((state) => state.replaceAll('.', ''))).toEqual(['a=S', 'a=SP']);
  });

  it('undoes changes of names only from the latest one back', () => {
    expect(afterPowerCut(({ write, calls }) => [write('b', ''), calls.unlink('a')])).toEqual(['a=old', 'a=old b=', 'b=']);
  });

  it('loses what a failed or skipped fsync should have saved, even after another fsync', () => {
    const states = afterPowerCut(({ files, write, sync }) => {
      files.apply('f1', { kind: 'fail', error: 'EIO' });
      write('a', 'N', O_APPEND);
      expect(() => sync('a')).toThrow(expect.objectContaining({ code: 'EIO' }));
      sync('a');
    });
    expect(states).toEqual(['a=old', 'a=old0', 'a=oldN']);
    const skipped = afterPowerCut(({ files, write, sync }) => [files.apply('f1', { kind: 'skip' }), write('b', ''), sync('b')]);
    expect(skipped).toEqual(['a=old', 'a=old b=']);
  });

  it('leaves a length and bytes that the file had since its last fsync, after any writes and truncations', () => {
    for (let seed = 1; seed <= 100; seed += 1) {
      const { files, calls, sync, write, state } = open(seed);
      const fd = calls.open('a', O_CREAT | O_RDWR, 0o666);
      sync('a');
      let possible = [state()];
      for (let step = 0; step < 12; step += 1) {
        const what = drawInteger(0, 5, seed, step);
        const at = drawInteger(0, 8, seed, step, 'at');
        if (what === 0) sync('a');
        else if (what === 1) calls.truncate(fd, at);
        else write('a', step.toString(16), 0, at);
        possible = [...(what === 0 ? [] : possible), state()];
      }
      files.cutPower();
      const kept = state();
      expect(possible.map(({ length }) => length)).toContain(kept.length);
      // A truncation that is kept leaves zeros, also in an older page.
      for (const [at, byte] of [...kept].entries()) expect(possible.map((each) => each[at] ?? '0')).toContain(byte);
    }
  });
});

describe('faults of a disk reach a file system', () => {
  it('fails writes while the disk is full', () => {
    const { files, write, state } = open(1);
    files.apply('f1', { kind: 'fail', error: 'ENOSPC' });
    expect(() => write('a', 'x')).toThrow(expect.objectContaining({ code: 'ENOSPC' }));
    files.apply('f1', undefined);
    write('a', 'y');
    expect([state(), files.tally('f1').calls, files.hasFailed]).toEqual(['a=y', 1, true]);
  });

  it('writes as far as a file has blocks while the disk is full', () => {
    const { files, calls, write } = open(1);
    write('a', 'x'.repeat(4000));
    files.apply('f1', { kind: 'fail', error: 'ENOSPC' });
    expect([write('a', 'y', 0, 5), write('a', 'z'.repeat(100), O_APPEND)]).toEqual([1, 96]);
    for (const call of [() => write('a', 'z', O_APPEND), () => calls.mkdir('b', 0o777)])
      expect(call).toThrow(expect.objectContaining({ code: 'ENOSPC' }));
    calls.unlink('a');
    expect(write('b', 'x')).toBe(1);
  });

  it.each(['rot', 'truncate', 'misdirect'] as const)('damages a file that has a name: %s', (kind) => {
    const { files, calls, write, sync, state } = open(1);
    for (const name of ['gone', 'log']) {
      for (const text of 'abcd') write(name, text, O_APPEND);
      sync(name);
    }
    calls.rename('log', 'kept');
    calls.unlink('gone');
    files.apply('f1', { kind });
    write('kept', 'e', O_APPEND);
    expect(files.tally('f1').damaged).toEqual([{ file: 'kept', offset: expect.any(Number) }]);
    expect(state()).not.toBe('kept=abcde');
  });
});

import { describe, expect, it } from 'vitest';
import { defaultSimulation } from '../../core/index.ts';
import { createToy, drive, type Toy, type ToyAction } from './test-support/toy.ts';

/** Writes so many synced pieces of ten bytes to `file` of n1, and then goes on. */
function fill(toy: Toy, pieces: number, next: () => void): void {
  const write = (piece: number): void => {
    if (piece === pieces) return next();
    toy.run('n1', (env) => {
      env.disk.append('file', Buffer.from(`piece ${piece % 10} /`.padEnd(10)), [], () => env.disk.sync('file', () => undefined));
    });
    toy.cluster.clock.timer(20, () => write(piece + 1));
  };
  write(0);
}

function read(toy: Toy, then: (text: string) => void): void {
  toy.run('n1', (env) => env.disk.read('file', (_error, bytes) => then(Buffer.from(bytes ?? []).toString())));
}

describe('a simulated disk', () => {
  it('flips one bit of older durable bytes, never of a write that a crash could have torn', () => {
    const places = new Set<number>();
    for (let seed = 1; seed <= 30; seed += 1) {
      const toy = createToy({ seed });
      let before = '';
      let after = '';
      drive(toy, (finish) =>
        fill(toy, 6, () =>
          read(toy, (text) => {
            before = text;
            toy.cluster.disks.setRule('n1', 'f1', { kind: 'rot' }, () =>
              read(toy, (rotten) => {
                after = rotten;
                finish();
              }),
            );
          }),
        ),
      );
      const changed = [...before].flatMap((char, index) => (after[index] === char ? [] : [index]));
      expect(changed).toHaveLength(1);
      expect(changed[0]).toBeLessThan(before.length - 20);
      expect(toy.cluster.disks.effect('f1').damaged).toEqual([{ node: 'n1', file: 'file', offset: changed[0] }]);
      places.add(changed[0] ?? -1);
    }
    expect(places.size).toBeGreaterThan(10);
  });

  it('reports whether a power cut has torn a write', () => {
    const seen = new Set<boolean>();
    for (let seed = 1; seed <= 60; seed += 1) {
      const toy = createToy({ seed, simulation: { disk: { ...defaultSimulation.disk, tornProbability: 1 } } });
      const lost: { torn?: boolean }[] = [];
      const left: string[] = [];
      drive(toy, (finish) => {
        toy.run('n1', (env) => {
          for (let piece = 0; piece < 4; piece += 1) env.disk.append('file', Buffer.alloc(10, 'x'), [], () => undefined);
        });
        toy.cluster.clock.timer(50, () =>
          toy.cluster.disks.powerCut(['n1'], (_error, losses) => {
            lost.push(losses?.['n1'] ?? {});
            toy.cluster.start('n1', { args: [], config: {} }, () =>
              read(toy, (text) => {
                left.push(text);
                finish();
              }),
            );
          }),
        );
      });
      expect(lost[0]?.torn, `seed ${seed}`).toBe((left[0] ?? '').length % 10 !== 0);
      seen.add(lost[0]?.torn === true);
    }
    expect([...seen].sort()).toEqual([false, true]);
  });

  it('damages nothing if too little was written', () => {
    const toy = createToy();
    drive(toy, (finish) => fill(toy, 2, () => toy.cluster.disks.setRule('n1', 'f1', { kind: 'rot' }, finish)));
    expect(toy.cluster.disks.effect('f1').damaged).toEqual([]);
  });

  it('puts a misdirected write on older bytes, and zeros in its place', () => {
    const toy = createToy();
    let text = '';
    drive(toy, (finish) =>
      fill(toy, 5, () =>
        toy.cluster.disks.setRule('n1', 'f1', { kind: 'misdirect' }, () =>
          fill(toy, 2, () =>
            read(toy, (found) => {
              text = found;
              finish();
            }),
          ),
        ),
      ),
    );
    expect(text).toHaveLength(70);
    const [{ offset = -1 } = {}] = toy.cluster.disks.effect('f1').damaged;
    expect(text.slice(offset, offset + 10)).toBe('piece 0 / ');
    expect(offset).toBeLessThanOrEqual(20);
    expect(text.slice(50, 60)).toBe('\0'.repeat(10));
    expect(text.slice(60)).toBe('piece 1 / ');
  });

  it('fails one fsync, after which the node ends and unsynced data may be lost', () => {
    const left = new Set<string>();
    for (let seed = 1; seed <= 100; seed += 1) {
      const toy = createToy({ seed });
      drive(toy, (finish) =>
        fill(toy, 2, () =>
          toy.cluster.disks.setRule('n1', 'f1', { kind: 'fail', error: 'EIO' }, () => {
            toy.run('n1', (env, say) => env.disk.append('file', Buffer.from('more'), [], () => env.disk.sync('file', () => say('synced'))));
            toy.cluster.clock.timer(100, () =>
              toy.cluster.start('n1', { args: [], config: {} }, () =>
                read(toy, (text) => {
                  left.add(text);
                  finish();
                }),
              ),
            );
          }),
        ),
      );
      expect(toy.deaths).toEqual(['n1: exit code 70 after a failed disk call']);
      expect(toy.log.join()).not.toContain('synced');
      expect(toy.cluster.disks.effect('f1').calls).toBe(1);
    }
    expect(left).toContain('piece 0 / piece 1 / ');
    expect(left).toContain('piece 0 / piece 1 / more');
  });

  it('refuses every write and replacement while it is full, and keeps what it has', () => {
    const toy = createToy();
    const write =
      (text: string): ToyAction =>
      (env, say) =>
        env.disk.append('file', Buffer.from(text), [], (error) => say(error?.message ?? 'written'));
    let text = '';
    drive(toy, (finish) =>
      fill(toy, 1, () =>
        toy.cluster.disks.setRule('n1', 'f1', { kind: 'fail', error: 'ENOSPC' }, () => {
          toy.run('n1', write('lost'));
          toy.run('n1', write('lost'));
          toy.cluster.clock.timer(100, () =>
            toy.cluster.disks.setRule('n1', 'f1', undefined, () => {
              toy.run('n1', write('kept'));
              toy.cluster.clock.timer(100, () =>
                read(toy, (found) => {
                  text = found;
                  finish();
                }),
              );
            }),
          );
        }),
      ),
    );
    const full = 'ENOSPC: no space left on device, write';
    expect(toy.log.map((line) => line.split(' ').slice(2).join(' '))).toEqual(expect.arrayContaining([full, full, 'written']));
    expect(text).toBe('piece 0 / kept');
    expect(toy.cluster.disks.effect('f1').calls).toBe(2);
  });

  it('delays each call while a rule for a slow disk is active', () => {
    const took = (latencyMs: number) => {
      const toy = createToy();
      drive(toy, (finish) => {
        const write = () =>
          toy.run('n1', (env, say) => {
            const since = env.now();
            env.disk.append('file', Buffer.from('x'), [], () => env.disk.sync('file', () => say(String(env.now() - since))));
          });
        if (latencyMs === 0) write();
        else toy.cluster.disks.setRule('n1', 'f1', { kind: 'slow', latencyMs }, write);
        toy.cluster.clock.timer(5000, finish);
      });
      return { ms: Number(toy.log[0]?.split(' ')[2]), delayed: toy.cluster.disks.effect('f1').calls };
    };
    const quick = took(0);
    const slow = took(1000);
    expect(quick.delayed).toBe(0);
    expect(slow.delayed).toBe(2);
    expect(slow.ms).toBeGreaterThan(quick.ms + 100);
  });

  it('makes its node lost if it is wiped, or damaged so that the node refuses to start', () => {
    const toy = createToy({
      onStart: (env, ready) =>
        env.disk.read('file', (_error, bytes) => {
          const text = Buffer.from(bytes ?? []).toString();
          ready(/^(piece \d \/ )*$/.test(text) ? undefined : new Error('the file is damaged'));
        }),
    });
    const errors: string[] = [];
    const start = (node: string, next: () => void) =>
      toy.cluster.start(node, { args: [], config: {} }, (error) => {
        errors.push(`${node} ${(error as { code?: string } | undefined)?.code ?? 'started'}`);
        next();
      });
    drive(toy, (finish) =>
      fill(toy, 6, () =>
        toy.cluster.processes.kill('n1', () =>
          start('n1', () => {
            expect(toy.cluster.lost('n1')).toBeUndefined();
            toy.cluster.processes.kill('n1', () =>
              toy.cluster.disks.setRule('n1', 'f1', { kind: 'rot' }, () =>
                start('n1', () => toy.cluster.processes.kill('n2', () => toy.cluster.disks.wipe('n2', () => start('n2', finish)))),
              ),
            );
          }),
        ),
      ),
    );
    expect(errors).toEqual(['n1 started', 'n1 node-lost', 'n2 node-lost']);
    expect(toy.cluster.lost('n1')).toContain('damaged');
    expect(toy.cluster.lost('n2')).toContain('gone');
    expect(toy.deaths).toEqual([]);
  });
});

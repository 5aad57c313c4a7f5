import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseSockets } from './sockets.ts';

const listening = 'tcp6 00000000000000000000000000000000:094C 00000000000000000000000000000000:0000 0A 0 11';
const mapped = 'tcp6 0000000000000000FFFF00000200000A:094C 0000000000000000FFFF00000300000A:9C40 01 999 12';
const owners = (...lines: string[]) => parseSockets([listening, mapped, ...lines]).map(({ isOwn }) => isOwn);

describe('the sockets of a host', () => {
  it('have IPv4 addresses where an IPv6 socket carries IPv4', () => {
    expect(parseSockets([listening, mapped, 'udp6 000000FD000000000000000001000000:0035 00000000:0000 07 0 13'])).toMatchObject([
      { protocol: 'tcp', local: { host: '::', port: 2380 }, remote: undefined },
      { protocol: 'tcp', local: { host: '10.0.0.2', port: 2380 }, remote: { host: '10.0.0.3', port: 40_000 } },
      { protocol: 'udp', local: { host: 'fd00::1', port: 53 }, remote: undefined },
    ]);
  });

  it("belong to the node by its open files, or by its user if those can't be seen", () => {
    expect(owners()).toEqual([undefined, undefined]);
    expect(owners('Uid:\t999\t999\t999\t999', 'socket:[11')).toEqual([true, false]);
    expect(owners('Uid:\t999\t999\t999\t999')).toEqual([false, true]);
  });

  it('have the addresses that the kernel has printed, among any other lines', () => {
    const hex = (value: number, digits: number): string => value.toString(16).toUpperCase().padStart(digits, '0');
    const property = fc.property(fc.ipV4(), fc.integer({ min: 1, max: 65_535 }), fc.array(fc.string()), (host, port, others) => {
      const bytes = host.split('.').map((byte) => hex(Number(byte), 2));
      const endpoint = `${bytes.reverse().join('')}:${hex(port, 4)}`;
      expect(parseSockets([...others, `tcp ${endpoint} ${endpoint} 01 0 1`])).toMatchObject([
        { local: { host, port }, remote: { host, port } },
      ]);
    });
    fc.assert(property, { seed: 1 });
  });
});

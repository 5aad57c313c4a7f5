import { describe, expect, it } from 'vitest';
import type { Socket } from './host/index.ts';
import { type HostView, MemberTraffic } from './member-traffic.ts';

const GATEWAY = '10.0.0.9';

function address(text: string) {
  const [host = '', port] = text.split(':');
  return { host, port: Number(port) };
}

function tcp(local: string, remote?: string, isOwn = true): Socket {
  return { protocol: 'tcp', local: address(local), remote: remote === undefined ? undefined : address(remote), isOwn };
}

/** The node nK has the address 10.0.0.K, and listens for clients on 2379 and for members on 2380. */
function view(number: number, sockets: Socket[], published: string[] = []): HostView {
  const listening = [tcp('0.0.0.0:2379'), tcp('0.0.0.0:2380')];
  const addresses = [`10.0.0.${number}`];
  return { node: `n${number}`, clientPort: 2379, addresses, published: published.map(address), sockets: [...listening, ...sockets] };
}

function learn(...views: HostView[]): MemberTraffic {
  const traffic = new MemberTraffic();
  traffic.learn(views);
  return traffic;
}

describe('the traffic of members', () => {
  it('has the ports that they dial, and not those of a monitor beside them', () => {
    const traffic = learn(view(1, [tcp('10.0.0.1:40000', '10.0.0.2:2380'), tcp('10.0.0.1:40001', '10.0.0.2:9100', false)]), view(2, []));
    expect(traffic.counted).toEqual({ tcpPorts: [2380], udpPorts: [], anyConnection: false });
    expect(traffic.endpointsOf('n2')).toEqual([]);
  });

  it('is any connection between the hosts if no node dials at all', () => {
    expect(learn(view(1, []), view(2, [])).counted).toEqual({ tcpPorts: [2379, 2380], udpPorts: [], anyConnection: true });
  });

  it('goes to a port that the engine publishes', () => {
    const traffic = learn(view(1, [tcp('10.0.0.1:40000', `${GATEWAY}:23802`)]), view(2, [], [`${GATEWAY}:23802`]));
    expect(traffic.endpointsOf('n2')).toEqual([address(`${GATEWAY}:23802`)]);
    expect(traffic.unknownDial).toBeUndefined();
  });

  it('is followed through a translation by its source port', () => {
    const traffic = learn(view(1, [tcp('10.0.0.1:40000', `${GATEWAY}:23802`)]), view(2, [tcp('10.0.0.2:2380', `${GATEWAY}:40000`)]));
    expect(traffic.endpointsOf('n2')).toEqual([address(`${GATEWAY}:23802`)]);
  });

  it("does not lead to another service because a client's connection has the same source port", () => {
    const traffic = learn(view(1, [tcp('10.0.0.1:40000', '192.0.2.1:443')]), view(2, [tcp('10.0.0.2:2379', `${GATEWAY}:40000`)]));
    expect(traffic.endpointsOf('n2')).toEqual([]);
  });

  it('has no packet that counts if it passes a proxy', () => {
    const traffic = learn(view(1, [tcp('10.0.0.1:40000', `${GATEWAY}:23802`)]), view(2, [tcp('10.0.0.2:2380', `${GATEWAY}:50000`)]));
    expect(traffic.counted).toEqual({ tcpPorts: [], udpPorts: [], anyConnection: false });
    expect(traffic.unknownDial).toBe(`n1 dials ${GATEWAY}:23802, which is no address of a node`);
  });

  it('bypasses the one node that is dialled through a proxy', () => {
    const dials = [tcp('10.0.0.1:40000', '10.0.0.2:2380'), tcp('10.0.0.1:40001', `${GATEWAY}:23803`)];
    const traffic = learn(view(1, dials), view(2, []), view(3, [tcp('10.0.0.3:2380', `${GATEWAY}:50000`)]));
    expect(['n1', 'n2', 'n3'].map((node) => traffic.isBypassed(node))).toEqual([false, false, true]);
  });
});

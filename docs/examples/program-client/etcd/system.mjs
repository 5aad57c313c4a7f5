import { defineSystem, majority, programClient } from 'faultline/system';

export default defineSystem({
  name: 'etcd-go',
  config: { serializableReads: false },
  launch({ node, addresses, ports, dataFolder }) {
    const clientUrl = `http://127.0.0.1:${ports.client}`;
    const members = Object.entries(addresses).map(([name, address]) => `${name}=http://${address}`);
    const args = [
      ...['--name', node, '--data-dir', `${dataFolder}/etcd`, '--initial-cluster', members.join(',')],
      ...['--listen-peer-urls', `http://127.0.0.1:${ports.peer}`, '--initial-advertise-peer-urls', `http://${addresses[node]}`],
      ...['--listen-client-urls', clientUrl, '--advertise-client-urls', clientUrl],
    ];
    return { file: 'etcd', args, listens: { client: ports.client, peer: ports.peer } };
  },
  ready: '/version',
  status: { method: 'POST', path: '/v3/maintenance/status', body: {} },
  readStatus: ({ header, leader, raftTerm }) => ({ leads: leader === header.member_id, epoch: Number(raftTerm) }),
  converged: (statuses) => new Set([...statuses.values()].map(({ header, leader }) => `${leader} ${header.revision}`)).size === 1,
  whoServes: majority,
  durable: true,
  timing: () => ({ roundMs: 100, failoverMs: [1000, 2000] }),
  operations: ['read', 'write', 'cas'],
  client: programClient({ command: './client' }),
});

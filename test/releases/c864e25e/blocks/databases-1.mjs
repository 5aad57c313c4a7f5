// @ts-check
import { defineSystem, sqlDatabase } from 'faultline/system';
import pg from 'pg';

export default defineSystem({
  name: 'mydb',
  maxNodes: 1,
  user: 'nobody',
  stopSignal: 'SIGINT',
  setUp: ({ node, dataFolder }, cluster) => cluster.run(node, { file: 'initdb', args: ['-U', 'postgres', '--no-sync', `${dataFolder}/db`] }),
  launch: ({ ports, dataFolder }) => ({
    file: 'postgres',
    args: ['-D', `${dataFolder}/db`, '-p', `${ports.client}`, '-k', '', '-c', 'deadlock_timeout=20ms'],
    listens: { client: ports.client, peer: ports.client },
  }),
  ...sqlDatabase({
    dialect: 'postgresql',
    async open({ host, port }) {
      const client = new pg.Client({ host, port, user: 'postgres' });
      client.on('error', () => {});
      await client.connect();
      return client;
    },
    query: async (client, statement, parameters) => (await client.query(statement, parameters)).rows,
    close: (client) => client.connection.stream.destroy(),
    errors: { '40001': 'rolled-back', '40P01': 'rolled-back', '25006': 'not-leader' },
  }),
});

// @ts-check
import { defineSystem, programClient } from 'faultline/system';

export default defineSystem({
  name: 'redis-py',
  maxNodes: 1,
  durable: true,
  launch: ({ ports, dataFolder }) => ({
    file: 'redis-server',
    args: ['--bind', '127.0.0.1', '--port', `${ports.client}`, '--dir', dataFolder, '--appendonly', 'yes', '--appendfsync', 'always'],
    listens: { client: ports.client, peer: ports.client },
  }),
  status: { file: 'redis-cli', args: ['-e', '-h', '{host}', '-p', '{client}', 'dbsize'] },
  operations: ['read', 'write', 'cas'],
  client: programClient({ command: 'python3 client.py' }),
});

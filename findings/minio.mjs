// MinIO with one drive on each of four nodes, and an object for each key. It needs the program minio and the package aws4fetch.
import { setTimeout } from 'node:timers/promises';
import { AwsClient } from 'aws4fetch';
import { asyncClient, defineSystem, error, ok } from 'faultline/system';

const s3 = new AwsClient({ accessKeyId: 'minioadmin', secretAccessKey: 'minioadmin', service: 's3', region: 'us-east-1', retries: 0 });

export default defineSystem({
  name: 'minio',
  ports: { client: 9000, peer: 9000 },
  launch: ({ node, hosts, dataFolder }) => ({
    file: 'minio',
    args: ['server', ...Object.keys(hosts).map((other) => `http://${other}:9000${dataFolder.replace(`/${node}/`, `/${other}/`)}`)],
    // Without MINIO_CI_CD, it refuses a folder on the root file system.
    env: { MINIO_CI_CD: '1', MINIO_BROWSER: 'off', MINIO_UPDATE: 'off' },
  }),
  status: '/minio/health/live',
  readyTimeout: '90s',
  async bootstrap({ hosts, signal }) {
    while (!(await s3.fetch(`http://${hosts.n1}:9000/keys`, { method: 'PUT', signal })).ok) await setTimeout(200);
  },
  operations: ['read', 'write'],
  client: asyncClient({
    open: ({ host, port }) => `http://${host}:${port}/keys`,
    async attempt(bucket, { f, key, value }) {
      const response = await s3.fetch(`${bucket}/${key}`, f === 'write' ? { method: 'PUT', body: JSON.stringify(value) } : {});
      const text = await response.text();
      if (response.ok) return ok(f === 'read' ? JSON.parse(text) : value);
      return f === 'read' && text.includes('<Code>NoSuchKey</Code>') ? ok(null) : error('internal');
    },
    close() {},
  }),
});

/** For the actions and queries of an application. */
import type { Driver } from '../../../src/core/index.ts';

export const url = 'postgres://postgres@{address}/app';

export const driver: Driver = {
  language: 'sql',
  // The tables of Faultline's own workloads are in another database.
  create: { url: 'postgres://postgres@{address}/postgres', statement: 'create database app' },
  async open(connectionString) {
    const { default: library } = await import('pg');
    const client = new library.Client({ connectionString, ssl: false });
    // Each statement reports its own error.
    client.on('error', () => {});
    await client.connect();
    return {
      async query(words, values = []) {
        const result = await client.query(words.map((word, i) => (i === 0 ? word : `$${i}${word}`)).join(''), [...values]);
        return [result].flat().at(-1)?.rows;
      },
      begin: (isolation) => [isolation === undefined ? 'begin' : `begin isolation level ${isolation}`],
      isPrimary: async () => (await client.query('select pg_is_in_recovery() as standby')).rows[0].standby === false,
      // A standby, a serialization failure, a deadlock, or a violated constraint.
      meaningOf: (error) =>
        Object(error).code === '25006' ? 'not-leader' : /^(?:40001|40P01|23\w{3})$/.test(Object(error).code) ? 'rolled-back' : undefined,
      close: () => void client.connection.stream.destroy(),
    };
  },
};

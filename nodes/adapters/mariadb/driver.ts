/** For the actions and queries of an application. */
import type { System } from '../../../src/core/index.ts';

export const asService: Required<Pick<System, 'url' | 'driver'>> = {
  url: 'mysql://root@{address}/faultline',
  driver: {
    language: 'sql',
    async open(uri) {
      const { default: library } = await import('mysql2/promise');
      // A schema has several statements. Values never become part of their text.
      const connection = await library.createConnection({ uri, multipleStatements: true, supportBigNumbers: true });
      // Each statement reports its own error.
      connection.on('error', () => {});
      return {
        query: async (words, values = []) =>
          (await (values.length === 0 ? connection.query(words.join('')) : connection.execute(words.join('?'), values as never)))[0],
        begin: (isolation) => [...(isolation === undefined ? [] : [`set transaction isolation level ${isolation}`]), 'start transaction'],
        isPrimary: async () => Object((await connection.query('select @@read_only as replica'))[0])[0].replica === 0,
        // A read-only server, a deadlock, or a violated constraint.
        meaningOf: (error) =>
          Object(error).errno === 1290 ? 'not-leader' : /^(?:40001|23000)$/.test(Object(error).sqlState) ? 'rolled-back' : undefined,
        close: () => connection.destroy(),
      };
    },
  },
};

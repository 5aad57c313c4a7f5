/**
 * Stores tickets through a pool cluster. The buggy version ignores `restoreNodeTimeout`, and
 * removes a failed node for good.
 */

import { promisify } from 'node:util';
import { serve } from '../../applications/shared/http.mjs';
import { load, logError } from '../shared/package.mjs';

const cluster = load('under-test').createPoolCluster({ restoreNodeTimeout: 500 });
cluster.add('primary', { uri: process.env.DB, connectTimeout: 2000 });
cluster.on('warn', logError);
const connect = promisify(cluster.getConnection.bind(cluster));

serve({
  'POST /tickets': async ([id]) => {
    const connection = await connect();
    try {
      await connection.promise().query({ sql: 'insert into tickets values (?)', timeout: 2000 }, [id]);
      connection.release();
    } catch (error) {
      connection.destroy();
      throw error;
    }
  },
});

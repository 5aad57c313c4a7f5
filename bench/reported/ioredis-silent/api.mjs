/**
 * Stores tickets. `commandTimeout` fails a command, but only `socketTimeout` replaces a dead
 * connection.
 */
import { serve } from '../../applications/shared/http.mjs';
import { load, logError } from '../shared/package.mjs';

const { Redis } = load('under-test');
const options = { connectTimeout: 1000, commandTimeout: 1000 };
if (process.env.VARIANT !== 'buggy') options.socketTimeout = 2000;
const store = new Redis(process.env.REDIS, options);
store.on('error', logError);

serve({ 'POST /tickets': ([id]) => store.sadd('tickets', id) });

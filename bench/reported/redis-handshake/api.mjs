/**
 * Stores tickets. The buggy version takes a connection for ready although it broke during the
 * handshake, and never replaces it.
 */
import { serve } from '../../applications/shared/http.mjs';
import { load, logError } from '../shared/package.mjs';

const client = load('under-test').createClient({
  url: process.env.REDIS,
  socket: { connectTimeout: 1000, reconnectStrategy: () => 100 },
});
client.on('error', logError);
await client.connect();

serve({ 'POST /tickets': ([id]) => client.sAdd('tickets', id) });

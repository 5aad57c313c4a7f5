/**
 * A gateway that returns the desk's receipt. The buggy version joins the bodies of two attempts.
 */
import { serve } from '../../applications/shared/http.mjs';
import { load } from '../shared/package.mjs';

const { Agent, RetryAgent } = load('under-test');
const agent = new Agent({ headersTimeout: 2000, bodyTimeout: 2000 });
const desk = new RetryAgent(agent, { maxRetries: 2, minTimeout: 50 });

serve({
  'POST /tickets': async ([id]) => {
    const reply = await desk.request({ origin: process.env.DESK, method: 'PUT', path: `/tickets/${id}` });
    const receipt = await reply.body.text();
    if (reply.statusCode !== 200) throw new Error(`status ${reply.statusCode}`);
    return { receipt };
  },
});

/**
 * Node says "socket hang up" after a FIN, and "read ECONNRESET" after an RST. The bug: the API takes the first for an idle connection that
 * the server had closed before the request, and repeats the charge without an idempotency key.
 */
import { call, serve } from '../shared/http.mjs';
import { hasBug } from '../shared/variant.mjs';

serve({
  'POST /checkouts': async ([id]) => {
    const charge = () => call('POST', `${process.env.PAYMENTS}/charges`, { id: Number(id), key: hasBug ? undefined : `checkout-${id}` });
    try {
      await charge();
    } catch (error) {
      if (error.message !== 'socket hang up') throw error;
      await charge();
    }
  },
});

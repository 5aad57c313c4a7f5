/** The bug: the shop credits a payment for each webhook, although the provider repeats a webhook whose reply was lost. */
import { call, serve } from '../shared/http.mjs';
import { openJournal } from '../shared/journal.mjs';
import { hasBug } from '../shared/variant.mjs';

const webhook = `http://${process.env.ADDRESS}/webhook`;
const journal = openJournal();
const credits = journal.stored;

serve({
  'GET /credits': () => credits,
  'POST /top-ups': ([id]) => call('POST', `${process.env.PROVIDER}/payments`, { id: Number(id), webhook }),
  'POST /webhook': (_, ids) => {
    const added = hasBug ? ids : ids.filter((id) => !credits.includes(id));
    credits.push(...added);
    return journal.append(added);
  },
});

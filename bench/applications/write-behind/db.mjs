/** The bug: to save fsyncs, the database acknowledges rows from memory, and writes them once a second. */
import { forever } from '../shared/forever.mjs';
import { serve } from '../shared/http.mjs';
import { openJournal } from '../shared/journal.mjs';
import { hasBug } from '../shared/variant.mjs';

const journal = openJournal();
const rows = journal.stored;
const unwritten = [];
const flush = () => journal.append(unwritten.splice(0));

serve({
  'GET /rows': () => rows,
  'POST /rows': async (_, row) => {
    rows.push(row);
    unwritten.push(row);
    if (!hasBug) await flush();
  },
});
process.on('SIGTERM', () => flush().finally(() => process.exit(0)));
await forever(1000, flush);

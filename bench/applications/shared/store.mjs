/** A correct, durable store of records by key. */
import { StatusError, serve } from './http.mjs';
import { openJournal } from './journal.mjs';

const journal = openJournal();
const records = new Map(journal.stored);

serve({
  'GET /records': () => [...records.values()],
  'GET /find': ([field, value]) => [...records.values()].filter((record) => String(record[field]) === value),
  'GET /repeated': ([field]) => repeated(field),
  // Overwrites the records of all keys in the body.
  'PUT /records': (_, body) => write(Object.entries(body)),
  // Creates a record, unless its key exists.
  'POST /records': ([key], record) => {
    if (records.has(key)) throw new StatusError(409);
    return write([[key, record]]);
  },
});

function write(entries) {
  for (const [key, record] of entries) records.set(key, record);
  return journal.append(entries);
}

/** The records that have the same value in this field as an earlier one. */
function repeated(field) {
  const seen = new Set();
  return [...records.values()].filter((record) => {
    const isRepeated = seen.has(record[field]);
    seen.add(record[field]);
    return isRepeated;
  });
}

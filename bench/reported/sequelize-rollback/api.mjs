/**
 * Books a debit and a credit in one transaction. The buggy version reuses a connection whose
 * rollback has timed out, so a later commit includes the lone debit.
 */
import { serve } from '../../applications/shared/http.mjs';
import { load, logError } from '../shared/package.mjs';

const { Sequelize } = load('under-test');
const driver = load('pg');

// Sequelize listens for errors only once a connection is set up, which is a separate bug.
function Client(config) {
  return new driver.Client(config).on('error', logError);
}

const sequelize = new Sequelize(process.env.DB, {
  dialectModule: { ...driver, Client },
  dialectOptions: { connectionTimeoutMillis: 2000, query_timeout: 2000 },
  pool: { acquire: 5000 },
  logging: false,
});

serve({ 'POST /transfers': ([id]) => sequelize.transaction((transaction) => book(id, transaction)) });

async function book(id, transaction) {
  for (const amount of [-10, 10]) {
    await sequelize.query('insert into entries values (?, ?)', { replacements: [id, amount], transaction });
  }
}

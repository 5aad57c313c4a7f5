declare const events: Parameters<typeof checkTransactions>[0];
import { checkTransactionFile, checkTransactions } from 'faultline/transactions';

const result = checkTransactions(events, { model: 'list-append', consistency: 'snapshot-isolation' });
checkTransactionFile('store/latest', { model: 'rw-register', minimize: true });

import { call, serve } from '../shared/http.mjs';

serve({ 'POST /comments': ([id]) => call('POST', `${process.env.DB}/rows`, { id: Number(id) }) });

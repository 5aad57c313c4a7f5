/** A module, because YAML has no `aliases`. It imports nothing, so that any build of Faultline can run it. */
const env = { HOST: '{host}', PORT: '{port}', DATA: '{data}' };

export default {
  name: 'repeated-webhook',
  services: {
    provider: { command: 'node provider.mjs', env },
    shop: {
      command: 'node shop.mjs',
      needs: ['provider'],
      // With a host name, the provider may dial the shop without needing it.
      aliases: ['shop'],
      ports: 8080,
      env: { ...env, ADDRESS: '{address}', PROVIDER: '{provider.url}' },
    },
  },
  actions: {
    'top-up': { service: 'shop', request: 'POST /top-ups/{id}' },
  },
  invariants: {
    'each webhook is delivered': { eventually: { service: 'provider', request: 'GET /undelivered' } },
    'each top-up is credited once': { once: 'top-up', query: { service: 'shop', request: 'GET /credits' } },
  },
};

import { defineSystem } from 'faultline/system';
export default defineSystem({
  name: 'list',
  services: { list: { command: 'node server.mjs', env: { PORT: '{port}', DATA: '{data}' } } },
  actions: { add: { service: 'list', request: 'POST /ids/{id}' } },
  invariants: { 'added once': { once: 'add', query: { service: 'list', request: 'GET /ids' } } },
  scenarios: [{
    name: 'checked-reboot',
    uses: ['kill'],
    *run(service, { underLoad, awaitWork, checkRecovery, sleep }) {
      yield* underLoad({ kind: 'kill', target: service.name }, 100);
      yield* awaitWork();
      yield* checkRecovery();
      yield* sleep(3000);
    },
  }],
});

/**
 * A protocol written for Faultline's `Env`: the same class runs as real processes and in the simulated world. It is a key-value store with
 * a fixed primary; the other nodes forward the requests of clients to it. The primary answers a request once the data is on disk, unless
 * the bug `early-answers` is planted.
 *
 *     npx faultline sim --system ./system.mjs --nemesis kill,power-cut,pause --seeds 1..200
 *     npx faultline sim --system ./system.mjs --nemesis kill,power-cut,pause --seeds 1..200 --bug early-answers
 */
import {
  createKeyValueClient,
  defineSystem,
  jsonRecords,
  KeyValueStore,
  parseRequest,
  ReplicatedMachine,
  WriteAheadLog,
  writeResponse,
} from 'faultline/system';

class StoreNode {
  /** Remembers the last write of each client, so that a repeated write is applied only once. */
  #machine = new ReplicatedMachine(new KeyValueStore());
  #appliedCount = 0;
  /** Numbers of the requests that were forwarded and have no response yet. */
  #forwarded = new Set();

  constructor(env, answersEarly) {
    this.env = env;
    this.answersEarly = answersEarly;
    this.primary = [env.node, ...env.peers].sort()[0] ?? env.node;
    this.log = new WriteAheadLog({ env, file: 'log', codec: jsonRecords, describe: () => [] });
  }

  start(ready) {
    this.log.recover((error, commands) => {
      for (const command of commands) this.#apply(command);
      ready(error);
    });
  }

  request(id, request) {
    if (this.env.node === this.primary) return this.#answer(request, (response) => this.env.reply(id, response));
    this.#forwarded.add(id);
    this.env.send(this.primary, { type: 'request', id, request });
  }

  message(from, { type, id, request, response }) {
    if (type === 'request') return this.#answer(request, (answer) => this.env.send(from, { type: 'response', id, response: answer }));
    if (this.#forwarded.delete(id)) this.env.reply(id, response);
  }

  /** A read may return data that is not on disk yet, so its response also waits until everything is durable. */
  #answer(request, done) {
    const call = parseRequest(request);
    if (call.kind === 'bad') return done(call.response);
    const response = call.kind === 'read' ? { status: 200, body: { value: this.#machine.read(call.key) } } : this.#write(call.command);
    if (this.answersEarly) return done(response);
    this.log.whenDurable(this.log.lastWrite, () => done(response));
  }

  #write(command) {
    this.log.write(command, undefined);
    return writeResponse(this.#apply(command), this.#appliedCount);
  }

  #apply(command) {
    this.#appliedCount += 1;
    return this.#machine.apply(command).result;
  }

  cancelled(id) {
    this.#forwarded.delete(id);
  }

  status() {
    return { primary: this.primary, applied: this.#appliedCount };
  }
}

export default defineSystem({
  name: 'one-writer',
  description: 'A key-value store with a fixed primary.',
  appliesOnce: true,
  protocol: { create: (env, { variant }) => new StoreNode(env, variant === 'early-answers') },
  client: createKeyValueClient,
  // Only the primary has data, so the nodes cannot differ.
  converged: () => true,
  variants: [{ name: 'early-answers', description: 'Writes are answered before they are on the disk.' }],
});

import { type Checker, isClientEvent, isJsonObject, type JsonObject } from '../../../src/core/index.ts';

/** Maelstrom's `:net` figures. The router's counts are in the history, with the phase `stop`. */
export const net: Checker = {
  name: 'net',
  description: 'Counts the messages of clients and servers, in all and for each operation.',
  about: {
    property: 'None: it measures. Replies, messages of services and lost messages count, and so do all operations, including reads.',
    broken: 'Never. A gate can limit its figures.',
    cannotSee: 'The size of messages.',
    from: "Maelstrom's network statistics.",
  },
  open() {
    let invocations = 0;
    let counted: JsonObject | undefined;
    return {
      history(event) {
        if (event.type === 'invoke') invocations += 1;
        if (isClientEvent(event) || event.f !== 'phase' || !isJsonObject(event.value)) return;
        if (isJsonObject(event.value['counts'])) counted = event.value['counts'];
      },
      finish() {
        if (counted === undefined) return { verdict: 'unknown', reason: 'the history has no counts of messages', findings: [] };
        const count = (name: string): number => Number(counted?.[name] ?? 0);
        const clients = { sent: count('clientsSent'), received: count('clientsReceived') };
        const servers = { sent: count('serversSent'), received: count('serversReceived') };
        const all = { sent: clients.sent + servers.sent, received: clients.received + servers.received };
        const counts = Object.fromEntries(
          Object.entries({ all, clients, servers }).flatMap(([name, { sent, received }]) => [
            [`${name}Sent`, sent],
            [`${name}Received`, received],
            [`${name}Messages`, sent],
          ]),
        );
        const figures = invocations === 0 ? {} : { messagesPerOp: all.sent / invocations, serverMessagesPerOp: servers.sent / invocations };
        return { verdict: 'valid', findings: [], counts, figures };
      },
    };
  },
};

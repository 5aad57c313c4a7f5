/** `node:diagnostics_channel`. Node keeps one list of channels for the real process, so each simulated one gets channels of other names. */
import diagnostics, { type Channel } from 'node:diagnostics_channel';
import { getOrInsert } from '../../../core/index.ts';
import type { RunningProcess } from './running-process.ts';
import { currentBoot } from './scheduler.ts';
import { sharedModule } from './shared-objects.ts';

type Name = string | symbol;
type Listener = (message: unknown, name: Name) => void;

const tracingEvents = ['start', 'end', 'asyncStart', 'asyncEnd', 'error'];
/** The channels on which Node's own modules publish. */
const ofNode = /^(tracing:)?(http|net)\./;

export function createChannels(boot: RunningProcess): object {
  const channels = new Map<Name, Channel>();
  const channel = (name: Name): Channel => {
    if (typeof name !== 'string' && typeof name !== 'symbol') return diagnostics.channel(name);
    return getOrInsert(channels, name, () => {
      const own = Object.assign(diagnostics.channel(Symbol(String(name))), { name });
      if (typeof name === 'string' && ofNode.test(name)) forward(boot, name, own);
      return own;
    });
  };
  return sharedModule('diagnostics_channel', {
    channel,
    hasSubscribers: (name: Name) => channels.get(name)?.hasSubscribers ?? false,
    subscribe: (name: Name, listener: Listener) => channel(name).subscribe(listener),
    unsubscribe: (name: Name, listener: Listener) => channel(name).unsubscribe(listener),
    tracingChannel: (name: string | object) =>
      diagnostics.tracingChannel(
        (typeof name === 'string'
          ? Object.fromEntries(tracingEvents.map((event) => [event, channel(`tracing:${name}:${event}`)]))
          : name) as never,
      ),
  });
}

function forward(boot: RunningProcess, name: string, own: Channel): void {
  const listener = (message: unknown): void => {
    if (currentBoot() === boot) own.publish(message);
  };
  diagnostics.subscribe(name, listener);
  boot.onEnd(() => diagnostics.unsubscribe(name, listener));
}

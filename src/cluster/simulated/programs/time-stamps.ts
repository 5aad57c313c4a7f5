/** `Event.timeStamp` and `File.lastModified`, which Node takes from the real clock when it creates the object. */
import type { Boot } from './boot.ts';

type Getter = readonly [owner: object, key: string, get: (boot: Boot, self: object, real: number) => number];

const loadedMs = Date.now();
const stamps = new WeakMap<object, number>();

/** An object that Node itself has created is stamped when the program first asks. */
export const stampGetters: readonly Getter[] = [
  [Event.prototype, 'timeStamp', (boot, event) => stampOf(event, () => boot.uptimeMs())],
  [
    File.prototype,
    'lastModified',
    (boot, file, real) => (real < loadedMs || real > Date.now() ? real : stampOf(file, () => boot.wallMs())),
  ],
];

/** For a class of events or files, one that stamps its objects at once. Other values stay as they are. */
export function stamping(value: unknown): unknown {
  const { prototype } = Object(value);
  const [, key] = stampGetters.find(([owner]) => owner === prototype || Object.prototype.isPrototypeOf.call(owner, prototype)) ?? [];
  if (key === undefined) return value;
  return new Proxy(value as new () => object, {
    construct(target, args, newTarget) {
      const made = Reflect.construct(target, args, newTarget);
      Reflect.get(made, key);
      return made;
    },
  });
}

function stampOf(object: object, now: () => number): number {
  if (!stamps.has(object)) stamps.set(object, now());
  return stamps.get(object) as number;
}

import { Redis } from 'ioredis';

/** A client that reconnects for ever. By default it sends no command twice, and fails at once while it has no connection. */
export function connectRedis(options = {}) {
  const redis = new Redis(process.env.REDIS, {
    connectTimeout: 1000,
    commandTimeout: 2000,
    socketTimeout: 5000,
    retryStrategy: () => 50,
    maxRetriesPerRequest: 0,
    autoResendUnfulfilledCommands: false,
    enableOfflineQueue: false,
    ...options,
  });
  redis.on('error', (error) => console.log(`redis: ${error.message}`));
  return redis;
}

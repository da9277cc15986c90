// As sentinel_clients.py, for Node.js: ioredis|ioredis-defaults|node-redis [AUTHORITY PASSWORD].
'use strict';
const fs = require('fs');
const readline = require('readline');
const { setTimeout: pause } = require('timers/promises');

const [library, authority, password] = process.argv.slice(2);
const tls = authority && { ca: fs.readFileSync(authority) };
const searchesAgain = () => {};

function ioredis(sentinels) {
  const Redis = require('ioredis');
  const timeouts = { connectTimeout: 500, socketTimeout: 1000, sentinelCommandTimeout: 500 };
  const redis = new Redis({
    name: 'quintet',
    sentinels,
    ...(library === 'ioredis' && { ...timeouts, autoResendUnfulfilledCommands: false }),
    ...(tls && { password, sentinelPassword: password, tls, sentinelTLS: tls, enableTLSForSentinelMode: true }),
  });
  redis.on('error', searchesAgain);
  return {
    write: () => redis.set('k', 'v').then(() => redis.stream.remotePort),
    close: () => redis.disconnect(),
  };
}

function nodeRedis(sentinelRootNodes) {
  const options = (timeout) => ({
    password,
    pingInterval: timeout / 3,
    socket: { connectTimeout: timeout, socketTimeout: timeout, ...(tls && { tls: true, ...tls }) },
  });
  const redis = require('redis').createSentinel({
    name: 'quintet', sentinelRootNodes, sentinelClientOptions: options(300), nodeClientOptions: options(3000),
    maxCommandRediscovers: 0,
  });
  redis.on('error', searchesAgain);
  return {
    async write() {
      if (!redis.isOpen) await redis.connect();
      await redis.set('k', 'v');
      return redis.getMasterNode().port;
    },
    close: () => redis.destroy(),
  };
}

async function write(client) {
  for (;;) {
    try {
      const port = await client.write();
      if (port) return port;
    } catch {
      await pause(10);
    }
  }
}

async function main() {
  let client;
  for await (const line of readline.createInterface({ input: process.stdin })) {
    if (line) {
      await client?.close();
      const sentinels = line.split(',').map((port) => ({ host: '127.0.0.1', port: Number(port) }));
      client = library === 'node-redis' ? nodeRedis(sentinels) : ioredis(sentinels);
    }
    console.log(String(await write(client)));
  }
  process.exit(0);
}
main();

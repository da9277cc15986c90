// ioredis by Sentinel's discovery, for sentinel_test.py: PORT,PORT… AUTHORITY PASSWORD.
// For each line of input it writes until that succeeds, and prints the port that took the write.
// AUTHORITY is the file for TLS. If it is empty, all options have their defaults.
'use strict';
const fs = require('fs');
const readline = require('readline');
const Redis = require('ioredis');

const [ports, authority, password] = process.argv.slice(2);
const options = {
  name: 'quintet',
  sentinels: ports.split(',').map((port) => ({ host: '127.0.0.1', port: Number(port) })),
};
if (authority) { // as in docs/operations/failover.md
  const tls = { ca: fs.readFileSync(authority) };
  Object.assign(options, {
    password, sentinelPassword: password, tls, sentinelTLS: tls, enableTLSForSentinelMode: true,
    connectTimeout: 500, socketTimeout: 2000, sentinelCommandTimeout: 500,
  });
}
const redis = new Redis(options);
redis.on('error', () => {}); // it searches again

function write() {
  redis.set('k', 'v').then(() => console.log(redis.stream.remotePort), () => setTimeout(write, 50));
}
readline.createInterface({ input: process.stdin }).on('line', write).on('close', () => process.exit(0));

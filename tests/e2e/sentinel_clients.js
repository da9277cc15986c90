// ioredis by Sentinel's discovery, for sentinel_clients.py: PORT,PORT… CERTIFICATE PASSWORD.
// For each line of input it writes until that succeeds, and prints the port that took the write.
// CERTIFICATE is a path without .pem and .key. If it is empty, all options have their defaults.
'use strict';
const fs = require('fs');
const readline = require('readline');
const Redis = require('ioredis');

const [ports, certificate, password] = process.argv.slice(2);
const options = {
  name: 'quintet',
  sentinels: ports.split(',').map((port) => ({ host: '127.0.0.1', port: Number(port) })),
};
if (certificate) {
  const cert = fs.readFileSync(`${certificate}.pem`);
  const tls = { ca: cert, cert, key: fs.readFileSync(`${certificate}.key`) };
  Object.assign(options, {
    password, sentinelPassword: password, tls, sentinelTLS: tls, enableTLSForSentinelMode: true,
  });
}
const redis = new Redis(options);
redis.on('error', () => {}); // it searches again

function write() {
  redis.set('k', 'v').then(() => console.log(redis.stream.remotePort), () => setTimeout(write, 50));
}
readline.createInterface({ input: process.stdin }).on('line', write).on('close', () => process.exit(0));

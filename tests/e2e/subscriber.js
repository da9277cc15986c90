// Subscribes to `news`, and prints each connection and message: subscriber.js ioredis|node-redis PORT
const { createClient } = require('redis');
const Redis = require('ioredis');

const [library, port] = process.argv.slice(2);
const url = `redis://127.0.0.1:${port}`;
const client = library === 'ioredis' ? new Redis(url) : createClient({ url });
client.on('error', (error) => console.log('error', error.message));
client.on('connect', () => console.log('connected'));
if (library === 'ioredis') {
  client.on('message', (channel, message) => console.log('got', message)).subscribe('news');
} else {
  client.connect().then(() => client.subscribe('news', (message) => console.log('got', message)));
}

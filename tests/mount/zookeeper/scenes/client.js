// client.js SERVERS - obeys the commands of clients.py with node-zookeeper-client.
const zookeeper = require('node-zookeeper-client');
const sessions = {};

require('readline').createInterface({input: process.stdin}).on('line', line => {
    const [index, command, argument] = line.split(' ');
    const answer = error => console.log(index, error ? 'failed' : 'ok');
    if (command === 'open') {
        sessions[index] = zookeeper.createClient(process.argv[2], {sessionTimeout: Number(argument)});
        for (const state of ['connected', 'disconnected', 'expired'])
            sessions[index].on(state, () => console.log(index, state));
        sessions[index].connect();
    } else if (command === 'watch') {
        sessions[index].exists(argument, event => console.log(index, 'event', event.path), answer);
    } else {
        sessions[index].create(argument, answer);
    }
});

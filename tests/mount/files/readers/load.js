// node load.js PATH: one of the readers of table.py.
const fs = require('fs/promises')

async function load() {
    for (;;)
        console.log(await fs.readFile(process.argv[2], 'latin1').catch(error => `!${error}`))
}

for (let i = 0; i < 4; i++)
    load()

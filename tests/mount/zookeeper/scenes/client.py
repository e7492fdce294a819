"""client.py SERVERS - obeys the commands of clients.py with kazoo."""
import os
import sys

from kazoo.client import KazooClient

STATES = {'CONNECTED': 'connected', 'SUSPENDED': 'disconnected', 'LOST': 'expired'}
sessions = {}


def obey(index, command, argument):
    def say(words):
        os.write(1, f'{index} {words}\n'.encode())

    def answer(result):
        say('ok' if result.successful() else 'failed')

    if command == 'open':
        sessions[index] = KazooClient(sys.argv[1], timeout=int(argument) / 1000)
        sessions[index].add_listener(lambda state: say(STATES[state]))
        sessions[index].start_async()
    elif command == 'watch':
        sessions[index].exists_async(argument, lambda event: say(f'event {event.path}')).rawlink(answer)
    else:
        sessions[index].create_async(argument).rawlink(answer)


for line in sys.stdin:
    obey(*line.split())

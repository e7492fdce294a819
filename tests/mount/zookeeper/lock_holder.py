"""lock_holder.py SERVERS TIMEOUT_MS - takes kazoo's lock, keeps it, and goes on reading.
It prints "holds" when it has the lock, and "doubts" when kazoo reports trouble, each with the time in microseconds."""
import os
import sys
import time

from kazoo.client import KazooClient


def say(word):
    os.write(1, b'%s %d\n' % (word, time.time_ns() // 1000))


client = KazooClient(sys.argv[1], timeout=int(sys.argv[2]) / 1000)
client.start(60)
client.add_listener(lambda state: say(b'doubts'))
client.Lock('/lock').acquire()
say(b'holds')
while True:  # kazoo looks at no clock while it has requests to send.
    client.exists_async('/lock')
    time.sleep(0.2)

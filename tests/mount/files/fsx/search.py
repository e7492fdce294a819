"""Plays random sequences of steps, and shrinks those that fail.

SEEDS="N ..." repeats those sequences, and WITHOUT="NAME ..." leaves kinds of steps out. SHRINK=N is the number of
failing sequences to shrink and print."""
import os
import random
import time
import zlib

from process import Failure, Process

SHRINK_S = 20
WITHOUT = os.environ.get('WITHOUT', '').split()


class Flags(int):
    """The flags of an open, which print by name."""

    def __repr__(self):
        names = [name for name in ('O_CREAT', 'O_EXCL', 'O_TRUNC', 'O_APPEND', 'O_SYNC', 'O_TMPFILE') if self & getattr(os, name)]
        return '|'.join([('O_RDONLY', 'O_WRONLY', 'O_RDWR')[self & os.O_ACCMODE]] + names)


def brief(value):
    """Formats a result, with a checksum in place of long content."""
    if isinstance(value, bytes):
        if len(value) <= 12:
            return f'<{value.hex()}>'
        return f'<{len(value)} bytes, {value.count(0)} zeros, {value[:4].hex()}.., crc {zlib.crc32(value):08x}>'
    if isinstance(value, dict):
        return '{' + ', '.join(f'{key}: {brief(item)}' for key, item in sorted(value.items())) + '}'
    if isinstance(value, (tuple, list)):
        return '(' + ', '.join(map(brief, value)) + ')'
    return value if isinstance(value, str) else repr(value)


def some_kinds(chance, weights, always):
    """Leaves a third of the kinds out of each sequence, so that the others meet more often."""
    return {kind: weight for kind, weight in weights.items() if kind not in WITHOUT and (kind in always or chance.random() < 0.67)}


def failure_of(play, steps):
    try:
        play(steps)
    except Failure as failure:
        return failure
    finally:
        Process.kill_all()
    return None


def shrink(play, steps, failure):
    """Removes ever shorter runs of steps, as long as the rest still fails."""
    deadline = time.monotonic() + SHRINK_S
    run = max(1, len(steps) // 2)
    while run:
        before = len(steps)
        for start in reversed(range(0, before, run)):
            rest = steps[:start] + steps[start + run:]
            if time.monotonic() < deadline and (again := failure_of(play, rest)):
                steps, failure = rest, again
        if run > 1 or len(steps) == before:
            run //= 2
    return failure


def search(count, generate, play):
    """generate(chance) returns steps, and play(steps) raises a Failure that lists them. Returns the exit status."""
    first = int(os.environ['PACT_SEED'])
    seeds = [int(seed) for seed in os.environ.get('SEEDS', '').split()] or range(first, first + count)
    print(f'{len(seeds)} seeds from {seeds[0]}', flush=True)
    failed = []
    for seed in seeds:
        steps = generate(random.Random(seed))
        if failure := failure_of(play, steps):
            failed.append(seed)
            if len(failed) <= int(os.environ.get('SHRINK', 3)):
                print(f'seed {seed} fails:\n{shrink(play, steps, failure)}', flush=True)
    if failed:
        print(f'{len(failed)} of {len(seeds)} sequences fail: SEEDS="{" ".join(map(str, failed[:20]))}"')
    return 1 if failed else 0

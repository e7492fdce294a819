"""Runs tests with mutants, and keeps the results.

Most mutants pass most tests, so a test runs with several mutants at once. If the group fails, the mutant that began to act
last is the suspect. A mutant counts as found only if it fails alone. One mutant can hide another in a group that passes, so the method may miss a find, but never invents one.
try_alone finds what the groups have missed.
"""
import array
import json
import os
import random
import resource
import signal
import sys
from collections import namedtuple

Test = namedtuple('Test', 'name command')

GROUP_LEAST, GROUP_MOST = 2, 32
MEMORY_BYTES = 4 << 30
BASELINE_LIMIT_S = 3600
SLOWDOWN_MOST = 4  # A test that takes so many times its usual time counts as endless.
SLACK_S = 0.2
BREADTH_LEAST = 0.9  # A group that keeps a test from more of its usual code may hide its own members.


class Results:
    """The file `results`: a line of JSON for each test without a mutant, and for each trial."""

    def __init__(self, path):
        self.baselines, self.passed, self.found_by = {}, set(), {}
        self.file = path.open('a+', buffering=1)
        self.file.seek(0)
        for line in self.file:
            self.take(json.loads(line))

    def take(self, line):
        if 'reached' in line:
            self.baselines[line['test']] = line
        elif 'found' in line:
            self.found_by[line['found']] = line
        else:
            self.passed.update((line['test'], name) for name in line['passed'])

    def add(self, **line):
        self.take(line)
        print(json.dumps(line), file=self.file)


class Trials:
    def __init__(self, names, flags_path, results):
        self.names, self.flags_path, self.results = names, flags_path, results
        self.numbers = {name: number for number, name in enumerate(names)}
        self.group_size = GROUP_LEAST

    def run(self, test, group, limit_s):
        """Returns the exit status or the negative number of the signal, the processor time, the group's mutants in the order in
        which they were reached, and the number of all that were reached. An empty group stands for all in that list."""
        flags = array.array('I', bytes(4 + 8 * len(self.names)))  # This is struct mutants of mutant.h.
        for name in group:
            flags[1 + 2 * self.numbers[name]] = 1
        self.flags_path.write_bytes(flags)
        variables = {'PACT_MUTANTS': str(self.flags_path), 'PACT_LIMIT_MS': str(int(1000 * limit_s)), 'CMOCKA_TEST_ABORT': '1'}
        silence = [(os.POSIX_SPAWN_OPEN, fd, os.devnull, os.O_WRONLY, 0) for fd in (1, 2)]
        pid = os.posix_spawn(test.command[0], test.command, variables, file_actions=silence)
        resource.prlimit(pid, resource.RLIMIT_AS, (MEMORY_BYTES, MEMORY_BYTES))
        _, status, usage = os.wait4(pid, 0)
        ranks = array.array('I', self.flags_path.read_bytes())[2::2]
        reached = sorted((name for name in group or self.names if ranks[self.numbers[name]]), key=lambda name: ranks[self.numbers[name]])
        return os.waitstatus_to_exitcode(status), usage.ru_utime + usage.ru_stime, reached, len(ranks) - ranks.count(0)

    def baseline(self, test):
        """Returns the test's time without a mutant, and the mutants that could change its course."""
        if test.name not in self.results.baselines:
            status, seconds, reached, _ = self.run(test, [], BASELINE_LIMIT_S)
            if status != 0:
                sys.exit(f'{test.name} fails without a mutant')
            self.results.add(test=test.name, seconds=seconds, reached=reached)
        return self.results.baselines[test.name]

    def try_group(self, test, group):
        """Returns whether the test passes with the whole group. A mutant that the others kept from acting stays untried."""
        status, _, reached, breadth = self.run(test, group, SLOWDOWN_MOST * self.baseline(test)['seconds'] + SLACK_S)
        is_endless = status == -signal.SIGPROF
        passes = status == 0 and (len(group) == 1 or breadth >= BREADTH_LEAST * len(self.baseline(test)['reached']))
        if passes:
            self.results.add(test=test.name, passed=reached or group)
        elif len(group) > 1:
            self.find_culprit(test, reached or group)
        elif is_endless and test.name.startswith('search.'):  # The search may only have more states.
            self.results.add(test=test.name, passed=group)
        else:
            self.results.add(test=test.name, found=group[0], is_endless=is_endless)
        return passes

    def find_culprit(self, test, suspects):
        """Tries the last suspect, and then the later half of the others. The rest waits for another group."""
        *others, last = suspects
        if self.try_group(test, [last]) and others and self.try_group(test, others[len(others) // 2:]) and len(others) > 1:
            self.try_group(test, others[:len(others) // 2])

    def untried(self, test, wanted):
        return [name for name in self.baseline(test)['reached']
                if name in wanted and name not in self.results.found_by and (test.name, name) not in self.results.passed]

    def try_alone(self, test, wanted):
        """Tries each mutant without any other, even if the mutant has passed this test in a group."""
        for name in self.baseline(test)['reached']:
            if name in wanted and name not in self.results.found_by:
                self.try_group(test, [name])

    def try_all(self, test, wanted):
        """The groups grow while they pass, so that about every second one fails."""
        chance = random.Random(test.name)
        while untried := self.untried(test, wanted):
            passes = self.try_group(test, chance.sample(untried, min(len(untried), round(self.group_size))))
            self.group_size = min(max(self.group_size * (1.4 if passes else 0.8), GROUP_LEAST), GROUP_MOST)

#!/usr/bin/python3
"""run.py [--keep] DIRECTORY: measures the tests of Zab by mutation.

The program removes each guard of replica/zab in turn (guards.py), and runs the tests and searches, the quickest first. Each
mutant must fail a test, or have a reason in harmless.txt. A mutant with a reason is spared the slow tests and searches.

DIRECTORY gets a copy of the sources, its build, and the file `results`. With --keep, an interrupted run goes on, and a new
test is tried only on the survivors. To try a changed test again, delete that test's lines from `results`.
"""
import json
import os
import pathlib
import re
import resource
import shutil
import signal
import subprocess
import sys
from collections import Counter

import guards

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
TESTS = r'^(scenario\.|unit\.test_zab_|search\.(?!planted|replay)|sim\.test_actions)'
QUICK_S = 2
MEMORY_BYTES = 4 << 30


def copy_sources(copy):
    """Copies the project, with all mutants built into Zab. Returns their names, in the order of their numbers."""
    for folder in ('.package', 'docs', 'examples', 'fs', 'proto', 'replica', 'tests'):
        shutil.rmtree(copy / folder, ignore_errors=True)
        shutil.copytree(ROOT / folder, copy / folder, symlinks=True)
    for file in ('CMakeLists.txt', 'CMakePresets.json', 'README.md', 'RELEASES.md'):
        shutil.copy2(ROOT / file, copy)
    names = []
    for source in sorted((ROOT / 'replica/zab').glob('*.c')):
        text = source.read_text()
        mutants = guards.mutants_of(source.name, text) if source.name != 'invariants.c' else []
        (copy / source.relative_to(ROOT)).write_text(guards.rewrite(text, mutants, len(names)))
        names += [mutant.name for mutant in mutants]
    return names


def build_tests(copy):
    """Returns the commands of the tests by their names, in three groups: tests, quick searches and slow searches."""
    subprocess.run(['cmake', '--preset', 'default', '-DPACT_WERROR=ON', '--log-level=ERROR'], cwd=copy, check=True)
    units = [source.stem for source in copy.glob('tests/unit/test_zab_*.c')]
    subprocess.run(['ninja', '--quiet', '-C', copy / 'build/default', 'run_scenarios', 'zab_search', 'sim_test_actions', *units],
                   check=True)
    listed = subprocess.check_output(['ctest', '--show-only=json-v1', '-LE', 'soak'], cwd=copy / 'build/default')
    groups = {}, {}, {}
    for test in json.loads(listed)['tests']:
        if re.match(TESTS, test['name']):
            labels = next(each['value'] for each in test['properties'] if each['name'] == 'LABELS')
            groups[0 if 'search' not in labels else 1 if 'default' in labels else 2][test['name']] = test['command']
    return groups


def run(command, variables, limit_s):
    """Returns the command's exit status, or the negative number of its signal, and its processor time."""
    silence = [(os.POSIX_SPAWN_OPEN, fd, os.devnull, os.O_WRONLY, 0) for fd in (1, 2)]
    pid = os.posix_spawn(command[0], command, variables, file_actions=silence)
    resource.prlimit(pid, resource.RLIMIT_AS, (MEMORY_BYTES, MEMORY_BYTES))
    resource.prlimit(pid, resource.RLIMIT_CPU, (limit_s, limit_s + 1))
    _, status, usage = os.wait4(pid, 0)
    return os.waitstatus_to_exitcode(status), usage.ru_utime + usage.ru_stime


class Results:
    """The file `results`: a line of JSON for each test without a mutant, and for each trial of a mutant."""

    def __init__(self, path):
        self.baselines, self.passed, self.found_by = {}, set(), {}
        self.file = path.open('a+', buffering=1)
        self.file.seek(0)
        for line in self.file:
            self.take(json.loads(line))

    def take(self, line):
        if 'reached' in line:
            self.baselines[line['test']] = line
        elif line['fails']:
            self.found_by[line['mutant']] = line['test']
        else:
            self.passed.add((line['test'], line['mutant']))

    def add(self, **line):
        self.take(line)
        print(json.dumps(line), file=self.file)


def measure(test, command, names, directory, results):
    """Runs a test without a mutant, for its time and for the mutants that could change its course."""
    flags = directory / 'reached'
    flags.write_bytes(bytes(len(names)))
    status, seconds = run(command, {'PACT_REACHED': str(flags)}, 3600)
    if status != 0:
        sys.exit(f'{test} fails without a mutant')
    results.add(test=test, seconds=seconds, reached=[name for name, flag in zip(names, flags.read_bytes()) if flag])


def try_mutants(test, command, names, harmless, results):
    baseline = results.baselines[test]
    for name in baseline['reached']:
        if name in results.found_by or (test, name) in results.passed or (name in harmless and baseline['seconds'] > QUICK_S):
            continue
        status, _ = run(command, {'PACT_MUTANT': str(names.index(name))}, int(3 * baseline['seconds']) + 1)
        # A test that does not end has found an endless loop, but a search may only have more states.
        is_unfinished = test.startswith('search.') and status == -signal.SIGXCPU
        results.add(test=test, mutant=name, fails=status != 0 and not is_unfinished)


def try_tests(commands, names, harmless, directory, results):
    for test, command in commands.items():
        if test not in results.baselines:
            measure(test, command, names, directory, results)
    for test in sorted(commands, key=lambda test: results.baselines[test]['seconds']):
        try_mutants(test, commands[test], names, harmless, results)


def read_harmless(names):
    """Returns the mutants that harmless.txt gives a reason for."""
    harmless = set()
    for line in (HERE / 'harmless.txt').read_text().splitlines():
        if line.startswith('    '):
            pattern = re.escape(line.strip()).replace('…', '.*')
            matching = {name for name in names if re.fullmatch(pattern, name)}
            if not matching:
                sys.exit(f'harmless.txt: there is no mutant {line.strip()}')
            harmless |= matching
    return harmless


def report(names, harmless, results):
    """Prints the counts. Returns whether each survivor has a reason."""
    survivors = [name for name in names if name not in results.found_by]
    unexplained = [name for name in survivors if name not in harmless]
    for name in unexplained:
        print(f'SURVIVES: {name}')
    kinds = Counter(results.found_by[name].split('.')[0] for name in names if name in results.found_by)
    print(f'{len(names)} mutants: {kinds.total()} fail a test ({", ".join(f"{count} {kind}" for kind, count in kinds.most_common())}), '
          f'{len(survivors) - len(unexplained)} are harmless, {len(unexplained)} need a test or a reason')
    return not unexplained


def main(arguments):
    if not arguments or arguments[:-1] not in ([], ['--keep']) or arguments[-1].startswith('-'):
        sys.exit(__doc__)
    directory = pathlib.Path(arguments[-1]).resolve()
    directory.mkdir(parents=True, exist_ok=True)
    if '--keep' not in arguments:
        (directory / 'results').unlink(missing_ok=True)
    names = copy_sources(directory / 'source')
    harmless = read_harmless(names)
    tests, quick_searches, slow_searches = build_tests(directory / 'source')
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    results = Results(directory / 'results')
    try_tests(tests, names, harmless, directory, results)
    try_tests(quick_searches, names, harmless, directory, results)
    if any(name not in results.found_by and name not in harmless for name in names):
        try_tests(slow_searches, names, harmless, directory, results)
    return 0 if report(names, harmless, results) else 1


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))

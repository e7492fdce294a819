#!/usr/bin/python3
"""Measures the tests of Zab and of the runtime around it by mutation.

The program builds the mistakes of mutate.py into the code that scope.txt names, and runs the tests of CI, the quickest
first. Each mutant must fail a test, or have a reason in harmless.txt. left.txt names the mutants that still lack both.
"""
import argparse
import json
import pathlib
import re
import resource
import shutil
import subprocess
import sys
from collections import Counter

import mutate
from trial import Results, Test, Trials

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
# The tests run in this order. A mutant with a reason gets only the quick stages.
QUICK_STAGES = [r'scenario\.', r'unit\.test_zab_']
SLOW_STAGES = [r'unit\.test_(session_table|recent_cut)$', r'search\..* default$',
               r'sim\.test_(actions|refusals|undecided|questions|runtime|unloadable|members|takeover|full_disk) ',
               r'sim\.ambushes#', r'sim\.test_(cases|disk_faults) ',
               r'sim\.(combined|stalled_and_full|stalls|desertion|seeds)#', r'search\..* long$']
TARGETS = ['run_scenarios', 'zab_search', 'sim', 'sim_test_actions', 'sim_test_runtime', 'sim_test_cases',
           'sim_test_members', 'sim_test_unloadable', 'sim_test_disk_faults', 'sim_test_questions', 'sim_test_takeover',
           'sim_test_full_disk', 'sim_test_refusals', 'sim_test_undecided', 'test_session_table', 'test_recent_cut']


def read_scope():
    """Yields each file that gets mutants, with a test for the names of its functions."""
    for line in (HERE / 'scope.txt').read_text().splitlines():
        if not line or line.startswith('#'):
            continue
        pattern, *words = line.split()
        is_only, listed = words[:1] == ['only'], set(words[1:])
        for path in sorted((ROOT / 'replica').glob(pattern)) or sys.exit(f'scope.txt: there is no file {pattern}'):
            source = mutate.Source(path.read_text())
            functions = {name for name, _, _ in source.functions()}
            if listed - functions:
                sys.exit(f'scope.txt: {pattern} has no function {min(listed - functions)}')
            yield path, source, listed if is_only else functions - listed


def copy_sources(copy):
    """Copies the project, with all mutants built in. Returns their names, in the order of their numbers."""
    for folder in ('.package', 'docs', 'examples', 'fs', 'proto', 'replica', 'tests'):
        shutil.rmtree(copy / folder, ignore_errors=True)
        shutil.copytree(ROOT / folder, copy / folder, symlinks=True)
    for file in ('CMakeLists.txt', 'CMakePresets.json', 'README.md', 'RELEASES.md'):
        shutil.copy2(ROOT / file, copy)
    names = []
    for path, source, functions in read_scope():
        file = path.name if path.parent.name == 'zab' else str(path.relative_to(ROOT / 'replica/runtime'))
        mutants = mutate.mutants_of(file, source, functions)
        (copy / path.relative_to(ROOT)).write_text(mutate.rewrite(source, mutants, len(names)))
        names += [mutant.name for mutant in mutants]
    return names


def split_test(name, command):
    """Yields the parts of a test that can run alone: the simulator's seeds, and the cases of its scripts."""
    if '--seeds' in command:
        at = command.index('--seeds') + 1
        first, count = map(int, command[at].split(':'))
        for seed in range(first, first + count):
            yield Test(f'{name}#{seed}', [*command[:at], f'{seed}:1', *command[at + 1:]])
    elif name.startswith('sim.test_'):
        text = (ROOT / 'tests/sim' / f'{name[4:]}.c').read_text()
        for case in re.findall(r'\b(?:cmocka_unit_test\w*|SCRIPT|CASE|STEP)\((\w+)', text[text.index('struct CMUnitTest'):]):
            if case != 'every_step_was_taken':  # That case sums up the others.
                yield Test(f'{name} {case}', [*command, case])
    else:
        yield Test(name, command)


def build_tests(copy):
    """Returns the tests of CI. The name of a search ends with its label."""
    subprocess.run(['cmake', '--preset', 'default', '-DPACT_WERROR=ON', '--log-level=ERROR'], cwd=copy, check=True)
    units = [source.stem for source in copy.glob('tests/unit/test_zab_*.c')]
    subprocess.run(['ninja', '--quiet', '-j2', '-C', copy / 'build/default', *TARGETS, *units], check=True)
    listed = subprocess.check_output(['ctest', '--show-only=json-v1', '-LE', 'soak', '-E', r'search\.(planted|replay)'],
                                     cwd=copy / 'build/default')
    tests = []
    for test in json.loads(listed)['tests']:
        labels = next(each['value'] for each in test['properties'] if each['name'] == 'LABELS')
        label = '' if 'search' not in labels else ' default' if 'default' in labels else ' long'
        tests += split_test(test['name'] + label, test['command']) if 'command' in test else []
    return tests


def read_list(file, names):
    """Returns the mutants that the indented lines of the file name."""
    listed = set()
    for line in (HERE / file).read_text().splitlines():
        if line.startswith('    '):
            pattern = re.compile(re.escape(line.strip()).replace('…', '.*'))
            listed.update(set(filter(pattern.fullmatch, names)) or sys.exit(f'{file}: there is no mutant {line.strip()}'))
    return listed


def tests_of_stage(stage, tests, trials):
    """Seeds take about the same time, and so run in their order."""
    tests = [test for test in tests if re.match(stage, test.name)]
    if '#' not in stage:
        tests.sort(key=lambda test: trials.baseline(test)['seconds'])
    return tests


def report(names, harmless, known, results):
    """Prints the counts. Returns whether each survivor is harmless, or known to be left."""
    left = [name for name in names if name not in results.found_by and name not in harmless]
    reached = {name for baseline in results.baselines.values() for name in baseline['reached']}
    new = [name for name in left if name not in known]
    for name in new:
        print(f'{"SURVIVES" if name in reached else "NOT REACHED"}: {name}')
    for part, is_runtime in (('Zab', False), ('the runtime', True)):
        own = {name for name in names if bool(re.match(r'\w+/|replica\.c', name)) == is_runtime}
        finds = [results.found_by[name] for name in own & results.found_by.keys()]
        kinds = Counter('without end' if find['is_endless'] else find['test'].split('.')[0] for find in finds)
        print(f'{len(own)} mutants of {part}: {len(finds)} found ({", ".join(f"{count} {kind}" for kind, count in kinds.most_common())}), '
              f'{len((own & harmless) - results.found_by.keys())} harmless, {len(own.intersection(left))} left')
    return not new


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('directory', type=pathlib.Path, help='gets a copy of the sources, its build, and the file `results`')
    parser.add_argument('--keep', action='store_true', help='go on with the results so far; to try a changed test again, '
                        "delete that test's lines from `results`")
    parser.add_argument('--mutants', default='', metavar='REGEX', help='try only the mutants whose names match')
    parser.add_argument('--tests', default='', metavar='REGEX', help='run only the tests whose names match')
    return parser.parse_args()


def main():
    arguments = parse_arguments()
    directory = arguments.directory.resolve()
    directory.mkdir(parents=True, exist_ok=True)
    if not arguments.keep:
        (directory / 'results').unlink(missing_ok=True)
    names = copy_sources(directory / 'source')
    harmless, known = read_list('harmless.txt', names), read_list('left.txt', names)
    chosen = [name for name in names if re.search(arguments.mutants, name)]
    tests = [test for test in build_tests(directory / 'source') if re.search(arguments.tests, test.name)]
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    trials = Trials(names, directory / 'flags', Results(directory / 'results'))
    for stages, attempt, wanted in ((QUICK_STAGES, trials.try_all, set(chosen)),
                                    (SLOW_STAGES, trials.try_all, set(chosen) - harmless),
                                    (QUICK_STAGES + SLOW_STAGES, trials.try_alone, set(chosen) - harmless - known)):
        for stage in stages:
            for test in tests_of_stage(stage, tests, trials):
                attempt(test, wanted)
    return 0 if report(chosen, harmless, known, trials.results) else 1


if __name__ == '__main__':
    sys.exit(main())

"""Reads the report that `ctest --output-junit` writes."""
from collections import namedtuple
from xml.etree import ElementTree

Test = namedtuple('Test', 'name outcome output')  # The outcome is 'passed', 'failed' or 'skipped'.


def outcome_of(case):
    """ctest reports a program that it cannot start as skipped, like a test that skips itself."""
    skipped = case.find('skipped')
    if skipped is not None:
        return 'skipped' if skipped.get('message', '').startswith('SKIP_') else 'failed'
    return 'passed' if case.get('status') == 'run' else 'failed'


def read(path):
    """Returns the tests of the report, in the report's order."""
    cases = ElementTree.parse(path).iter('testcase')
    return [Test(case.get('name'), outcome_of(case), case.findtext('system-out', '')) for case in cases]

"""run_cases.py WORK [local] - runs the directed cases on the mounts in WORK, or in the directory WORK/tmpfs.

Prints a line for each case: its title, a tab, and what went wrong, if anything did. CASES=REGEX chooses cases by title.
LACKS="FEATURE ..." names the features that the kernel does not have."""
import os
import re
import sys
import traceback

# Each of these modules adds its cases to CASES.
import cases_announcements
import cases_losses
import cases_pages
import cases_processes
import cases_readers
import cases_sharing
import cases_writers
from cases import CASES, Scene
from process import Failure, Process


def fault_of(function, variant, work, is_local):
    try:
        function(Scene(work, is_local), **variant)
    except Failure as failure:
        return str(failure)
    except OSError as error:
        place = [frame for frame in traceback.extract_tb(error.__traceback__) if frame.name == function.__name__][-1:]
        return f'{error} in {place[0].line if place else "the preparation"}'
    finally:
        Process.kill_all()
    return ''


def main(work, is_local=False):
    os.umask(0o022)
    for title, local, needs, function, variant in sorted(CASES, key=lambda case: case[0].split(':')[0]):
        if re.search(os.environ.get('CASES', ''), title) and (local or not is_local) and needs not in os.environ.get('LACKS', '').split():
            print(f'{title}\t{fault_of(function, variant, work, bool(is_local))}', flush=True)


main(*sys.argv[1:])

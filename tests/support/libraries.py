"""Reads the product's folders, and what each may use, from the pact_library and pact_program lines of CMakeLists.txt."""
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]


def usable_folders():
    """Returns, for each folder, the set of itself and all folders that its library links, directly or not."""
    by_name, usable = {}, {}
    for line in re.findall(r'^pact_(?:library|program)\((.*?)\)', (ROOT / 'CMakeLists.txt').read_text(), re.M | re.S):
        name, folder, *linked = line.split()
        ours = [each for each in linked if each.startswith('pact_')]
        later = [each for each in ours if each not in by_name]
        assert not later, f'{name} links {later[0]}, which must stand before it in CMakeLists.txt'
        assert folder not in usable, f'{folder} is in two libraries'
        by_name[name] = usable[folder] = {folder}.union(*(by_name[each] for each in ours))
    return usable


def folder_of(path):
    return path.rpartition('/')[0]


def product_sources():
    """Returns the text of each C file and header of the product, by its path."""
    return {str(path.relative_to(ROOT)): path.read_text()
            for top in ('proto', 'replica', 'fs') for path in (ROOT / top).rglob('*.[ch]')}

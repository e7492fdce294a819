#!/usr/bin/python3
"""Checks that each folder declares its own functions, and that the product uses each function that it defines.

The test first shows that it finds planted violations.
"""
import collections
import re
import sys

from libraries import folder_of, product_sources

FUNCTION = re.compile(r'^(?!static|typedef|extern)[a-z][^;(){}#\n]*?\b(\w+)\([^;{]*([;{])', re.M)


def violations(sources):
    code = {path: re.sub(r'/\*.*?\*/|"(?:[^"\\\n]|\\.)*"', '', text, flags=re.S) for path, text in sources.items()}
    heads = [(path, name, end) for path, text in code.items() for name, end in FUNCTION.findall(text)]
    defined = {(folder_of(path), name) for path, name, end in heads if end == '{'}
    uses = collections.Counter(re.findall(r'\w+', ' '.join(code.values())))
    uses.subtract(name for _, name, _ in heads)
    pasted = tuple(re.findall(r'\b(\w+_)##', ' '.join(code.values())))  # Macros make the names with these prefixes.
    for path, name, _ in heads:
        if not path.endswith('.h') or name.startswith('plant_'):
            continue  # The tests define the hooks of planted bugs.
        if (folder_of(path), name) not in defined:
            yield f'{path} declares {name}, which its folder does not define'
        if not uses[name] and not name.startswith(pasted):
            yield f'{path} declares {name}, which the product does not use'


SOUND = {'a/a.h': 'int f(void);', 'a/a.c': 'int f(void)\n{\n}', 'b/b.c': '    f();'}
assert not list(violations(SOUND))
assert len(list(violations(SOUND | {'b/b.h': 'int f(void);'}))) == 1, 'a foreign declaration was not found'
assert len(list(violations(SOUND | {'b/b.c': '/* f(); */'}))) == 1, 'an unused function was not found'
sys.exit('\n'.join(violations(product_sources())) or 0)

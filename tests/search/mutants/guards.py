"""Finds the guards of a C file, and rewrites the file so that each guard can be held at one value when the program starts.

A guard is the condition of an `if` or a `?:`, or an operand of `&&` or `||`. A condition gives two mutants, one always
true and one always false, so a test that finds both finds the negated condition too. An operand gives one mutant, in
which the operand is removed. Assertions and planted bugs are no guards.
"""
import re
from collections import Counter, namedtuple

Mutant = namedtuple('Mutant', 'name begin end value')  # The guard is text[begin:end].

TOKEN = re.compile(r'/\*.*?\*/|^#(?:\\\n|[^\n])*|"(?:\\.|[^"\\])*"|\w+|&&|\|\||->|<<|>>|[-+*/|&^<>=!]=|\S', re.S | re.M)
LOOSER_THAN_OR = {'?', ':', ',', ';', '=', '|=', '&=', '+=', '-=', 'return'}


def neighbour(words, at, step, ends):
    """Returns the index of the farthest token of the operand that stands beside words[at]."""
    inward, outward = ('([{', ')]}') if step > 0 else (')]}', '([{')
    depth = 0
    while True:
        word = words[at + step]
        if depth == 0 and (word in ends or word in outward):
            return at
        depth += (word in inward) - (word in outward)
        at += step


def guards_at(words, at):
    """Yields the first token, the last token and the value of each mutant that words[at] gives."""
    word = words[at]
    if word in ('if', '?'):
        first, last = ((at + 2, neighbour(words, at + 1, 1, ())) if word == 'if' else
                       (neighbour(words, at, -1, LOOSER_THAN_OR), at - 1))
        yield first, last, False
        yield first, last, True
    elif word in ('&&', '||'):
        ends = LOOSER_THAN_OR | {'||', word}
        yield neighbour(words, at, -1, ends), at - 1, word == '&&'
        yield at + 1, neighbour(words, at, 1, ends), word == '&&'


def mutants_of(file, text):
    """Returns the mutants in the order of the text. A name has no line number, so that it outlasts other changes."""
    tokens = [token for token in TOKEN.finditer(text) if not token[0].startswith(('/*', '#'))]
    words = [token[0] for token in tokens]
    found, function, depth, asserted_until = {}, None, 0, -1
    for at, word in enumerate(words):
        if depth == 0 and word == '(':
            function = words[at - 1]
        depth += (word in '({') - (word in ')}')
        if word == 'assert':
            asserted_until = neighbour(words, at + 1, 1, ())
        if at > asserted_until:
            found.update((guard, function) for guard in guards_at(words, at))
    mutants, uses = [], Counter()
    for (first, last, value), function in sorted(found.items()):
        begin, end = tokens[first].start(), tokens[last].end()
        guard = ' '.join(text[begin:end].split())
        if re.fullmatch(r'!?ZAB_HAS_BUG|!?ZAB_BUG\(\w+\)( && .*)?|.* && ZAB_BUG\(\w+\)', guard) or is_planted(text, begin):
            continue
        name = f'{file} {function}: {guard} -> {str(value).lower()}'
        uses[name] += 1
        mutants.append(Mutant(name if uses[name] == 1 else f'{name} #{uses[name]}', begin, end, value))
    return mutants


def is_planted(text, offset):
    """Returns whether the offset is in a condition that only a planted bug can make true."""
    return re.search(r'if \(ZAB_BUG\(\w+\) &&', text[text.rfind('\n', 0, offset):offset]) is not None


def rewrite(text, mutants, first_number):
    """Returns the text with a call of `guard` around each guard. The mutants get consecutive numbers."""
    insertions = []
    for number, mutant in enumerate(mutants, first_number):
        insertions.append((mutant.begin, -mutant.end, f'guard({number}, {int(mutant.value)}, '))
        insertions.append((mutant.end, -len(text) - 1, ')'))
    for offset, _, inserted in sorted(insertions, reverse=True):
        text = text[:offset] + inserted + text[offset:]
    return '#include "tests/search/mutants/guard.h"\n' + text

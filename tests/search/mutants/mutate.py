"""Finds the mutants of a C file, and rewrites the file so that each mutant can be chosen when the program starts.

These are the mistakes, with the endings of their names:

  -> true, -> false  The condition of an `if` or a `?:` is held at one value, or an operand of `&&` or `||` is removed.
  -> dropped         A statement, or a field of an initializer, is left out.
  -> NEIGHBOUR       A value, a function or a list is mistaken for a similar one. The two tables below have the pairs.
  -> first           A loop ends after its first round, or a subscript is 0.

Assertions, planted bugs, messages and the freeing of memory have no mutants.
"""
import re
from collections import Counter, namedtuple

# Each edit puts `before` and `after` around the tokens from `first` to `last`. In both, @ stands for the mutant's number.
Edit = namedtuple('Edit', 'first last before after')
Mutant = namedtuple('Mutant', 'name edits')

TOKEN = re.compile(r'''/\*.*?\*/|^#(?:\\\n|[^\n])*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])'|\w+|&&|\|\||->|<<|>>|\+\+|--|[-+*/|&^<>=!]=|\S''',
                   re.S | re.M)
ASSIGNMENTS = {'=', '|=', '&=', '+=', '-=', '++', '--'}
LOOSER_THAN_OR = {'?', ':', ',', ';', '=', '|=', '&=', '+=', '-=', 'return'}
LOOP = re.compile(r'for|while|FOR_\w*PEERS|DL_FOREACH\w*')
UNMUTATED_CALL = re.compile(r'assert|report\w*|snprintf|error_say|\w*free|priority_\w+|crash_report_\w+|histogram_add|slow_note|'
                            r'audit_\w+|arena_reset|disk_wait_\w+')
NO_EXPRESSION = re.compile(r'(return|break|continue|const|struct|enum|static)\b|\( void \)|\w+ (\* )?\w+ [=;,\[]')

STORE, STATE, ZAB = '(replica->store)', '(replica->state)', '(replica->ensemble.zab)'
SIMILAR_VALUES = [
    (r'((?:\w+(?:->|\.))+)accepted', r'\1current'),
    (r'((?:\w+(?:->|\.))+)current', r'\1accepted'),
    *((re.escape(value), neighbour) for value, neighbour in (
        ('zab->term', 'zab->epochs.current'),
        ('zab->committed', 'zab->commit'),
        ('zab->commit', 'zab->durable'),
        ('zab->commit', 'zab->committed'),
        ('zab->durable', 'history_last(&zab->history)'),
        ('history_last(&zab->history)', 'zab->durable'),
        ('zab_shown(zab)', 'zab->commit'),
        ('zab->next_zxid', 'zab->now_zxid'),
        ('zab->now_zxid', 'zab->next_zxid'),
        ('peer->durable', 'peer->target'),
        ('peer->target', 'peer->last'),
        ('message->first', 'message->last'),
        ('message->last', 'message->first'),
        ('SYNCED', 'SYNCING'),
        ('ACCEPTED', 'INVITED'),
        ('store_durable_zxid' + STORE, 'store_last_zxid' + STORE),
        ('store_last_zxid' + STORE, 'store_durable_zxid' + STORE),
        ('store_base_zxid' + STORE, 'store_snapshot_zxid' + STORE),
        ('state_zxid' + STATE, 'store_last_zxid' + STORE),
        ('zab_shown' + ZAB, 'zab_committed' + ZAB),
        ('zab_committed' + ZAB, 'zab_shown' + ZAB),
        ('zab_committed' + ZAB, 'zab_last' + ZAB),
        ('zab_last' + ZAB, 'zab_durable' + ZAB),
        ('zab_durable' + ZAB, 'zab_last' + ZAB),
        ('pipeline_applied(replica)', 'state_zxid' + STATE),
        ('replica_leads(replica)', 'replica->serving'),
        ('member->greeted', 'member->up'),
        ('peer.synchronised', 'peer.following'),
        ('history->changed', 'history->before_zxid'),
        ('history->before_zxid', 'history->changed'))),
]
SIMILAR_NAMES = [
    ('quorum_reached', 'quorum_in_force'),
    ('quorum_in_force', 'quorum_reached'),
    ('&zab->now', '&zab->next'),
    ('&zab->next', '&zab->now'),
    ('number_min', 'number_max'),
    ('number_max', 'number_min'),
    ('pipeline_sync', 'pipeline_sync_soon'),
    ('log_sync_all', 'log_sync_turn'),
]


class Source:
    """The tokens of a C file, without its comments and directives."""

    def __init__(self, text):
        self.text = text
        self.tokens = [token for token in TOKEN.finditer(text) if not token[0].startswith(('/*', '#'))]
        self.words = [token[0] for token in self.tokens]
        self.begins = {token.start(): at for at, token in enumerate(self.tokens)}
        self.ends = {token.end(): at for at, token in enumerate(self.tokens)}

    def quote(self, first, last):
        return ' '.join(self.text[self.tokens[first].start():self.tokens[last].end()].split())

    def operand(self, at, step, ends):
        """Returns the index of the farthest token of the operand that stands beside words[at]."""
        inward, outward = (set('([{'), set(')]}')) if step > 0 else (set(')]}'), set('([{'))
        depth = 0
        while True:
            word = self.words[at + step]
            if depth == 0 and (word in ends or word in outward):
                return at
            depth += (word in inward) - (word in outward)
            at += step

    def closing(self, at):
        """Returns the index of the bracket that closes words[at]."""
        return self.operand(at, 1, ()) + 1

    def functions(self):
        """Yields the name of each function, and the indexes of the two braces around its body."""
        at, name = 0, None
        while at < len(self.words):
            if self.words[at] == '(':
                name = self.words[at - 1]
            elif self.words[at] == '{' and self.words[at - 1] == ')':
                yield name, at, self.closing(at)
            at = self.closing(at) + 1 if self.words[at] in ('(', '{') else at + 1


def statement_mutants(source, at):
    """Yields the mutants of the statement that begins at this token, and returns the index of its last token."""
    words = source.words
    if words[at] == '{':
        while words[at + 1] != '}':
            at = yield from statement_mutants(source, at + 1)
        return at + 1
    if words[at] in ('case', 'default'):
        return words.index(':', at)
    if words[at] == 'do':
        return words.index(';', (yield from statement_mutants(source, at + 1)) + 1)
    if words[at] in ('if', 'switch') or LOOP.fullmatch(words[at]):
        head = source.closing(at + 1)
        last = yield from statement_mutants(source, head + 1)
        if LOOP.fullmatch(words[at]) and source.quote(at, head) != 'for (;;)':
            yield Mutant(f'{source.quote(at, head)} -> first',
                         [Edit(at, last, '{ long rounds_@ = 0; ', ' }'),
                          Edit(head + 1, last, '{ if (rounds_@++ > 0 && mutant_acts(@)) break; ', ' }')])
        has_else = words[at] == 'if' and words[last + 1] == 'else'
        return (yield from statement_mutants(source, last + 2)) if has_else else last
    last = source.operand(at - 1, 1, {';'}) + 1
    if not NO_EXPRESSION.match(' '.join(words[at:last + 1])) and not UNMUTATED_CALL.fullmatch(words[at]):
        yield Mutant(f'{source.quote(at, last - 1)} -> dropped', [Edit(at, last, '{ if (!mutant_acts(@)) ', ' }')])
    return last


def guard_mutant(source, first, last, value):
    return Mutant(f'{source.quote(first, last)} -> {value}', [Edit(first, last, f'mutant_guard(@, {value}, ', ')')])


def token_mutants(source, at):
    """Yields the mutants of the guard, the field or the subscript that this token marks."""
    words, word = source.words, source.words[at]
    if word in ('if', '?'):
        first, last = (at + 2, source.closing(at + 1) - 1) if word == 'if' else (source.operand(at, -1, LOOSER_THAN_OR), at - 1)
        yield guard_mutant(source, first, last, 'false')
        yield guard_mutant(source, first, last, 'true')
    elif word in ('&&', '||'):
        ends, value = LOOSER_THAN_OR | {'||', word}, 'true' if word == '&&' else 'false'
        yield guard_mutant(source, source.operand(at, -1, ends), at - 1, value)
        yield guard_mutant(source, at + 1, source.operand(at, 1, ends), value)
    elif word == '.' and words[at - 1] in ('{', ',') and words[at + 2] == '=' and words[at + 3] != '{':
        last = source.operand(at + 2, 1, {','})
        yield Mutant(f'{source.quote(at, last)} -> dropped', [Edit(at + 3, last, 'MUTANT_FIELD(@, ', ')')])
    elif word == '[' and words[at + 2] == ']' and re.fullmatch('[a-z_]+', words[at + 1]):
        yield Mutant(f'{source.quote(at - 1, at + 2)} -> first', [Edit(at + 1, at + 1, 'mutant_value(@, 0, ', ')')])


def neighbour_mutants(source, opening, closing):
    """Yields a mutant for each use of a value or a name that has a neighbour."""
    rules = [(pattern, neighbour, 'mutant_value(@, {}, ') for pattern, neighbour in SIMILAR_VALUES]
    rules += [(re.escape(name), neighbour, '(mutant_acts(@) ? {} : ') for name, neighbour in SIMILAR_NAMES]
    for pattern, neighbour, before in rules:
        for use in re.compile(pattern).finditer(source.text, source.tokens[opening].end(), source.tokens[closing].start()):
            first, last = source.begins.get(use.start()), source.ends.get(use.end())
            if first is None or last is None or source.words[first - 1] in ('.', '->', '&', 'case'):
                continue
            if source.words[last + 1] not in ASSIGNMENTS | {'.', '->'}:
                yield Mutant(f'{use[0]} -> {use.expand(neighbour)}', [Edit(first, last, before.format(use.expand(neighbour)), ')')])


def unmutated_tokens(source):
    """Returns the indexes of the tokens in the arguments of assertions and messages, and in the code of planted bugs."""
    words, spared = source.words, set()
    for at, word in enumerate(words[:-6]):
        if words[at + 1] == '(' and UNMUTATED_CALL.fullmatch(word):
            spared.update(range(at + 1, source.closing(at + 1)))
        elif words[at:at + 3] == ['if', '(', 'ZAB_BUG'] and words[at + 6] in (')', '&&'):
            body = source.closing(at + 1) + 1
            spared.update(range(at, source.closing(body) if words[body] == '{' else words.index(';', body)))
        elif word == 'ZAB_BUG' and words[at + 4] == '?':
            spared.update(range(at, source.operand(at + 4, 1, {':'}) + 1))
    return spared


def mutants_of(file, source, wanted):
    """Returns the mutants of the wanted functions, in the order of the text. A name has no line number, so that it outlasts
    other changes."""
    mutants, uses, spared = [], Counter(), unmutated_tokens(source)
    for function, opening, closing in source.functions():
        if function not in wanted:
            continue
        found = [*statement_mutants(source, opening), *neighbour_mutants(source, opening, closing),
                 *(mutant for at in range(opening, closing) for mutant in token_mutants(source, at))]
        for edits, mistake in sorted({tuple(mutant.edits): mutant.name for mutant in found}.items()):
            if edits[0].first in spared or re.match(r'(!?ZAB_HAS_BUG|!?ZAB_BUG\(\w+\)( && .*)?|.* && ZAB_BUG\(\w+\)) ->', mistake):
                continue
            name = f'{file} {function}: {mistake}'
            uses[name] += 1
            mutants.append(Mutant(name if uses[name] == 1 else f'{name} #{uses[name]}', edits))
    return mutants


def rewrite(source, mutants, first_number):
    """Returns the text with all mutants built in. They get consecutive numbers."""
    def nesting(numbered):
        """Of the edits of the same tokens, a loop's body is the outermost, and a value is the innermost."""
        edit = numbered[0]
        return edit.first, -edit.last, 'break' not in edit.before, 'FIELD' not in edit.before, 'mutant_value' in edit.before

    words = list(source.words)
    edits = [(edit, str(number)) for number, mutant in enumerate(mutants, first_number) for edit in mutant.edits]
    for edit, number in sorted(edits, key=nesting, reverse=True):
        words[edit.first] = edit.before.replace('@', number) + words[edit.first]
        words[edit.last] += edit.after
    pieces, done = ['#include "tests/search/mutants/mutant.h"\n'], 0
    for token, word in zip(source.tokens, words):
        pieces += [source.text[done:token.start()], word]
        done = token.end()
    return ''.join(pieces) + source.text[done:]

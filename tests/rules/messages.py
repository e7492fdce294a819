#!/usr/bin/python3
"""Checks that docs/troubleshooting.md agrees with the code.

Each message that the page quotes must be in the code. The page must quote each warning and error that a replica or a mount
logs, and must have each errno of a mount. A call that only passes on a text from elsewhere is not checked.
"""
import errno
import os
import re
import sys

from libraries import ROOT

STRING = r'"(?:\\.|[^"\\\n])*"'
FORMAT = rf'{STRING}(?:\s*(?:{STRING}|PRI\w+|TRAIL_FILE))*'
LOG_CALL = rf'(?:REPORT_(?:WARN|ERROR),|LOG_(?:WARNING|ERR),(?: "pactfs",)?|ZK_NEWS_FAULT,|log_line\(|refusal_log\w*\([^";]*)\s*({FORMAT})'


def text_of(source):
    """Returns the text of a format of printf, with "…" for each value."""
    parts = [part[1:-1] if part[0] == '"' else 'u' for part in re.findall(rf'{STRING}|PRI\w+', source)]
    return re.sub(r'(%[\d.*]*[lz]*[a-z])+', '…', ''.join(parts).replace('\\"', '"'))


def quotes_of(page):
    cells = re.findall(r'^(?:> |\| )(`.*?`)(?:$| \| )', page.split('\n## Symptoms')[1], re.M)
    return [quote.strip('`') for cell in cells for quote in cell.split('<br><br>')]


def is_quoted(quote, text):
    """A quote of a few letters must be the whole message, because it would match too many messages."""
    if len(re.findall('[A-Za-z]', quote)) < 8:
        return quote == text
    return re.search('.*'.join(map(re.escape, quote.split('…'))), text)


def faults(page, code):
    quotes = quotes_of(page)
    texts = {text_of(source) for source in re.findall(FORMAT, code)}
    for quote in quotes:
        longest = max(quote.split('…'), key=len)
        if not any(longest in text and is_quoted(quote, text) for text in texts):
            yield f'the code has no message "{quote}"'
    for text in map(text_of, re.findall(LOG_CALL, code)):
        if text != '…' and not any(is_quoted(quote, text) for quote in quotes):
            yield f'the page lacks the message "{text}"'


def missing_errors(page):
    """tests/rules/manual.sh compares the list of errors with the code."""
    for name in set(re.findall(r'`(E[A-Z]+)`', (ROOT / 'docs/reference/errors.md').read_text())):
        if f'{os.strerror(getattr(errno, name))} ({name})' not in page:
            yield f'the page lacks {name}'


assert len(list(faults('\n## Symptoms\n> `an old message`', 'log_line("a new %s", word);'))) == 2, 'planted faults were not found'
assert list(missing_errors('')), 'missing errors were not found'

PAGE = (ROOT / 'docs/troubleshooting.md').read_text()
CODE = '\n'.join(path.read_text() for top in ('fs', 'replica', 'proto') for path in (ROOT / top).rglob('*.[ch]'))
sys.exit('\n'.join([*faults(PAGE, CODE), *missing_errors(PAGE)]) or 0)

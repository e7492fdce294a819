#!/usr/bin/python3
"""Checks that the manual's messages agree with the code.

Each message that docs/troubleshooting.md or docs/reference/warnings.md quotes must be in the code. Those pages must quote each
warning and error that a replica or a mount logs, unless plain_warnings.txt lists it. A call that only passes on a text from
elsewhere is not checked. The texts of the errors in docs/reference/errors.md must be those of the C library.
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
    cells = re.findall(r'^(?:> |\| )(`.*?`)(?:$| \| )', page, re.M)
    return [quote.strip('`') for cell in cells for quote in cell.split('<br><br>')]


def is_quoted(quote, text):
    """A quote of a few letters must be the whole message, because it would match too many messages."""
    if len(re.findall('[A-Za-z]', quote)) < 8:
        return quote == text
    return re.search('.*'.join(map(re.escape, quote.split('…'))), text)


def faults(quotes, code):
    texts = {text_of(source) for source in re.findall(FORMAT, code)} | set(map(os.strerror, errno.errorcode))
    for quote in quotes:
        longest = max(quote.split('…'), key=len)
        if not any(longest in text and is_quoted(quote, text) for text in texts):
            yield f'the code has no message "{quote}"'
    for text in map(text_of, re.findall(LOG_CALL, code)):
        if text != '…' and not any(is_quoted(quote, text) for quote in quotes):
            yield f'the manual lacks the message "{text}"'


def wrong_errors(page):
    """tests/rules/manual.sh compares the list of errors with the code."""
    for text, name in re.findall(r'(?:^\| |<br>)([\w /-]+) \(`(E[A-Z]+)`\)', page, re.M):
        if text != os.strerror(getattr(errno, name)):
            yield f'"{text}" is not the text of {name}'


def read(path):
    return (ROOT / path).read_text()


assert len(list(faults(quotes_of('> `an old message`'), 'log_line("a new %s", word);'))) == 2, 'planted faults were not found'
assert list(wrong_errors('| Access denied (`EACCES`) |')), 'a wrong text was not found'

QUOTES = quotes_of(read('docs/troubleshooting.md') + read('docs/reference/warnings.md'))
PLAIN = re.findall(r'^[^#\n].*', read('tests/rules/plain_warnings.txt'), re.M)
CODE = '\n'.join(path.read_text() for top in ('fs', 'replica', 'proto') for path in (ROOT / top).rglob('*.[ch]'))
sys.exit('\n'.join([*faults(QUOTES + PLAIN, CODE), *wrong_errors(read('docs/reference/errors.md'))]) or 0)

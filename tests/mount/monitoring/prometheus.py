"""Asks a Prometheus for prometheus.sh. Usage: prometheus.py HOST:PORT COMMAND [ARGUMENT...]"""
import json
import math
import re
import sys
import urllib.parse
import urllib.request

# Grafana replaces these variables before it sends a query.
VARIABLES = {'$job': 'pactfs', '$mount': '.*', '$__rate_interval': '1m'}


def get(path, **parameters):
    url = f'http://{sys.argv[1]}/api/v1/{path}?{urllib.parse.urlencode(parameters)}'
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=20) as reply:
        return json.load(reply)['data']


def query(expression):
    for name, replacement in VARIABLES.items():
        expression = expression.replace(name, replacement)
    return get('query', query=expression)['result']


def lines_of(target):
    """Returns the legend and the value of each series that a panel would draw. A missing label is an error."""
    return [(re.sub(r'{{(\w+)}}', lambda found: series['metric'][found[1]], target['legendFormat']),
             float(series['value'][1])) for series in query(target['expr'])]


def read(path):
    with open(path, encoding='utf-8') as file:
        return json.load(file)


def dashboard(path):
    """Fails unless each variable has a value, and each query has a number and legends that differ."""
    board = read(path)
    for variable in board['templating']['list']:
        if variable['type'] == 'query':
            metric, label = re.fullmatch(r'label_values\((\w+), (\w+)\)', variable['query']).groups()
            assert get(f'label/{label}/values', **{'match[]': metric}), variable
    targets = [target for each in board['panels'] if each['type'] != 'row' for target in each['targets']]
    assert targets
    for target in targets:
        lines = lines_of(target)
        assert any(math.isfinite(number) for _, number in lines), f'no data: {target}'
        assert len(dict(lines)) == len(lines), f'equal legends: {target}'


def panel(path, title):
    """Prints what the panel with this title shows."""
    (found,) = [each for each in read(path)['panels'] if each['title'] == title]
    for legend, number in lines_of(found['targets'][0]):
        print(f'{legend}: {number:g}')


def rules():
    """Fails unless each rule can be evaluated, and all its metrics exist."""
    names = set(get('label/__name__/values'))
    loaded = [rule for group in get('rules')['groups'] for rule in group['rules']]
    assert loaded
    for rule in loaded:
        assert rule['health'] == 'ok', rule
        used = re.findall(r'\b(?:pactfs_|node_|\w+_file_)\w+', rule['query'])
        assert names.issuperset(used), rule['query']


def alerts():
    """Prints each pending or firing alert, with the member or the instance that it names."""
    lines = []
    for alert in get('alerts')['alerts']:
        labels, summary = alert['labels'], alert['annotations']['summary']
        subject = labels.get('id', labels.get('instance', ''))
        is_readable = subject in summary and 'error expanding' not in summary
        lines.append(f"{labels['alertname']} {subject}".strip() if is_readable else summary)
    for line in sorted(lines):
        print(line)


def value(expression):
    """Prints the only value of a query, as an integer."""
    (series,) = query(expression)
    print(round(float(series['value'][1])))


COMMANDS = {command.__name__: command for command in (dashboard, panel, rules, alerts, value)}
COMMANDS[sys.argv[2]](*sys.argv[3:])

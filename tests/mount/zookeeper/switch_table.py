"""switch_table.py FATE TABLE ZOO PORT: tries each name in the rows with this fate, on the files in the directory ZOO.

The ports from PORT to PORT + 4 belong to the test.
"""
import collections
import json
import os
import pathlib
import subprocess
import sys

Row = collections.namedtuple('Row', 'fate names reason target neutral is_vital')
Result = collections.namedtuple('Result', 'status settings messages')
FATE, TABLE, ZOO, PORT = sys.argv[1], pathlib.Path(sys.argv[2]), pathlib.Path(sys.argv[3]), int(sys.argv[4])
JAAS = ZOO / 'jaas'
BASE = {'dataDir': ZOO / 'data', 'dataLogDir': ZOO / 'logs', 'clientPort': PORT, 'secureClientPort': PORT + 1,
        'admin.enableServer': 'false', 'enforce.auth.schemes': 'sasl', '-Djava.security.auth.login.config': JAAS,
        'ssl.keyStore.location': ZOO / 'tls.pem', 'ssl.trustStore.location': ZOO / 'tls.pem', 'enforceQuota': 'true'}
# A value for each carried name, with which the result must differ from that of BASE.
EXAMPLES = {
    'dataDir': '/missing', 'dataLogDir': '/missing', 'dynamicConfigFile': '/missing', 'server.1': 'malformed', 'enforceQuota': 'false',
    'clientPort': PORT + 2, 'clientPortAddress': '127.0.0.1', '-Djava.net.preferIPv4Stack': 'true', 'tickTime': 1000,
    'minSessionTimeout': 1234, 'maxSessionTimeout': 123456, '-Djute.maxbuffer': 123456, '4lw.commands.whitelist': 'mntr',
    'ensembleAuthName': 'blue', '-Djava.security.auth.login.config': '/missing', 'kerberos.removeHostFromPrincipal': 'true',
    'kerberos.removeRealmFromPrincipal': 'true', 'sessionRequireClientSASLAuth': 'true', 'enforce.auth.enabled': 'true',
    'superUser': 'admin', 'DigestAuthenticationProvider.superDigest': 'super:hash', 'secureClientPort': PORT + 2,
    'secureClientPortAddress': '127.0.0.1', 'ssl.keyStore.location': '/other.pem', 'ssl.keyStore.type': 'JKS',
    'ssl.trustStore.location': '/other.pem', 'ssl.trustStore.type': 'JKS', 'ssl.clientAuth': 'none', 'ssl.crl': 'true',
    'ssl.server.trustStore.location': '/other.pem', 'ssl.server.trustStore.type': 'JKS'}
# These names count only beside another setting.
BESIDE = {'ssl.server.trustStore.type': {'ssl.server.trustStore.location': ZOO / 'tls.pem'}}


def pactctl(settings, *options):
    lines = {'zoo.cfg': '', 'java.env': ''}
    for name, value in {**BASE, **settings}.items():
        lines['java.env' if name.startswith('-D') else 'zoo.cfg'] += f'{name}={value}\n'
    for name, text in lines.items():
        (ZOO / name).write_text(text)
    return subprocess.run([os.environ['PACT_BIN'] + '/pactctl', '--json', *options, ZOO / 'zoo.cfg', ZOO / 'replica'],
                          capture_output=True, text=True)


def trial(settings):
    done = pactctl(settings, 'from-zookeeper', '-n')
    return Result(done.returncode, json.loads(done.stdout)['settings'] if done.stdout else None, done.stderr)


def names_of(row):
    return [pattern.replace('[0-9]*', '1').replace('?', '.').replace('*', 'x') for pattern in row.names.split()]


def carried_faults(row, name):
    if name not in EXAMPLES:
        yield 'the test has no example'
        return
    if name == '-Djava.net.preferIPv4Stack' and not os.path.exists('/proc/net/if_inet6'):
        return
    result = trial({**BESIDE.get(name, {}), name: EXAMPLES[name]})
    if row.target:
        if result.settings.get(row.target) == PLAIN.settings.get(row.target):
            yield f'{row.target} does not change'
    elif result == PLAIN:
        yield 'the check does not change'


def harmless_faults(row, name):
    if not row.reason:
        yield 'it has no reason'
    if trial({'-Dzookeeper.' + name if name.startswith('server.') else name: 'odd'}) != PLAIN:
        yield 'the check changes'


def lost_faults(row, name):
    shown = name.removeprefix('-D')
    result = trial({name: 'odd'})
    if not row.reason or f'{shown}=' not in result.messages or row.reason not in result.messages:
        yield f'it is not named with its reason: {result.messages}'
    if result.status != int(row.is_vital):
        yield f'the status is {result.status}'
    if result.status != 0 and pactctl({name: 'odd'}, 'from-zookeeper', '-n', '--accept', shown).returncode != 0:
        yield 'it cannot be accepted by its name'
    for value in row.neutral.split():
        if trial({name: value}).messages:
            yield f'{value} is named'


JAAS.write_text('Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_kafka="secret";'
                ' com.sun.security.auth.module.Krb5LoginModule required keyTab="/keytab"; };')
JAAS.chmod(0o600)
PLAIN = trial({})
assert PLAIN.status == 0 and not PLAIN.messages, PLAIN.messages
rows = [row for row in (Row(*line.split('\t')) for line in TABLE.read_text().splitlines()) if row.fate == FATE]
faults_of = {'carried': carried_faults, 'harmless': harmless_faults, 'lost': lost_faults}[FATE]
faults = [f'{name}: {fault}' for row in rows for name in names_of(row) for fault in faults_of(row, name)]
sys.exit('\n'.join(faults) if faults else None if rows else 'there are no rows')

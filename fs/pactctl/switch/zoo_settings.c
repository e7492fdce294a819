#include "fs/pactctl/switch/zoo_settings.h"

#include <fnmatch.h>

#include "proto/base/memory.h"

const struct zoo_setting zoo_settings[] = {
    /* --- files and servers --- */
    {.fate = FATE_CARRIED, .names = "dataDir dataLogDir dynamicConfigFile server.[0-9]* enforceQuota"},
    {.fate = FATE_LOST,
     .names = "group.* weight.* oraclePath",
     .reason = "pactd needs a plain majority of its members"},
    {.fate = FATE_LOST,
     .names = "reconfigEnabled",
     .reason = "pactctl member takes the place of reconfig",
     .neutral = "false"},
    {.fate = FATE_LOST,
     .names = "multiAddress.enabled",
     .reason = "each member of pactd has one address",
     .neutral = "false"},
    {.fate = FATE_LOST,
     .names = "forceSync",
     .reason = "pactd syncs every write, so writes may be slower",
     .neutral = "yes"},
    {.fate = FATE_LOST,
     .names = "emulate353TTLNodes",
     .reason = "the conversion does not recognise the TTLs that ZooKeeper 3.5.3 has written",
     .neutral = "false",
     .is_vital = true},
    {.fate = FATE_HARMLESS,
     .names = "initLimit syncLimit electionAlg cnxTimeout quorumCnxnTimeoutMs electionPortBindRetry "
              "fastleader.* tcpKeepAlive ipReachableTimeout quorumListenOnAllIPs "
              "multiAddress.reachabilityCheck* quorum.cnxn.threads.size leaderConnectDelayDuringRetryMs",
     .reason = "pactd has its own links and elections"},
    {.fate = FATE_HARMLESS,
     .names = "leader.* learner.* follower.* observer.* observerMaster* syncEnabled "
              "connectToLearnerMasterLimit maxConcurrent*Syncs maxTimeToWaitForEpoch forceSnapshotSync "
              "commitLogCount snapshotSizeFactor forward_learner_requests_to_commit_processor_disabled "
              "closeSessionTxn.enabled",
     .reason = "pactd has its own replication"},
    {.fate = FATE_HARMLESS,
     .names = "sslQuorum sslQuorumReloadCertFiles portUnification ssl.quorum.* quorum.auth.*",
     .reason = "the cluster's key encrypts and authenticates the links between members"},
    {.fate = FATE_HARMLESS,
     .names = "peerType standaloneEnabled version",
     .reason = "the list of servers has all that a switch needs"},
    {.fate = FATE_LOST, .names = "leaderServes", .reason = "pactd's leader serves clients too", .neutral = "yes"},
    {.fate = FATE_HARMLESS,
     .names = "snapCount snapSizeLimitInKb txnLogSizeLimitInKb preAllocSize autopurge.* "
              "snapshot.compression.method snapshot.trust.empty serializeLastProcessedZxid.enabled "
              "datadir.autocreate db.autocreate fsync.warningthresholdms",
     .reason = "pactd has its own files, and deletes the old ones"},
    {.fate = FATE_HARMLESS, .names = "digest.enabled", .reason = "the members of pactd always compare their digests"},

    /* --- clients --- */
    {.fate = FATE_CARRIED, .names = "clientPort clientPortAddress -Djava.net.preferIPv4Stack", .target = "zookeeper"},
    {.fate = FATE_CARRIED, .names = "tickTime minSessionTimeout maxSessionTimeout", .target = "zookeeper-timeouts"},
    {.fate = FATE_CARRIED, .names = "-Djute.maxbuffer", .target = "zookeeper-max-write"},
    {.fate = FATE_CARRIED, .names = "4lw.commands.whitelist", .target = "zookeeper-words"},
    {.fate = FATE_CARRIED, .names = "ensembleAuthName", .target = "zookeeper-ensemble"},
    {.fate = FATE_LOST,
     .names = "jute.maxbuffer",
     .reason = "ZooKeeper ignores this name in zoo.cfg, so it is not carried over"},
    {.fate = FATE_LOST,
     .names = "localSessionsEnabled",
     .reason = "local sessions end, as in an election",
     .neutral = "false"},
    {.fate = FATE_LOST, .names = "maxClientCnxns", .reason = "pactd has no limit for each address", .neutral = "0"},
    {.fate = FATE_LOST,
     .names = "maxCnxns",
     .reason = "pactd limits connections by its memory and its open files",
     .neutral = "0"},
    {.fate = FATE_LOST,
     .names = "connection_throttle_tokens",
     .reason = "pactd does not limit the rate of new connections",
     .neutral = "0"},
    {.fate = FATE_LOST,
     .names = "-Dznode.container.maxNeverUsedIntervalMs",
     .reason = "pactd keeps a container that has never had a child",
     .neutral = "0"},
    {.fate = FATE_LOST,
     .names = "serverCnxnFactory",
     .reason = "pactd cannot load this class",
     .neutral = "org.apache.zookeeper.server.NIOServerCnxnFactory "
                "org.apache.zookeeper.server.NettyServerCnxnFactory"},
    {.fate = FATE_HARMLESS,
     .names = "extendedTypesEnabled -Dreadonlymode.enabled",
     .reason = "pactd always has TTLs and the read-only mode"},
    {.fate = FATE_HARMLESS,
     .names = "localSessionsUpgradingEnabled connection_throttle_*",
     .reason = "it only refines a setting that is named"},
    {.fate = FATE_HARMLESS,
     .names = "-Dznode.container.checkIntervalMs -Dznode.container.maxPerMinute",
     .reason = "pactd deletes empty containers at its own pace"},
    {.fate = FATE_HARMLESS,
     .names = "globalOutstandingLimit request_throttle* request_stale_* throttled_op_wait_time largeRequest* "
              "clientPortListenBacklog jute.maxbuffer.extrasize multiRead.maxOps multiRead.maxResponseBytes",
     .reason = "pactd bounds its queues and buffers by itself"},
    {.fate = FATE_HARMLESS,
     .names = "nio.* netty.* commitProcessor.* flushDelay maxBatchSize maxWriteQueuePollTime "
              "max*ResponseCacheSize intBufferStartingSizeBytes clientTcpKeepAlive enableEagerACLCheck "
              "watchManagerName watcherClean* maxInProcessingDeadWatchers bitHashCacheSize",
     .reason = "it tunes ZooKeeper's threads and caches"},
    {.fate = FATE_HARMLESS,
     .names = "client.secure clientCnxnSocket sasl.client* server.principal server.realm request.timeout "
              "disableAutoWatchReset kerberos.canonicalizeHostNames shuffleDnsResponse hostProvider.* "
              "ssl.hostnameVerification ssl.allowReverseDnsLookup ssl.client.keyStore.*",
     .reason = "only clients use it"},

    /* --- authentication --- */
    {.fate = FATE_CARRIED, .names = "-Djava.security.auth.login.config", .target = "zookeeper-sasl", .is_vital = true},
    {.fate = FATE_CARRIED,
     .names = "kerberos.removeHostFromPrincipal kerberos.removeRealmFromPrincipal",
     .target = "zookeeper-sasl-remove",
     .is_vital = true},
    {.fate = FATE_CARRIED,
     .names = "sessionRequireClientSASLAuth enforce.auth.enabled",
     .target = "zookeeper-require-auth",
     .is_vital = true},
    {.fate = FATE_CARRIED, .names = "superUser", .target = "zookeeper-sasl-super"},
    {.fate = FATE_CARRIED, .names = "DigestAuthenticationProvider.superDigest", .target = "zookeeper-super"},
    {.fate = FATE_LOST,
     .names = "skipACL",
     .reason = "pactd enforces all ACLs",
     .neutral = "no false",
     .is_vital = true},
    {.fate = FATE_LOST,
     .names = "security.auth_to_local",
     .reason = "pactd does not apply these rules, so principals get other names",
     .neutral = "DEFAULT",
     .is_vital = true},
    {.fate = FATE_LOST,
     .names = "authProvider.*",
     .reason = "pactd cannot load this class, and makes none of its checks",
     .neutral = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider "
                "org.apache.zookeeper.server.auth.X509AuthenticationProvider "
                "org.apache.zookeeper.server.auth.DigestAuthenticationProvider "
                "org.apache.zookeeper.server.auth.IPAuthenticationProvider "
                "org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider",
     .is_vital = true},
    {.fate = FATE_LOST,
     .names = "enforce.auth.schemes",
     .reason = "pactd can require only SASL, or a certificate on its TLS port",
     .neutral = "sasl",
     .is_vital = true},
    {.fate = FATE_LOST,
     .names = "sasl.serverconfig",
     .reason = "pactd reads the section Server of the JAAS file",
     .neutral = "Server",
     .is_vital = true},
    {.fate = FATE_LOST,
     .names = "SASLAuthenticationProvider.superPassword",
     .reason = "pactd accepts the password that the JAAS file has for super",
     .is_vital = true},
    {.fate = FATE_LOST,
     .names = "DigestAuthenticationProvider.enabled",
     .reason = "pactd accepts the scheme digest",
     .neutral = "true",
     .is_vital = true},
    {.fate = FATE_LOST,
     .names = "DigestAuthenticationProvider.digestAlg",
     .reason = "pactd hashes passwords with SHA1",
     .neutral = "SHA1 SHA-1",
     .is_vital = true},
    {.fate = FATE_LOST,
     .names = "-Djava.security.krb5.realm",
     .reason = "pactd takes the default realm from /etc/krb5.conf",
     .is_vital = true,
     .needs_sasl = ZOO_SASL_KERBEROS},
    {.fate = FATE_LOST,
     .names = "-Djava.security.krb5.conf",
     .reason = "pactd takes the default realm from /etc/krb5.conf",
     .neutral = "/etc/krb5.conf",
     .is_vital = true,
     .needs_sasl = ZOO_SASL_KERBEROS},
    {.fate = FATE_LOST,
     .names = "fips-mode",
     .reason = "pactd accepts DIGEST-MD5 for the users of the JAAS file, and has no mode for FIPS",
     .neutral = "false",
     .is_vital = true,
     .needs_sasl = ZOO_SASL_PASSWORDS},
    {.fate = FATE_LOST, .names = "superUser?*", .reason = "add this name to zookeeper-sasl-super"},
    {.fate = FATE_LOST,
     .names = "X509AuthenticationProvider.superUser",
     .reason = "no certificate makes a super user of pactd"},
    {.fate = FATE_LOST,
     .names = "allowSaslFailedClients",
     .reason = "pactd disconnects a client whose authentication fails",
     .neutral = "false"},
    {.fate = FATE_LOST,
     .names = "letAnySaslUserDoX",
     .reason = "an ACL with this id admits only the client of that name"},
    {.fate = FATE_HARMLESS,
     .names = "kinit kerberos.minReLoginTimeMs kerberos.shutdownTimeoutMs",
     .reason = "pactd needs no ticket of its own"},
    {.fate = FATE_HARMLESS, .names = "requireKerberosConfig", .reason = "Kerberos always needs krb5.conf with pactd"},
    {.fate = FATE_HARMLESS, .names = "requireClientAuthScheme jaasLoginRenew", .reason = "ZooKeeper ignores it too"},

    /* --- TLS --- */
    {.fate = FATE_CARRIED, .names = "secureClientPort secureClientPortAddress", .target = "zookeeper-tls"},
    {.fate = FATE_CARRIED,
     .names = "ssl.keyStore.location ssl.keyStore.type",
     .target = "zookeeper-cert",
     .needs_tls = true},
    {.fate = FATE_CARRIED,
     .names = "ssl.trustStore.location ssl.trustStore.type ssl.server.trustStore.location ssl.server.trustStore.type "
              "ssl.clientAuth",
     .target = "zookeeper-ca",
     .is_vital = true,
     .needs_tls = true},
    {.fate = FATE_CARRIED, .names = "ssl.crl", .target = "zookeeper-crl", .is_vital = true, .needs_tls = true},
    {.fate = FATE_LOST,
     .names = "client.portUnification",
     .reason = "pactd serves TLS only on a port of its own",
     .neutral = "false",
     .is_vital = true},
    {.fate = FATE_LOST,
     .names = "ssl.ocsp -Docsp.enable -Dcom.sun.net.ssl.checkRevocation",
     .reason = "pactd checks only the revocation lists of zookeeper-crl",
     .neutral = "false",
     .is_vital = true,
     .needs_tls = true},
    {.fate = FATE_LOST,
     .names = "ssl.clientHostnameVerification",
     .reason = "pactd does not compare a client's certificate with its address",
     .neutral = "false",
     .is_vital = true,
     .needs_tls = true},
    {.fate = FATE_LOST,
     .names = "ssl.authProvider",
     .reason = "pactd checks certificates only against zookeeper-ca",
     .neutral = "x509",
     .is_vital = true,
     .needs_tls = true},
    {.fate = FATE_LOST,
     .names = "ssl.context.supplier.class",
     .reason = "pactd cannot load this class, and makes none of its checks",
     .is_vital = true,
     .needs_tls = true},
    {.fate = FATE_LOST,
     .names = "ssl.protocol ssl.enabledProtocols ssl.ciphersuites",
     .reason = "pactd offers TLS 1.2 and 1.3, with OpenSSL's ciphers",
     .needs_tls = true},
    {.fate = FATE_HARMLESS,
     .names = "ssl.keyStore.password* ssl.trustStore.password* ssl.server.trustStore.password*",
     .reason = "pactd reads PEM files without a password, and names any other file"},
    {.fate = FATE_HARMLESS,
     .names = "ssl.sslProvider ssl.handshakeDetectionTimeoutMillis client.certReload",
     .reason = "pactd uses OpenSSL, and reads changed certificates by itself"},

    /* --- monitoring --- */
    {.fate = FATE_LOST,
     .names = "admin.enableServer",
     .reason = "pactd has no AdminServer; see its option http",
     .neutral = "false"},
    {.fate = FATE_LOST,
     .names = "metricsProvider.className",
     .reason = "pactd has metrics of its own; see its option http",
     .neutral = "org.apache.zookeeper.metrics.impl.DefaultMetricsProvider "
                "org.apache.zookeeper.metrics.impl.NullMetricsProvider"},
    {.fate = FATE_LOST,
     .names = "audit.enable",
     .reason = "pactd writes no audit log; pactctl log shows recent changes",
     .neutral = "false"},
    {.fate = FATE_LOST,
     .names = "-Dcom.sun.management.jmxremote.port",
     .reason = "pactd has no JMX; see its option http"},
    {.fate = FATE_LOST,
     .names = "pathStats.enabled",
     .reason = "pactd keeps no statistics for each path",
     .neutral = "false"},
    {.fate = FATE_HARMLESS,
     .names = "admin.* IPAuthenticationProvider.usexforwardedfor metricsProvider.* audit.impl.class "
              "pathStats.*",
     .reason = "it only refines a setting that is named"},
    {.fate = FATE_HARMLESS,
     .names = "log.* root.logger console.threshold tracelog.* jmx.log4j.* messageTracker.* jvm.pause.*",
     .reason = "it configures ZooKeeper's own log"},
};
const size_t zoo_setting_count = sizeof zoo_settings / sizeof *zoo_settings;

static bool matches_any(const char *patterns, const char *text, int flags)
{
    char *copy = mem_text(patterns), *rest = copy;
    bool is_found = false;
    while (rest != NULL && !is_found)
        is_found = fnmatch(strsep(&rest, " "), text, flags) == 0;
    free(copy);
    return is_found;
}

const struct zoo_setting *zoo_setting_find(const char *name)
{
    for (size_t i = 0; i < zoo_setting_count; i++)
        if (matches_any(zoo_settings[i].names, name, 0))
            return &zoo_settings[i];
    return NULL;
}

bool zoo_setting_is_neutral(const struct zoo_setting *setting, const char *value)
{
    return setting->neutral != NULL && matches_any(setting->neutral, value, FNM_CASEFOLD);
}

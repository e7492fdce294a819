<solr>
  <solrcloud>
    <str name="host">127.0.0.1</str>
    <int name="hostPort">${hostPort}</int>
    <str name="hostContext">solr</str>
    <str name="zkHost">${zkHost}</str>
    <int name="zkClientTimeout">15000</int>
    <str name="zkCredentialsProvider">org.apache.solr.common.cloud.DigestZkCredentialsProvider</str>
    <str name="zkACLProvider">org.apache.solr.common.cloud.DigestZkACLProvider</str>
    <str name="zkCredentialsInjector">org.apache.solr.common.cloud.VMParamsZkCredentialsInjector</str>
  </solrcloud>
</solr>

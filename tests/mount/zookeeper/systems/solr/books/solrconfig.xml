<config>
  <luceneMatchVersion>9.12</luceneMatchVersion>
  <updateHandler class="solr.DirectUpdateHandler2">
    <updateLog/>
  </updateHandler>
  <requestHandler name="/select" class="solr.SearchHandler">
    <lst name="defaults">
      <!-- Each answer repeats the edition, and so shows which configuration is in use. -->
      <str name="echoParams">all</str>
      <str name="edition">first</str>
    </lst>
  </requestHandler>
</config>

<schema name="books" version="1.7">
  <uniqueKey>id</uniqueKey>
  <field name="id" type="string"/>
  <field name="_version_" type="long"/>
  <fieldType name="string" class="solr.StrField"/>
  <fieldType name="long" class="solr.LongPointField"/>
</schema>

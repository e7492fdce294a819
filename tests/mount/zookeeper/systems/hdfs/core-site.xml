<!-- The Java property n is the number of the server. -->
<configuration xmlns:xi="http://www.w3.org/2001/XInclude">
  <xi:include href="zookeeper.xml"/>
  <property><name>fs.defaultFS</name><value>hdfs://ns</value></property>
  <property><name>hadoop.tmp.dir</name><value>${user.home}/data-${n}</value></property>
  <property><name>ha.zookeeper.auth</name><value>digest:hdfs:secret</value></property>
  <property><name>ha.zookeeper.acl</name><value>digest:hdfs:Rqc/eU/YLg4bkzNvY5214ox3UMs=:cdrwa</value></property>
</configuration>

<!-- The servers share a local directory in place of HDFS. The test sets the Java property session.timeout. -->
<configuration xmlns:xi="http://www.w3.org/2001/XInclude">
  <xi:include href="zookeeper.xml"/>
  <property><name>zookeeper.session.timeout</name><value>${session.timeout}</value></property>
  <property><name>hbase.cluster.distributed</name><value>true</value></property>
  <property><name>hbase.rootdir</name><value>file://${user.home}/root</value></property>
  <property><name>hbase.tmp.dir</name><value>${user.home}/tmp</value></property>
  <property><name>hbase.unsafe.stream.capability.enforce</name><value>false</value></property>
  <property><name>hbase.wal.provider</name><value>filesystem</value></property>
  <property><name>hbase.regionserver.handler.count</name><value>4</value></property>
  <property><name>hbase.client.retries.number</name><value>40</value></property>
  <property><name>hbase.master.hostname</name><value>localhost</value></property>
  <property><name>hbase.unsafe.regionserver.hostname</name><value>localhost</value></property>
  <property><name>hbase.master.info.bindAddress</name><value>127.0.0.1</value></property>
  <property><name>hbase.regionserver.info.port</name><value>-1</value></property>
</configuration>

<!-- The Java property n is the number of the server. -->
<configuration>
  <property><name>yarn.resourcemanager.ha.enabled</name><value>true</value></property>
  <property><name>yarn.resourcemanager.ha.rm-ids</name><value>r1,r2</value></property>
  <property><name>yarn.resourcemanager.ha.id</name><value>r${n}</value></property>
  <property><name>yarn.resourcemanager.cluster-id</name><value>test</value></property>
  <property><name>yarn.resourcemanager.recovery.enabled</name><value>true</value></property>
  <property>
    <name>yarn.resourcemanager.store.class</name>
    <value>org.apache.hadoop.yarn.server.resourcemanager.recovery.ZKRMStateStore</value>
  </property>
  <property><name>yarn.resourcemanager.hostname.r1</name><value>127.0.0.1</value></property>
  <property><name>yarn.resourcemanager.webapp.address.r1</name><value>127.0.0.1:8088</value></property>
  <property><name>yarn.resourcemanager.hostname.r2</name><value>127.0.0.2</value></property>
  <property><name>yarn.resourcemanager.webapp.address.r2</name><value>127.0.0.2:8088</value></property>
</configuration>

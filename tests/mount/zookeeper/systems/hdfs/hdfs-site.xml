<!-- The Java property n is the number of the server. -->
<configuration>
  <property><name>dfs.nameservices</name><value>ns</value></property>
  <property><name>dfs.nameservice.id</name><value>ns</value></property>
  <property><name>dfs.permissions.enabled</name><value>false</value></property>
  <property><name>dfs.namenode.shared.edits.dir</name><value>file://${user.home}/edits</value></property>
  <property><name>dfs.ha.namenodes.ns</name><value>n1,n2</value></property>
  <property><name>dfs.ha.namenode.id</name><value>n${n}</value></property>
  <property><name>dfs.ha.automatic-failover.enabled</name><value>true</value></property>
  <property><name>dfs.ha.fencing.methods</name><value>shell(true)</value></property>
  <property><name>dfs.namenode.rpc-address.ns.n1</name><value>localhost:8021</value></property>
  <property><name>dfs.namenode.http-address.ns.n1</name><value>localhost:9871</value></property>
  <property><name>dfs.ha.zkfc.port.ns.n1</name><value>8011</value></property>
  <property><name>dfs.namenode.rpc-address.ns.n2</name><value>localhost:8022</value></property>
  <property><name>dfs.namenode.http-address.ns.n2</name><value>localhost:9872</value></property>
  <property><name>dfs.ha.zkfc.port.ns.n2</name><value>8012</value></property>
</configuration>

<configuration xmlns:xi="http://www.w3.org/2001/XInclude">
  <xi:include href="zookeeper.xml"/>
  <property><name>hadoop.tmp.dir</name><value>${user.home}/tmp</value></property>
</configuration>

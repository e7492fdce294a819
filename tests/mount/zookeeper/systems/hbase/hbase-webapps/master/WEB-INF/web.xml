<!-- HBase's jar has the code of the page "ZooKeeper Dump", but not this descriptor. -->
<web-app>
  <servlet>
    <servlet-name>zk</servlet-name>
    <servlet-class>org.apache.hadoop.hbase.generated.master.zk_jsp</servlet-class>
  </servlet>
  <servlet-mapping>
    <servlet-name>zk</servlet-name>
    <url-pattern>/zk.jsp</url-pattern>
  </servlet-mapping>
</web-app>

// HBase's client. Rows do not pass through ZooKeeper, so every tenth step also creates a namespace, which gets a znode.
//   write  creates a table with two regions, and then writes a row in each step, to each region in turns
//   read   prints the rows
import java.util.stream.StreamSupport;
import org.apache.hadoop.hbase.NamespaceDescriptor;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.Admin;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.client.Table;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;
import org.apache.hadoop.hbase.util.Bytes;

public class Rows {
    static final TableName TABLE = TableName.valueOf("rows");
    static final byte[] FAMILY = Bytes.toBytes("steps");
    static final byte[] COLUMN = Bytes.toBytes("number");

    static void write(Admin admin, Table table) throws Exception {
        var descriptor = TableDescriptorBuilder.newBuilder(TABLE).setColumnFamily(ColumnFamilyDescriptorBuilder.of(FAMILY));
        admin.createTable(descriptor.build(), new byte[][] {Bytes.toBytes("odd")});
        Steps.repeat(number -> {
            String key = (number % 2 == 0 ? "even" : "odd") + number;
            table.put(new Put(Bytes.toBytes(key)).addColumn(FAMILY, COLUMN, Bytes.toBytes(number)));
            if (number % 10 == 0) {
                admin.createNamespace(NamespaceDescriptor.create("step" + number).build());
            }
        });
    }

    static void read(Table table) throws Exception {
        try (var rows = table.getScanner(FAMILY)) {
            var numbers = StreamSupport.stream(rows.spliterator(), false).map(row -> Bytes.toInt(row.value()));
            numbers.sorted().forEach(System.out::println);
        }
    }

    public static void main(String[] arguments) throws Exception {
        try (var hbase = ConnectionFactory.createConnection(); var table = hbase.getTable(TABLE)) {
            switch (arguments[0]) {
                case "write" -> write(hbase.getAdmin(), table);
                case "read" -> read(table);
                default -> throw new IllegalArgumentException(arguments[0]);
            }
        }
    }
}

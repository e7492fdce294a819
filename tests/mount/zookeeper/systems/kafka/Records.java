// Kafka's client. Records do not pass through ZooKeeper, so each step also sets a quota, which Kafka keeps in a new znode.
//   write    creates the topic, and then writes a record and a quota in each step
//   records  prints the records
//   quotas   prints the quotas
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ControllerMovedException;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.quota.ClientQuotaFilter;
import org.apache.kafka.common.serialization.IntegerDeserializer;
import org.apache.kafka.common.serialization.IntegerSerializer;

public class Records {
    static final String TOPIC = "records";
    static final String QUOTA = "producer_byte_rate";
    static final Map<String, Object> SETTINGS = Map.of(
        "bootstrap.servers", "127.0.0.1:9091,127.0.0.1:9092",
        "acks", "all",
        // The brokers die in turns, so a client may know only of the broker that dies next.
        "metadata.recovery.strategy", "rebootstrap",
        "default.api.timeout.ms", 240_000,
        "delivery.timeout.ms", 240_000);

    static ClientQuotaAlteration quota(int number) {
        var client = new ClientQuotaEntity(Map.of(ClientQuotaEntity.CLIENT_ID, "client-" + number));
        return new ClientQuotaAlteration(client, List.of(new ClientQuotaAlteration.Op(QUOTA, (double) number)));
    }

    // A broker refuses a quota while the controller changes, and Kafka's client does not repeat that request.
    static void setQuota(Admin admin, int number) throws Exception {
        while (true) {
            try {
                admin.alterClientQuotas(List.of(quota(number))).all().get();
                return;
            } catch (ExecutionException failure) {
                if (!(failure.getCause() instanceof ControllerMovedException)) {
                    throw failure;
                }
                Thread.sleep(100);
            }
        }
    }

    static void write() throws Exception {
        try (var admin = Admin.create(SETTINGS);
             var producer = new KafkaProducer<>(SETTINGS, new IntegerSerializer(), new IntegerSerializer())) {
            admin.createTopics(List.of(new NewTopic(TOPIC, Map.of(0, List.of(1, 2))))).all().get();
            Steps.repeat(number -> {
                producer.send(new ProducerRecord<>(TOPIC, number)).get();
                setQuota(admin, number);
            });
        }
    }

    static void printRecords() {
        var partition = new TopicPartition(TOPIC, 0);
        try (var consumer = new KafkaConsumer<>(SETTINGS, new IntegerDeserializer(), new IntegerDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            long end = consumer.endOffsets(List.of(partition)).get(partition);
            while (consumer.position(partition) < end) {
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> System.out.println(record.value()));
            }
        }
    }

    static void printQuotas() throws Exception {
        try (var admin = Admin.create(SETTINGS)) {
            var clients = admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get();
            clients.values().stream().map(quotas -> quotas.get(QUOTA).intValue()).sorted().forEach(System.out::println);
        }
    }

    public static void main(String[] arguments) throws Exception {
        switch (arguments[0]) {
            case "write" -> write();
            case "records" -> printRecords();
            case "quotas" -> printQuotas();
            default -> throw new IllegalArgumentException(arguments[0]);
        }
    }
}

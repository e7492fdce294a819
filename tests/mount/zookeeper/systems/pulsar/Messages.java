// Pulsar's client.
//   write  sends a message in each step
//   read   prints the messages
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Schema;

public class Messages {
    static final String TOPIC = "messages";

    static void write(PulsarClient client) throws Exception {
        // Pulsar keeps a message only while a subscription needs it.
        client.newConsumer(Schema.INT32).topic(TOPIC).subscriptionName("keep").subscribe().close();
        try (var producer = client.newProducer(Schema.INT32).topic(TOPIC).sendTimeout(0, TimeUnit.SECONDS).create()) {
            Steps.repeat(producer::send);
        }
    }

    static void read(PulsarClient client) throws Exception {
        try (var reader = client.newReader(Schema.INT32).topic(TOPIC).startMessageId(MessageId.earliest).create()) {
            while (reader.hasMessageAvailable()) {
                System.out.println(reader.readNext().getValue());
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        var builder = PulsarClient.builder().serviceUrl("pulsar://127.0.0.1:6650").maxBackoffInterval(2, TimeUnit.SECONDS);
        try (var client = builder.build()) {
            switch (arguments[0]) {
                case "write" -> write(client);
                case "read" -> read(client);
                default -> throw new IllegalArgumentException(arguments[0]);
            }
        }
    }
}

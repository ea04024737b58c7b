import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Arguments: bootstrap server, topic, batches. A batch is values in hexadecimal, with commas. Prints a line for each value. */
final class Send {
    public static void main(String[] arguments) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", arguments[0], "linger.ms", 60000, "compression.type", "gzip");
        try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
            for (int batch = 2; batch < arguments.length; batch++) {
                List<Future<RecordMetadata>> sent = new ArrayList<>();
                for (String value : arguments[batch].split(",")) {
                    sent.add(producer.send(new ProducerRecord<>(arguments[1], HexFormat.of().parseHex(value))));
                }
                producer.flush();
                for (Future<RecordMetadata> one : sent) {
                    try {
                        System.out.println("offset " + one.get().offset());
                    } catch (ExecutionException error) {
                        System.out.println(error.getCause().getClass().getSimpleName() + ": " + error.getCause().getMessage());
                    }
                }
            }
        }
    }
}

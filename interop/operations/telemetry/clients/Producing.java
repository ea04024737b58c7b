// A producer with the arguments BOOTSTRAP CLIENT_ID. It sends a record, and another one when its input ends.
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public class Producing {
    public static void main(String[] arguments) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> Runtime.getRuntime().halt(1));
        Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "client.id", arguments[1]);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>("t", "first")).get();
            System.in.read();
            producer.send(new ProducerRecord<>("t", "last")).get();
        }
    }
}

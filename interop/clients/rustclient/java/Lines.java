import java.io.BufferedReader;
import java.io.FileReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** `Lines SETTINGS TOPIC` does what keyed_producer.rs does, with the Java client. */
public class Lines {
    static Properties settings(String path) throws Exception {
        var settings = new Properties();
        try (var file = new FileReader(path)) {
            settings.load(file);
        }
        return settings;
    }

    static BufferedReader input() {
        return new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    }

    public static void main(String[] arguments) throws Exception {
        try (var producer = new KafkaProducer<>(settings(arguments[0]), new StringSerializer(), new StringSerializer())) {
            input().lines().map(line -> line.split("\t", 2)).forEach(parts -> producer.send(
                new ProducerRecord<>(arguments[1], parts.length == 2 ? parts[0] : null, parts[parts.length - 1])));
        }
    }
}
